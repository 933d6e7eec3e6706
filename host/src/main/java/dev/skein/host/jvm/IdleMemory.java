package dev.skein.host.jvm;

import dev.skein.host.libc.Libc;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Shrinks the daemon when a burst of work is over. The JVM by itself keeps the heap that the burst
/// needed, and every page of its start-up cache that it has read once.
///
/// The heap's spare pages become free. The cache's pages only move from the process to the kernel's
/// inactive file cache, which is the first memory that tasks take. Not thread-safe.
public final class IdleMemory {
  /// Time between two calls of [#check].
  public static final Duration TICK = Duration.ofSeconds(1);

  private static final int TICKS = 5;
  private static final Duration INTERVAL = TICK.multipliedBy(TICKS);

  /// The daemon is idle if it used less processor time than this in an interval.
  private static final Duration IDLE = INTERVAL.dividedBy(10);

  /// Shrinking costs a garbage collection, so the daemon must have grown by this factor.
  private static final double GROWTH = 1.1;

  /// A read-only mapping of a file that the JVM never unmaps, in the format of proc_pid_smaps(5).
  private static final Pattern PROGRAM =
      Pattern.compile("(\\p{XDigit}+)-(\\p{XDigit}+) r-.p .*(\\.aot|/libjvm\\.so)");

  private static final int MADV_DONTNEED = 4;
  private static final int MADV_COLD = 20;

  private static final Logger LOG = LoggerFactory.getLogger(IdleMemory.class);

  /// Addresses from `start` up to, but without, `end`.
  record Range(long start, long end) {}

  private final HeapRoom heap = new HeapRoom();
  private long ticks;
  private Duration used = Duration.ZERO;
  private boolean settling;
  private long settledPages;

  /// Gives a busy process [HeapRoom]. On Linux, shrinks an idle one that has grown.
  public void check() {
    heap.follow(processorTime(), HeapUse.now().usedBytes());
    if (++ticks % TICKS == 0) {
      shrinkIfDue();
    }
  }

  private void shrinkIfDue() {
    try {
      var pages = Long.parseLong(Files.readString(Path.of("/proc/self/statm")).split(" ", -1)[1]);
      if (isDue(processorTime(), pages)) {
        heap.restore();
        // Concurrent, by the launcher's flags: a long pause would cost a leader its place.
        System.gc();
        // The collection itself must not count as a burst.
        used = processorTime();
        releaseProgram();
      }
    } catch (IOException | UncheckedIOException e) {
      LOG.debug("the daemon keeps its memory", e);
    }
  }

  private Duration processorTime() {
    return ProcessHandle.current().info().totalCpuDuration().orElse(used);
  }

  /// @param processorTime used since the process started
  /// @param pages resident now
  boolean isDue(Duration processorTime, long pages) {
    var idle = processorTime.minus(used).compareTo(IDLE) < 0;
    used = processorTime;
    if (settling) {
      // Measured an interval later, when the daemon has taken back the pages that it needs.
      settledPages = idle ? pages : 0;
      settling = false;
    } else {
      settling = idle && pages > settledPages * GROWTH;
    }
    return settling;
  }

  private static void releaseProgram() throws IOException {
    List<Range> ranges;
    try (var lines = Files.lines(Path.of("/proc/self/smaps"), StandardCharsets.ISO_8859_1)) {
      ranges = unchanged(lines);
    }
    for (var range : ranges) {
      Libc.call("madvise", range.start, range.end - range.start, MADV_COLD);
      Libc.call("madvise", range.start, range.end - range.start, MADV_DONTNEED);
    }
  }

  /// The program's mappings that equal their files. Releasing others would undo their relocations.
  static List<Range> unchanged(Stream<String> smaps) {
    var ranges = new ArrayList<Range>();
    var header = PROGRAM.matcher("");
    Range range = null;
    for (var lines = smaps.iterator(); lines.hasNext(); ) {
      var line = lines.next();
      if (header.reset(line).matches()) {
        range = new Range(Long.parseLong(header.group(1), 16), Long.parseLong(header.group(2), 16));
      } else if ((line.startsWith("Anonymous:") || line.startsWith("Swap:"))
          && !line.endsWith(" 0 kB")) {
        range = null;
      } else if (range != null && line.startsWith("VmFlags:")) {
        ranges.add(range);
        range = null;
      }
    }
    return ranges;
  }
}
