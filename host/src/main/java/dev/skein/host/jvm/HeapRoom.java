package dev.skein.host.jvm;

import com.sun.management.HotSpotDiagnosticMXBean;
import java.lang.management.ManagementFactory;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/// Keeps more of the heap free while the daemon is busy: in the tight heap of an idle daemon, the
/// collector would mark all the time. The heap's limit stays. Not thread-safe.
final class HeapRoom {
  private static final String MIN = "MinHeapFreeRatio";
  private static final String MAX = "MaxHeapFreeRatio";

  /// Free bytes of a wide heap: G1 begins to mark when 45 % of it is used. Not a share, or a large
  /// heap would grow by gigabytes.
  private static final long FREE_MIN = 160L << 20;

  private static final long FREE_MAX = 256L << 20;

  /// A heap counts as at least this full. Near 100 % free, the JVM would grow it to its limit.
  private static final long USED_MIN = 32L << 20;

  /// Processor time that makes a tick busy.
  private static final Duration BUSY = IdleMemory.TICK.dividedBy(5);

  /// Consecutive busy ticks before the heap is widened.
  private static final int WIDEN_TICKS = 2;

  /// Consecutive calm ticks before it is restored.
  private static final int RESTORE_TICKS = 10;

  private record FreePercent(int min, int max) {}

  /// Loaded at the start: it opens a native library, and a busy daemon may have no descriptor left.
  private final HotSpotDiagnosticMXBean jvm =
      ManagementFactory.getPlatformMXBean(HotSpotDiagnosticMXBean.class);

  /// Null unless the heap is widened.
  private @Nullable FreePercent configured;

  private Duration used = Duration.ZERO;
  private int busyTicks;
  private int calmTicks;

  /// Call it each [IdleMemory#TICK].
  ///
  /// @param processorTime used since the process started
  /// @param heapBytes in use now
  void follow(Duration processorTime, long heapBytes) {
    var busy = used.isPositive() && processorTime.minus(used).compareTo(BUSY) > 0;
    used = processorTime;
    busyTicks = busy ? busyTicks + 1 : 0;
    calmTicks = busy ? 0 : calmTicks + 1;
    if (calmTicks >= RESTORE_TICKS) {
      restore();
    } else if (busyTicks >= WIDEN_TICKS || configured != null) {
      widen(heapBytes);
    }
  }

  /// Lets the next collections grow the heap.
  private void widen(long heapBytes) {
    if (configured == null) {
      configured = new FreePercent(get(MIN), get(MAX));
    }
    use(
        new FreePercent(
            Math.max(configured.min, percent(FREE_MIN, heapBytes)),
            Math.max(configured.max, percent(FREE_MAX, heapBytes))));
  }

  private static int percent(long free, long heapBytes) {
    return (int) (100 * free / (free + Math.max(USED_MIN, heapBytes)));
  }

  /// Goes back to the JVM's flags.
  void restore() {
    if (configured != null) {
      use(configured);
      configured = null;
    }
  }

  private void use(FreePercent free) {
    // The JVM refuses a minimum above the maximum.
    set(MIN, 0);
    set(MAX, free.max);
    set(MIN, free.min);
  }

  int get(String flag) {
    return Integer.parseInt(jvm.getVMOption(flag).getValue());
  }

  private void set(String flag, int percent) {
    jvm.setVMOption(flag, Integer.toString(percent));
  }
}
