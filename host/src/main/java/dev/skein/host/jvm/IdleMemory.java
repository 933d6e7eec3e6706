package dev.skein.host.jvm;

import dev.skein.host.process.MemoryUse;
import java.time.Duration;

/// Gives the heap's spare pages back to the machine when a burst of work is over. The JVM by itself
/// keeps the heap that the burst needed. Not thread-safe.
public final class IdleMemory {
  /// Time between two calls of [#check].
  public static final Duration INTERVAL = Duration.ofSeconds(5);

  /// The daemon is idle if it used less processor time than this in an interval.
  private static final Duration IDLE = INTERVAL.dividedBy(10);

  /// Shrinking costs a garbage collection, so the daemon must have grown by this factor.
  private static final double GROWTH = 1.1;

  private Duration used = Duration.ZERO;
  private boolean settling;
  private long settledBytes;

  /// Shrinks the process if it is idle and has grown.
  public void check() {
    if (isDue(processorTime(), MemoryUse.SELF.anonymousBytes())) {
      // Concurrent, by the launcher's flags: a long pause would cost a leader its place.
      System.gc();
      // The collection itself must not count as a burst.
      used = processorTime();
    }
  }

  private Duration processorTime() {
    return ProcessHandle.current().info().totalCpuDuration().orElse(used);
  }

  /// @param processorTime used since the process started
  /// @param bytes of anonymous memory now
  boolean isDue(Duration processorTime, long bytes) {
    var idle = processorTime.minus(used).compareTo(IDLE) < 0;
    used = processorTime;
    if (settling) {
      // Measured an interval later, when the daemon has taken back the pages that it needs.
      settledBytes = idle ? bytes : 0;
      settling = false;
    } else {
      settling = idle && bytes > settledBytes * GROWTH;
    }
    return settling;
  }
}
