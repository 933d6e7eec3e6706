package dev.skein.manager.service.reconcile;

import dev.skein.manager.plan.schedule.RequirementsCache;
import dev.skein.manager.service.state.JobRuns;
import dev.skein.manager.service.state.SingleAttempts;
import dev.skein.manager.service.state.Slot;
import dev.skein.manager.service.state.SlotHistory;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.state.ClusterState;
import java.util.ArrayList;
import java.util.List;

/// The slots of a global service, or of a global job's current run: one on each node that may run
/// it.
///
/// @param unfilled slots without a task
/// @param any whether there are any slots
public record GlobalServiceSlots(List<Slot> unfilled, boolean any) {
  public static GlobalServiceSlots of(Service service, ClusterState state) {
    var requirements = new RequirementsCache(service).currentRequirements();
    var unfilled = new ArrayList<Slot>();
    // The job of the floating address waits for its holder, and no other node may get its task.
    var isTied = service.getJobStatus().hasFloatingHolder();
    var holderId = service.getJobStatus().getFloatingHolder().getNodeId();
    var any = isTied;
    for (var node : state.nodes().values()) {
      if ((!isTied || node.getId().equals(holderId)) && requirements.refusalOf(node) == null) {
        any = true;
        var slot =
            Slot.ofNode(service.getId(), node.getId()).inIteration(JobRuns.iteration(service));
        if (!isFilled(slot, state)) {
          unfilled.add(slot);
        }
      }
    }
    return new GlobalServiceSlots(unfilled, any);
  }

  /// Whether no node could run a global service's task: its own node is down, or no node is
  /// allowed. A task whose result is awaited is not stranded.
  public static boolean isStranded(Task task, ClusterState state) {
    return task.getSlot() == 0
        && !TaskStates.isTerminal(task.getStatus().getState())
        && (task.getNodeId().isEmpty() || SlotHistory.isLost(task, state))
        && !SingleAttempts.isAwaited(task, state);
  }

  static boolean isFilled(Slot slot, ClusterState state) {
    for (var task : slot.tasks(state)) {
      if (TaskStates.wantsToRun(task) && slot.isIterationOf(task)) {
        return true;
      }
    }
    return false;
  }
}
