package dev.skein.host.cgroup;

import dev.skein.host.process.ProcessId;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Contains tasks with the unified hierarchy of cgroup version 2: one directory per task. Needs
/// Linux 5.14 for `cgroup.kill`.
final class CgroupV2 implements ProcessContainment {

  private static final long CPU_PERIOD_MICROS = 100_000;
  private static final long NANOS_PER_CPU = 1_000_000_000;
  private static final String SWAP_LIMIT = "memory.swap.max";

  private final Path mount;
  private final String group;
  private final Path parent;
  private final CgroupClaim claim;
  private final Set<String> controllers;

  /// @param mount the hierarchy's mount point
  /// @param group the path of this daemon's tasks below it
  CgroupV2(Path mount, String group) throws IOException {
    this.mount = mount;
    this.group = group;
    parent = mount.resolve(group);
    claim = CgroupClaim.take(parent);
    controllers = new HashSet<>();
    for (var controller : List.of("cpu", "memory", "pids")) {
      if (enable(controller)) {
        controllers.add(controller);
      }
    }
  }

  /// Enables a controller in every cgroup from the mount point down to the tasks' parent.
  private boolean enable(String controller) {
    try {
      var cgroup = mount;
      CgroupDirectories.write(cgroup.resolve("cgroup.subtree_control"), "+" + controller);
      for (var name : mount.relativize(parent)) {
        cgroup = cgroup.resolve(name);
        CgroupDirectories.write(cgroup.resolve("cgroup.subtree_control"), "+" + controller);
      }
      return true;
    } catch (IOException e) {
      // Version 1 has the controller, or the mount's own cgroup has processes and can't delegate it
      // (a container without delegation). The limit is not enforced, and features() says so.
      return false;
    }
  }

  @Override
  public List<CgroupFeature> features() {
    return List.of(
        limit(CgroupFeature.CPU_LIMIT, "cpu"),
        limit(CgroupFeature.MEMORY_LIMIT, "memory"),
        limit(CgroupFeature.PIDS_LIMIT, "pids"),
        new CgroupFeature(CgroupFeature.PROCESS_TREE, true, "cgroup v2 cgroup.kill"));
  }

  @Override
  public boolean limitsSwap() {
    // The top of the hierarchy never has the file.
    return Files.exists(parent.resolve(SWAP_LIMIT));
  }

  private CgroupFeature limit(String feature, String controller) {
    return controllers.contains(controller)
        ? new CgroupFeature(feature, true, "cgroup v2 " + controller)
        : new CgroupFeature(
            feature,
            false,
            "the cgroup v2 controller "
                + controller
                + " cannot be enabled here: delegate it to the daemon (systemd: Delegate=yes)");
  }

  @Override
  public List<Path> create(String taskId, CgroupLimits limits) throws IOException {
    var cgroup = CgroupDirectories.make(parent.resolve(taskId));
    if (limits.nanoCpus() > 0) {
      var quota = limits.nanoCpus() / (NANOS_PER_CPU / CPU_PERIOD_MICROS);
      CgroupDirectories.write(cgroup.resolve("cpu.max"), quota + " " + CPU_PERIOD_MICROS);
    }
    if (limits.memoryBytes() > 0) {
      CgroupDirectories.write(cgroup.resolve("memory.max"), Long.toString(limits.memoryBytes()));
      if (limitsSwap()) {
        CgroupDirectories.write(cgroup.resolve(SWAP_LIMIT), "0");
      }
    }
    if (limits.pids() > 0) {
      CgroupDirectories.write(cgroup.resolve("pids.max"), Long.toString(limits.pids()));
    }
    return List.of(cgroup);
  }

  @Override
  public List<Path> joined(String taskId, CgroupLimits limits) {
    return List.of(parent.resolve(taskId));
  }

  @Override
  public List<Long> processes(String taskId, @Nullable ProcessId main) throws IOException {
    return CgroupDirectories.processes(parent.resolve(taskId));
  }

  @Override
  public boolean kill(String taskId, @Nullable ProcessId main) throws IOException {
    if (processes(taskId, main).isEmpty()) {
      return false;
    }
    CgroupDirectories.write(parent.resolve(taskId).resolve("cgroup.kill"), "1");
    return true;
  }

  @Override
  public Optional<Freezer> freezer(String taskId) {
    var control = parent.resolve(taskId).resolve("cgroup.freeze");
    return Optional.of(
        new Freezer(control, "1", "0", control.resolveSibling("cgroup.events"), "frozen 1"));
  }

  @Override
  public TaskUsage usage(String taskId, @Nullable ProcessId main, TaskUsage before)
      throws IOException {
    var cgroup = parent.resolve(taskId);
    var cpu = CgroupDirectories.read(cgroup + "/cpu.stat", "usage_usec");
    var memory = CgroupDirectories.read(cgroup + "/memory.current", "");
    var reclaimable = CgroupDirectories.read(cgroup + "/memory.stat", "inactive_file").orElse(0);
    var cpuNanos = cpu.isPresent() ? OptionalLong.of(cpu.getAsLong() * 1000) : cpu;
    return CgroupDirectories.usage(cgroup, cpuNanos, memory, reclaimable, before);
  }

  @Override
  public boolean oomKilled(String taskId) throws IOException {
    return CgroupDirectories.read(parent.resolve(taskId) + "/memory.events", "oom_kill").orElse(0)
        > 0;
  }

  @Override
  public void remove(String taskId) throws IOException {
    CgroupDirectories.remove(parent.resolve(taskId));
  }

  @Override
  public TaskScan traces() throws IOException {
    return new TaskScan(CgroupDirectories.children(parent), Set.of());
  }

  @Override
  public void tidy() throws IOException {
    claim.release();
    CgroupDirectories.removeEmpty(mount, group);
  }
}
