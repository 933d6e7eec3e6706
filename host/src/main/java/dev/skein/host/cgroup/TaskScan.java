package dev.skein.host.cgroup;

import dev.skein.host.process.ProcessId;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// The processes of a daemon's tasks from one scan of the host, so that taking over thousands of
/// tasks needs no scan for each task.
///
/// @param taskIds tasks that have cgroups or marked processes
/// @param sessions the sessions of all processes; empty where cgroups are enough
public record TaskScan(Set<String> taskIds, Set<Long> sessions) {

  /// Copies the sets.
  public TaskScan {
    taskIds = Set.copyOf(taskIds);
    sessions = Set.copyOf(sessions);
  }

  /// Whether a process of the task may have run during the scan.
  ///
  /// @param main the task's main process, or null when it never existed
  public boolean mayRun(String taskId, @Nullable ProcessId main) {
    return taskIds.contains(taskId) || (main != null && sessions.contains(main.pid()));
  }
}
