package dev.skein.state.ratis;

import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import java.util.function.LongSupplier;
import org.apache.ratis.util.AwaitForSignal;
import org.jspecify.annotations.Nullable;

/// An appender's wait between two messages. Unlike Ratis' own, it keeps a signal that comes early,
/// and delays signals that are not urgent. One thread waits; any thread may signal.
final class AppenderPause extends AwaitForSignal {
  /// Decides how long a pause lasts.
  interface Pace {
    /// How long from now only an urgent signal ends the pause. Called on the waiting thread.
    long delayNanos(long nowNanos);

    /// Whether a commit waits for the next message. Called on any thread.
    boolean isUrgent();

    /// Called on the signalling thread, before [#isUrgent].
    void signalled();
  }

  private final Pace pace;
  private final LongSupplier nanoTime;
  private final AtomicBoolean signalled = new AtomicBoolean();
  private volatile @Nullable Thread waiter;
  private volatile boolean delaying;

  AppenderPause(Pace pace, LongSupplier nanoTime) {
    super("appender");
    this.pace = pace;
    this.nanoTime = nanoTime;
  }

  /// Ratis signals each new entry, commit and reply.
  @Override
  public void signal() {
    pace.signalled();
    signalled.set(true);
    if (!delaying || pace.isUrgent()) {
      LockSupport.unpark(waiter);
    }
  }

  @Override
  public boolean await(long time, TimeUnit unit) throws InterruptedException {
    waiter = Thread.currentThread();
    long now = nanoTime.getAsLong();
    long timeout = now + unit.toNanos(time);
    long release = now + pace.delayNanos(now);
    delaying = true;
    while (now - release < 0 && !pace.isUrgent()) {
      now = park(release - now);
    }
    delaying = false;
    while (now - timeout < 0 && !signalled.get()) {
      now = park(timeout - now);
    }
    return signalled.getAndSet(false);
  }

  private long park(long nanos) throws InterruptedException {
    LockSupport.parkNanos(this, nanos);
    if (Thread.interrupted()) {
      throw new InterruptedException();
    }
    return nanoTime.getAsLong();
  }
}
