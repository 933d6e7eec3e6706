package dev.skein.state.ratis;

import static java.util.concurrent.TimeUnit.HOURS;
import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/// Pauses last an hour here, so a lost wake-up hangs the test.
@Timeout(60)
final class AppenderPauseTest {
  private final AtomicLong clock = new AtomicLong();
  private volatile long delayNanos;
  private volatile boolean urgent;
  private final AppenderPause pause =
      new AppenderPause(
          new AppenderPause.Pace() {
            @Override
            public long delayNanos(long nowNanos) {
              return delayNanos;
            }

            @Override
            public boolean isUrgent() {
              return urgent;
            }

            @Override
            public void signalled() {}
          },
          clock::get);

  @Test
  void anEarlySignalEndsOnePause() throws Exception {
    pause.signal();
    assertThat(pause.await(1, HOURS)).isTrue();
    assertThat(pause.await(0, HOURS)).isFalse();
  }

  @Test
  void aSignalWakesTheAppender() throws Exception {
    var woken = parked();
    pause.signal();
    assertThat(woken.get()).isTrue();
  }

  @Test
  void anUrgentSignalEndsTheDelay() throws Exception {
    delayNanos = HOURS.toNanos(1);
    var woken = parked();
    urgent = true;
    pause.signal();
    assertThat(woken.get()).isTrue();
  }

  @Test
  void otherSignalsWaitUntilTheDelayIsOver() throws Exception {
    delayNanos = MILLISECONDS.toNanos(1);
    pause.signal();
    var woken = parked();
    assertThat(woken).isNotDone();
    clock.addAndGet(delayNanos);
    assertThat(woken.get()).isTrue();
  }

  /// Starts an appender, and returns when it waits or has ended.
  private FutureTask<Boolean> parked() throws InterruptedException {
    var woken = new FutureTask<>(() -> pause.await(1, HOURS));
    var appender = Thread.ofPlatform().daemon().start(woken);
    while (!pause.equals(LockSupport.getBlocker(appender)) && !woken.isDone()) {
      if (Thread.interrupted()) {
        throw new InterruptedException();
      }
      Thread.onSpinWait();
    }
    return woken;
  }
}
