package dev.skein.chaos.fault;

import dev.skein.chaos.fault.Fault.Option;
import dev.skein.chaos.lab.LabNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/// Nodes that are short of processor time or memory. The faults limit the cgroups above the node's
/// tasks and use nothing up, so neither other nodes nor the host suffer.
final class PressureFaults {

  private static final Path CGROUPS = Path.of("/sys/fs/cgroup");

  /// The kernel's default period of a processor quota.
  private static final long PERIOD_MICROS = 100_000;

  private static final String SCOPE =
      " The limit holds for all containers together, and separately for all other tasks. The"
          + " daemon and its proxy, which have priority on a real machine, are not limited, and"
          + " the host's own figures show no shortage.";

  private PressureFaults() {}

  static List<Fault> all() {
    return List.of(
        new Fault(
            "cpu.pressure",
            "The node's tasks are starved of CPU time",
            "Limits the tasks to a fraction of one CPU with a cgroup quota, simulating a"
                + " noisy neighbor. Tasks slow down, and their health checks may time out."
                + " Under cgroup v1, no task on the node can have a CPU limit above this"
                + " quota."
                + SCOPE,
            List.of(FaultRequirement.CGROUPS),
            true,
            List.of(new Option("percent", "10", "100|[1-9][0-9]?", "percent of one processor")),
            PressureFaults::limitProcessor),
        new Fault(
            "memory.pressure",
            "The node's tasks run out of memory",
            "Sets a cgroup memory limit just above the current usage of the tasks. They"
                + " lose their page cache, and if usage grows or another task starts, the"
                + " kernel kills a task. Under cgroup v1, this affects only containers and"
                + " tasks with a memory limit."
                + SCOPE,
            List.of(FaultRequirement.CGROUPS),
            true,
            List.of(new Option("mb", "16", "[4-9]|[1-9][0-9]{1,4}", "megabytes left, at least 4")),
            PressureFaults::limitMemory));
  }

  /// Why this machine can't limit tasks; empty if it can.
  static Optional<String> missing() {
    try {
      var has =
          isUnified()
              ? List.of(Files.readString(CGROUPS.resolve("cgroup.controllers")).split("\\s", -1))
                  .containsAll(List.of("cpu", "memory"))
              : Files.exists(CGROUPS.resolve("cpu/cpu.cfs_quota_us"))
                  && Files.exists(CGROUPS.resolve("memory/memory.limit_in_bytes"));
      return has
          ? Optional.empty()
          : Optional.of(CGROUPS + " lacks the cgroup controllers cpu and memory");
    } catch (IOException e) {
      return Optional.of("%s can't be read: %s".formatted(CGROUPS, e.getMessage()));
    }
  }

  private static boolean isUnified() {
    return Files.exists(CGROUPS.resolve("cgroup.controllers"));
  }

  private static Injection limitProcessor(FaultTarget target) throws IOException {
    var quota = PERIOD_MICROS * target.number("percent") / 100;
    return limit(target, "cpu", isUnified() ? "cpu.max" : "cpu.cfs_quota_us", _ -> quota);
  }

  private static Injection limitMemory(FaultTarget target) throws IOException {
    var left = (long) target.number("mb") << 20;
    var file = isUnified() ? "memory.max" : "memory.limit_in_bytes";
    return limit(target, "memory", file, cgroup -> withoutCache(cgroup) + left);
  }

  private static long withoutCache(Path cgroup) throws IOException {
    var usage = cgroup.resolve(isUnified() ? "memory.current" : "memory.usage_in_bytes");
    var cache = (isUnified() ? "" : "total_") + "(in)?active_file [0-9]+";
    var cached =
        Files.readAllLines(cgroup.resolve("memory.stat")).stream()
            .filter(line -> line.matches(cache))
            .mapToLong(line -> Long.parseLong(line.substring(line.indexOf(' ') + 1)))
            .sum();
    return Math.max(0, Long.parseLong(Files.readString(usage).strip()) - cached);
  }

  /// Computes the limit of a cgroup.
  private interface Limit {
    long of(Path cgroup) throws IOException;
  }

  private static Injection limit(FaultTarget target, String controller, String file, Limit limit)
      throws IOException {
    var cgroups = cgroups(target.node(), controller, file);
    var undo = new ArrayList<List<String>>();
    for (var cgroup : cgroups) {
      var none = isUnified() ? "max" : "-1";
      undo.add(List.of("sh", "-c", "echo \"$1\" >\"$0\"", cgroup.resolve(file).toString(), none));
    }
    var deadman = target.arm(undo);
    for (var cgroup : cgroups) {
      var value = Long.toString(limit.of(cgroup));
      try {
        Files.writeString(cgroup.resolve(file), value);
      } catch (IOException e) {
        throw new NoTargetException(
            "the kernel refuses the %s limit for the tasks of %s: %s"
                .formatted(controller, target.node(), e.getMessage()));
      }
    }
    return deadman::fire;
  }

  /// The parents of the cgroups of the node's containers and of its other tasks.
  private static List<Path> cgroups(LabNode node, String controller, String file)
      throws IOException {
    var id = node.daemonId().orElseThrow(() -> new NoTargetException(node + " has no swarm"));
    var top = (isUnified() ? CGROUPS : CGROUPS.resolve(controller)).resolve("skein");
    var found =
        Stream.of(id, id + ".containers")
            .map(top::resolve)
            .filter(cgroup -> Files.exists(cgroup.resolve(file)))
            .toList();
    if (found.isEmpty()) {
      throw new NoTargetException("no task of %s has a %s cgroup".formatted(node, controller));
    }
    return found;
  }
}
