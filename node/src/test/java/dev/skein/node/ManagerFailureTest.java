package dev.skein.node;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class ManagerFailureTest {
  private static final Duration AMPLE = Duration.ofMinutes(1);

  private final LifecycleThread thread = new LifecycleThread();
  private final List<String> done = new CopyOnWriteArrayList<>();

  @AfterEach
  void stop() {
    thread.stop();
  }

  private void fail(Duration limit, Callable<Boolean> stop) {
    new ManagerFailure(thread, limit, stop, () -> done.add("start"), () -> done.add("die"))
        .handle(new IOException("the manager has failed"));
  }

  @Test
  void theDaemonOutlivesAManagerWhoseDiskTakesNoWrites() throws InterruptedException {
    fail(AMPLE, () -> true);

    thread.run(() -> done.add("next step"));
    assertThat(done).containsExactly("start", "next step");
  }

  @Test
  void anyOtherFailureEndsTheDaemon() {
    fail(AMPLE, () -> false);

    assertThat(done).containsExactly("die");
  }

  @Test
  void aManagerThatFailsToStopEndsTheDaemon() {
    fail(
        AMPLE,
        () -> {
          throw new IOException("the log can't be closed");
        });

    assertThat(done).containsExactly("die");
  }

  @Test
  void aManagerThatDoesNotStopInTimeEndsTheDaemon() {
    var stopped = new CompletableFuture<Boolean>();

    fail(Duration.ofMillis(1), stopped::get);

    stopped.complete(true);
    assertThat(done).containsExactly("die");
  }

  @Test
  void aDaemonThatStopsAlreadyIsLeftToDoSo() {
    thread.stop();

    fail(AMPLE, () -> false);

    assertThat(done).isEmpty();
  }
}
