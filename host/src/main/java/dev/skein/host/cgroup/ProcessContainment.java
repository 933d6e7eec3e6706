package dev.skein.host.cgroup;

import dev.skein.common.time.Wait;
import dev.skein.host.process.ProcessId;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/// Groups the processes of each task, to limit, measure and kill them together.
///
/// All state is in the kernel, found by the task's id or, without cgroups, by its main process.
/// Thread-safe.
public sealed interface ProcessContainment permits CgroupV1, CgroupV2, SessionTree {

  /// The environment variable that marks a task's processes; see [#mark].
  String MARK_NAME = "SKEIN_TASK";

  /// The value of [#MARK_NAME] in a task's environment.
  static String mark(String daemonId, String taskId) {
    return daemonId + "/" + taskId;
  }

  /// The features that are enforced for tasks, and how.
  List<CgroupFeature> features();

  /// Whether the kernel counts swap by cgroup, so that a memory limit can cover it.
  default boolean limitsSwap() {
    return false;
  }

  /// Makes the task's cgroups and returns those that its first process must join before it executes
  /// the command.
  List<Path> create(String taskId, CgroupLimits limits) throws IOException;

  /// The cgroups that [#create] returned, for another process that joins the task.
  List<Path> joined(String taskId, CgroupLimits limits);

  /// The ids of the task's live processes.
  ///
  /// @param main the task's main process, or null when it never existed
  List<Long> processes(String taskId, @Nullable ProcessId main) throws IOException;

  /// Sends SIGKILL to all current processes of the task, without leaving them time to fork. False
  /// when there are none.
  boolean kill(String taskId, @Nullable ProcessId main) throws IOException;

  /// What freezes the task; empty without cgroups.
  default Optional<Freezer> freezer(String taskId) {
    return Optional.empty();
  }

  /// The task's current usage.
  ///
  /// @param before an earlier result, which spares a look at processes that have not run since; or
  ///   else [TaskUsage#NONE]
  TaskUsage usage(String taskId, @Nullable ProcessId main, TaskUsage before) throws IOException;

  /// Whether the kernel killed one of the task's processes for lack of memory.
  boolean oomKilled(String taskId) throws IOException;

  /// Removes the task's cgroups. The task must have no processes.
  void remove(String taskId) throws IOException;

  /// Finds the traces of all tasks of this daemon in one scan of the machine.
  TaskScan traces() throws IOException;

  /// Removes the tasks' shared cgroups if they are empty.
  void tidy() throws IOException;

  /// Kills until the task has no process left; false when one survives for `limit`.
  default boolean killAll(String taskId, @Nullable ProcessId main, Duration limit)
      throws IOException {
    return Wait.upTo(limit)
        .uninterruptibly()
        .until(() -> {
          try {
            return !kill(taskId, main);
          } catch (IOException e) {
            // runc removes a container's cgroup as soon as its processes have died.
            if (processes(taskId, main).isEmpty()) {
              return true;
            }
            throw e;
          }
        });
  }
}
