package dev.skein.host.process;

import dev.skein.common.time.RealTime;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.locks.LockSupport;

/// Waits for kernel changes that cause no notification, for example a cgroup becoming empty.
@RealTime
public final class Polling {

  private static final long STEP_NANOS = 1_000_000;

  private Polling() {}

  /// Checks `condition` every millisecond for at most `limit`; false when it never held. The
  /// checks' own time counts, but a stall of the machine between two checks does not.
  public static boolean until(Duration limit, Condition condition) throws IOException {
    for (var left = limit.toNanos(); left > 0; ) {
      var began = System.nanoTime();
      if (condition.holds()) {
        return true;
      }
      left -= System.nanoTime() - began + STEP_NANOS;
      LockSupport.parkNanos(STEP_NANOS);
    }
    return condition.holds();
  }

  /// A condition to wait for.
  @FunctionalInterface
  public interface Condition {
    /// Whether it holds now.
    boolean holds() throws IOException;
  }
}
