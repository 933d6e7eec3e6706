package dev.skein.host.jvm;

import dev.skein.host.process.ProcFs;
import dev.skein.host.process.ProcessStat;
import java.lang.management.ManagementFactory;
import java.lang.management.MemoryPoolMXBean;
import java.lang.management.MemoryType;
import java.time.Duration;
import java.util.List;

/// Gives the heap's spare pages back to the machine when a burst of work is over. The JVM by itself
/// keeps the heap that the burst needed.
///
/// That takes two concurrent collections. The first only finds the burst's garbage among the old
/// objects, and G1 removes that garbage in its next pauses. Not thread-safe.
public final class IdleMemory {
  /// Time between two calls of [#check].
  public static final Duration INTERVAL = Duration.ofSeconds(5);

  /// The daemon is idle if it used less processor time than this in an interval.
  private static final Duration IDLE = INTERVAL.dividedBy(10);

  /// Shrinking costs a garbage collection, so a size must have changed by this factor.
  private static final double CHANGE = 1.05;

  /// Of a heap's pools, only the old generation has a threshold.
  private final List<MemoryPoolMXBean> oldGeneration =
      ManagementFactory.getMemoryPoolMXBeans().stream()
          .filter(pool -> pool.getType() == MemoryType.HEAP && pool.isUsageThresholdSupported())
          .toList();

  private Duration used = Duration.ZERO;
  private boolean settling;
  private long settledHeapBytes;
  private long settledOldBytes;

  /// Shrinks the heap if the process is idle and the heap is larger than it has to be.
  public void check() {
    var oldBytes = oldGeneration.stream().mapToLong(pool -> pool.getUsage().getUsed()).sum();
    if (isDue(processorTime(), HeapUse.now().committedBytes(), oldBytes)) {
      // Concurrent, by the launcher's flags: a long pause would cost a leader its place.
      System.gc();
      // The collection itself must not count as a burst.
      used = processorTime();
    }
  }

  private Duration processorTime() {
    return ProcFs.stat(ProcessHandle.current().pid())
        .map(ProcessStat::cpuTicks)
        .map(ticks -> Duration.ofSeconds(ticks).dividedBy(ProcFs.TICKS_PER_SECOND))
        .orElse(used);
  }

  /// @param processorTime used since the process started
  /// @param heapBytes what the heap has taken from the machine
  /// @param oldBytes of the old objects, with their garbage
  boolean isDue(Duration processorTime, long heapBytes, long oldBytes) {
    var idle = processorTime.minus(used).compareTo(IDLE) < 0;
    used = processorTime;
    if (settling) {
      // Measured an interval later, when the daemon has taken back the pages that it needs.
      settledHeapBytes = idle ? heapBytes : 0;
      settledOldBytes = oldBytes;
      settling = false;
    } else {
      var grown = heapBytes > settledHeapBytes * CHANGE;
      settling = idle && (grown || oldBytes * CHANGE < settledOldBytes);
    }
    return settling;
  }
}
