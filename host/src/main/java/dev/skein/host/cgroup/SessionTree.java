package dev.skein.host.cgroup;

import dev.skein.host.process.ProcFs;
import dev.skein.host.process.ProcessId;
import dev.skein.host.process.ProcessStat;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/// Finds a task's processes in `/proc`, as its [ProcessTree], on nodes without cgroups. [#features]
/// says which processes escape.
final class SessionTree implements ProcessContainment {

  private static final long PAGE_BYTES = 4096;

  private final String daemonId;
  private final String reason;

  private Map<String, List<Long>> measured = Map.of();
  private long measuredAtTicks = Long.MIN_VALUE;

  /// @param reason why there are no cgroups
  SessionTree(String daemonId, String reason) {
    this.daemonId = daemonId;
    this.reason = reason;
  }

  @Override
  public List<CgroupFeature> features() {
    return List.of(
        new CgroupFeature(CgroupFeature.CPU_LIMIT, false, reason),
        new CgroupFeature(CgroupFeature.MEMORY_LIMIT, false, reason),
        new CgroupFeature(CgroupFeature.PIDS_LIMIT, false, reason),
        new CgroupFeature(
            CgroupFeature.PROCESS_TREE,
            false,
            "by session, parents and environment: a process that leaves its session and clears its"
                + " environment escapes ("
                + reason
                + ")"));
  }

  @Override
  public List<Path> create(String taskId, CgroupLimits limits) {
    return List.of();
  }

  @Override
  public List<Path> joined(String taskId, CgroupLimits limits) {
    return List.of();
  }

  @Override
  public List<Long> processes(String taskId, @Nullable ProcessId main) throws IOException {
    return tree(taskId, main).members().stream().map(ProcessStat::pid).toList();
  }

  @Override
  public boolean kill(String taskId, @Nullable ProcessId main) throws IOException {
    return tree(taskId, main).kill();
  }

  @Override
  public TaskUsage usage(String taskId, @Nullable ProcessId main, TaskUsage before)
      throws IOException {
    return usage(measured().getOrDefault(taskId, List.of()));
  }

  /// The processes of all tasks, at most a second old. Separate scans of `/proc` for hundreds of
  /// tasks would take many seconds.
  private synchronized Map<String, List<Long>> measured() throws IOException {
    var now = ProcFs.uptimeTicks();
    if (now - ProcFs.TICKS_PER_SECOND > measuredAtTicks) {
      measured = processesByTask();
      measuredAtTicks = now;
    }
    return measured;
  }

  /// A process belongs to the task that its environment names, or else to the task of its session
  /// leader or its parent.
  private Map<String, List<Long>> processesByTask() throws IOException {
    var all = new HashMap<Long, ProcessStat>();
    for (var process : ProcFs.processes()) {
      if (process.alive()) {
        all.put(process.pid(), process);
      }
    }
    var taskOf = new HashMap<Long, Optional<String>>();
    var byTask = new HashMap<String, List<Long>>();
    for (var process : all.values()) {
      taskOf(process, all, taskOf)
          .ifPresent(
              task -> byTask.computeIfAbsent(task, id -> new ArrayList<>(2)).add(process.pid()));
    }
    return byTask;
  }

  private Optional<String> taskOf(
      @Nullable ProcessStat process,
      Map<Long, ProcessStat> all,
      Map<Long, Optional<String>> known) {
    if (process == null) {
      return Optional.empty();
    }
    var before = known.get(process.pid());
    if (before != null) {
      return before;
    }
    // Parents change while /proc is read, so the data may contain a cycle.
    known.put(process.pid(), Optional.empty());
    var task =
        markedTask(process)
            .or(() -> taskOf(all.get(process.session()), all, known))
            .or(() -> taskOf(all.get(process.parent()), all, known));
    known.put(process.pid(), task);
    return task;
  }

  /// The task of this daemon that the process's environment names.
  private Optional<String> markedTask(ProcessStat process) {
    var ours = ProcessContainment.mark(daemonId, "");
    return ProcFs.variable(process.pid(), MARK_NAME)
        .filter(mark -> mark.startsWith(ours))
        .map(mark -> mark.substring(ours.length()));
  }

  @Override
  public boolean oomKilled(String taskId) {
    return false;
  }

  @Override
  public void remove(String taskId) {
    // There are no cgroups to remove.
  }

  @Override
  public void tidy() {
    // Tasks share no cgroups.
  }

  @Override
  public TaskScan traces() throws IOException {
    var ids = new HashSet<String>();
    var sessions = new HashSet<Long>();
    for (var process : ProcFs.processes()) {
      if (process.alive()) {
        sessions.add(process.session());
        markedTask(process).ifPresent(ids::add);
      }
    }
    return new TaskScan(ids, sessions);
  }

  /// The usage of these processes from `/proc`. Shared pages count for each process, and the time
  /// of children without a waiting parent is lost.
  static TaskUsage usage(List<Long> pids) {
    var ticks = 0L;
    var pages = 0L;
    var read = 0L;
    var written = 0L;
    for (var pid : pids) {
      var stat = ProcFs.stat(pid);
      if (stat.isPresent()) {
        ticks += stat.get().cpuTicks();
        pages += stat.get().residentPages();
        var disk = ProcFs.text(pid + "/io");
        read += disk.after("read_bytes:").orElse(0);
        written += disk.after("write_bytes:").orElse(0);
      }
    }
    return new TaskUsage(
        Duration.ofMillis(ticks * 1000 / ProcFs.TICKS_PER_SECOND),
        pages * PAGE_BYTES,
        pids.size(),
        read,
        written);
  }

  private ProcessTree tree(String taskId, @Nullable ProcessId main) {
    return new ProcessTree(MARK_NAME + "=" + ProcessContainment.mark(daemonId, taskId), main);
  }
}
