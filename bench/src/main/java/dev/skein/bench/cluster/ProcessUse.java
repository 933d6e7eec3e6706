package dev.skein.bench.cluster;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/// A process's use of processor and memory, from the kernel.
public final class ProcessUse {
  /// The memory that no file backs, so that the kernel can't drop it.
  public static final String ANONYMOUS = "Anonymous";

  /// The proportional set size: all pages in memory, each divided among the processes that map it.
  public static final String PROPORTIONAL = "Pss";

  /// `USER_HZ`, which Linux fixes at 100 for `/proc`.
  private static final double TICKS_PER_SECOND = 100;

  private ProcessUse() {}

  /// Seconds of user and system time of a running process so far.
  public static double processorSeconds(long pid) throws IOException {
    var stat = Files.readString(Path.of("/proc", Long.toString(pid), "stat"));
    // The fields after the command's closing parenthesis; utime and stime are the 14th and 15th.
    var fields = List.of(stat.substring(stat.lastIndexOf(')') + 2).split(" "));
    return (Long.parseLong(fields.get(11)) + Long.parseLong(fields.get(12))) / TICKS_PER_SECOND;
  }

  /// A measure of memory, in the process's `smaps_rollup` file.
  ///
  /// @param field [#ANONYMOUS] or [#PROPORTIONAL]
  public static long bytes(long pid, String field) throws IOException {
    for (var line : Files.readAllLines(Path.of("/proc", Long.toString(pid), "smaps_rollup"))) {
      if (line.startsWith(field + ":")) {
        return Long.parseLong(line.replaceAll("[^0-9]", "")) * 1024;
      }
    }
    throw new IOException("process " + pid + " shows no " + field);
  }
}
