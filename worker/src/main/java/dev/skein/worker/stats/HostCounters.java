package dev.skein.worker.stats;

import dev.skein.host.process.KernelText;
import dev.skein.host.process.ProcFs;
import java.util.function.Function;
import java.util.regex.Pattern;

/// The host's usage since it started, and its memory in use now.
///
/// @param cpuNanos busy time of all CPUs
/// @param memoryBytes memory that is not available to new processes
/// @param readBytes read from whole disks
/// @param writtenBytes written to whole disks
/// @param receivedBytes received by its network interfaces, except loopback
/// @param sentBytes sent by its network interfaces, except loopback
record HostCounters(
    long cpuNanos,
    long memoryBytes,
    long readBytes,
    long writtenBytes,
    long receivedBytes,
    long sentBytes) {
  private static final long NANOS_PER_TICK = 1_000_000_000 / ProcFs.TICKS_PER_SECOND;
  private static final long SECTOR_BYTES = 512;

  /// Matches partitions and stacked devices, whose traffic the underlying disks count.
  private static final Pattern NO_DISK =
      Pattern.compile("(?:loop|ram|dm-|md|sr|zram)\\d+|(?:sd|vd|hd|xvd)[a-z]+\\d+|.+p\\d+");

  /// Reads the kernel's tables; missing values are 0.
  static HostCounters read() {
    return of(ProcFs::text);
  }

  /// @param table returns a table by its name below `/proc`
  static HostCounters of(Function<String, KernelText> table) {
    var times = table.apply("stat");
    // User, nice, system, irq and softirq time. Idle, I/O wait and stolen time don't count.
    var ticks =
        times.number(1) + times.number(0) + times.number(0) + times.number(2) + times.number(0);
    var sizes = table.apply("meminfo");
    var kibibytes = sizes.after("MemTotal:").orElse(0) - sizes.after("MemAvailable:").orElse(0);
    var read = 0L;
    var written = 0L;
    var noDisk = NO_DISK.matcher("");
    for (var disks = table.apply("diskstats"); disks.hasMore(); disks.nextLine()) {
      if (!noDisk.reset(disks.word(2)).matches()) {
        read += disks.number(2) * SECTOR_BYTES;
        written += disks.number(3) * SECTOR_BYTES;
      }
    }
    var received = 0L;
    var sent = 0L;
    for (var link : ProcFs.linkTraffic(table.apply("net/dev"))) {
      if (!link.name().equals("lo")) {
        received += link.receivedBytes();
        sent += link.sentBytes();
      }
    }
    return new HostCounters(
        ticks * NANOS_PER_TICK, Math.max(0, kibibytes) << 10, read, written, received, sent);
  }
}
