package dev.skein.bench.cluster;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/// A process's use of processor and memory, from the kernel.
public final class ProcessUse {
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

  /// Resident memory of a running process in bytes.
  public static long residentBytes(long pid) throws IOException {
    return bytes(pid, "VmRSS");
  }

  /// A size in the process's `status` file, for example `RssAnon`.
  public static long bytes(long pid, String field) throws IOException {
    for (var line : Files.readAllLines(Path.of("/proc", Long.toString(pid), "status"))) {
      if (line.startsWith(field + ":")) {
        return Long.parseLong(line.replaceAll("[^0-9]", "")) * 1024;
      }
    }
    throw new IOException("process " + pid + " shows no " + field);
  }
}
