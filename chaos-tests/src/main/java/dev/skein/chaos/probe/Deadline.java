package dev.skein.chaos.probe;

import java.io.Closeable;
import java.io.IOException;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;

/// Ends a whole exchange after [AppProbe#PATIENCE] by closing its connection. A socket's own
/// timeout would let an answer trickle for ever.
final class Deadline implements AutoCloseable {

  private final CountDownLatch done = new CountDownLatch(1);
  private volatile boolean passed;

  Deadline(Closeable connection) {
    Thread.ofVirtual().name("probe-deadline").start(() -> watch(connection));
  }

  private void watch(Closeable connection) {
    try {
      var millis = AppProbe.PATIENCE.toMillis();
      // Repeated, because a client of the API may open another connection.
      while (!done.await(millis, TimeUnit.MILLISECONDS)) {
        passed = true;
        connection.close();
        millis = 100;
      }
    } catch (InterruptedException | IOException e) {
      // The exchange has ended.
    }
  }

  boolean hasPassed() {
    return passed;
  }

  /// The reply for an exchange that has failed.
  Reply failure(Exception cause) {
    return passed
        ? Reply.bad(-1, "no answer within %d s".formatted(AppProbe.PATIENCE.toSeconds()))
        : Reply.bad(cause);
  }

  @Override
  public void close() {
    done.countDown();
  }
}
