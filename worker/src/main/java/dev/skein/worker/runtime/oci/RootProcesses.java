package dev.skein.worker.runtime.oci;

import dev.skein.host.process.ProcFs;
import dev.skein.host.process.ProcessId;
import dev.skein.host.process.ProcessStat;
import java.io.File;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Stream;

/// Finds root's processes of one name, except those in containers. A search reads files of every
/// process on the machine, so its result serves for a while, unless one of them ends. Thread-safe.
final class RootProcesses {
  /// The longest time for which a further process of the name stays unnoticed.
  static final Duration FRESH = Duration.ofSeconds(10);

  private final String name;
  private List<ProcessId> found = List.of();
  private long foundAtNanos;

  RootProcesses(String name) {
    this.name = name;
  }

  /// @param nowNanos the time of a monotonic clock
  synchronized List<ProcessId> find(long nowNanos) {
    if (found.isEmpty()
        || nowNanos - foundAtNanos >= FRESH.toNanos()
        || !found.stream().allMatch(ProcFs::alive)) {
      found = search();
      foundAtNanos = nowNanos;
    }
    return found;
  }

  private List<ProcessId> search() {
    return Stream.ofNullable(new File("/proc").list())
        .flatMap(Arrays::stream)
        .filter(pid -> ProcFs.table(pid + "/comm").equals(List.of(name)))
        .filter(pid ->
            ProcFs.table(pid + "/status")
                .containsAll(List.of("Uid:\t0\t0\t0\t0", "NSpid:\t" + pid)))
        .flatMap(pid -> ProcFs.stat(Long.parseLong(pid)).stream())
        .map(ProcessStat::id)
        .toList();
  }
}
