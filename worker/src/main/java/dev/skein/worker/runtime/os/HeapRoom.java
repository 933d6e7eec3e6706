package dev.skein.worker.runtime.os;

import com.sun.management.HotSpotDiagnosticMXBean;
import java.lang.management.ManagementFactory;
import org.jspecify.annotations.Nullable;

/// Sets how much of the heap the JVM keeps free. The heap's limit stays. Not thread-safe.
final class HeapRoom {
  private static final String MIN = "MinHeapFreeRatio";
  private static final String MAX = "MaxHeapFreeRatio";

  /// G1 begins to mark when 45 % of the heap is used.
  private static final FreePercent WIDE = new FreePercent(70, 90);

  private record FreePercent(int min, int max) {}

  /// Null unless the heap is widened.
  private @Nullable FreePercent configured;

  /// Lets the next collections grow the heap.
  void widen() {
    if (configured == null) {
      configured = new FreePercent(get(MIN), get(MAX));
      // The JVM refuses a minimum above the maximum, so the order matters.
      set(MAX, Math.max(configured.max, WIDE.max));
      set(MIN, Math.max(configured.min, WIDE.min));
    }
  }

  /// Goes back to the JVM's flags.
  void restore() {
    if (configured != null) {
      set(MIN, configured.min);
      set(MAX, configured.max);
      configured = null;
    }
  }

  static int get(String flag) {
    return Integer.parseInt(jvm().getVMOption(flag).getValue());
  }

  private static void set(String flag, int percent) {
    jvm().setVMOption(flag, Integer.toString(percent));
  }

  private static HotSpotDiagnosticMXBean jvm() {
    return ManagementFactory.getPlatformMXBean(HotSpotDiagnosticMXBean.class);
  }
}
