package dev.skein.manager.service.state;

import dev.skein.model.service.Defaults;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.RestartCondition;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.state.ClusterState;
import dev.skein.state.SpecRevisions;

/// The tasks of jobs with the restart condition `none`. Once such a task may have started, it is
/// never repeated. If it is interrupted, a task that has failed without running takes its slot.
public final class SingleAttempts {
  private SingleAttempts() {}

  /// Whether the task is the only attempt of its slot, and may have started.
  public static boolean isUsed(Service service, Task task) {
    return JobRuns.isJob(service)
        && mayHaveStarted(task)
        && Defaults.restartCondition(
                SpecRevisions.template(service, task.getSpecVersion()).getRestartPolicy())
            == RestartCondition.RESTART_CONDITION_NONE;
  }

  /// A node starts a task before it reports that. Only its last report shows that it did not.
  private static boolean mayHaveStarted(Task task) {
    var status = task.getStatus();
    if (TaskStates.isTerminal(status.getState())
        && status.getState() != TaskState.TASK_STATE_ORPHANED) {
      return task.hasRunningSince() || status.hasContainerStatus();
    }
    return task.getDesiredState() == TaskState.TASK_STATE_RUNNING
        && !SlotHistory.wasNeverAssigned(task);
  }

  /// Whether its job waits for the task even while its node is down.
  public static boolean isAwaited(Task task, ClusterState state) {
    var service = state.service(task.getServiceId());
    return service != null && isUsed(service, task);
  }

  /// The error of the task that takes the slot of an interrupted one.
  public static String error(Task interrupted) {
    return "task %s was interrupted, and its outcome is unknown (check its work before you run the job again)"
        .formatted(interrupted.getId());
  }
}
