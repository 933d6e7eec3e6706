package dev.skein.manager.service.reconcile;

import dev.skein.manager.plan.schedule.RequirementsCache;
import dev.skein.manager.service.restart.RestartDecision;
import dev.skein.manager.service.state.JobRuns;
import dev.skein.manager.service.state.Slot;
import dev.skein.model.service.Defaults;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;

/// The slots of one iteration of a replicated job. Each is filled once, by successive tasks until
/// one completes. A slot whose task failed for good stays filled.
final class JobSlots {
  private final String serviceId;
  private final long iteration;
  private final BitSet filled = new BitSet();
  private final BitSet active = new BitSet();
  private int waitingCount;

  /// @param tasks all tasks of the job, including history
  JobSlots(Service job, Iterable<Task> tasks, long iteration) {
    this.serviceId = job.getId();
    this.iteration = iteration;
    var revisions = new RequirementsCache(job);
    for (var task : tasks) {
      if (TaskStates.wantsToRun(task) && JobRuns.iteration(task) == iteration) {
        filled.set(task.getSlot());
        waitingCount += task.getNodeId().isEmpty() ? 1 : 0;
        if (isActive(task, revisions)) {
          active.set(task.getSlot());
        }
      }
    }
  }

  /// Whether the task, or its imminent replacement, has yet to finish.
  static boolean isActive(Task task, RequirementsCache job) {
    var status = task.getStatus().getState();
    if (!TaskStates.isTerminal(status) || status == TaskState.TASK_STATE_ORPHANED) {
      return true;
    }
    var policy =
        Defaults.restartPolicy(job.service().getSpec(), job.of(task).getTask().getRestartPolicy());
    return RestartDecision.of(task, policy) instanceof RestartDecision.Replace;
  }

  /// The number of tasks without a node.
  int waitingCount() {
    return waitingCount;
  }

  /// Whether every wanted completion was tried and nothing is active.
  boolean isOver(long total) {
    return active.isEmpty() && filled.nextClearBit(1) > total;
  }

  /// The slots beyond the wanted completions.
  List<Slot> surplus(long total) {
    var surplus = new ArrayList<Slot>();
    for (var number = filled.length() - 1;
        number > total;
        number = filled.previousSetBit(number - 1)) {
      surplus.add(slot(number));
    }
    return surplus;
  }

  /// The slots to begin now, lowest first: as many as may run beside the active ones.
  List<Slot> next(long total, long maxConcurrent) {
    var next = new ArrayList<Slot>();
    // Surplus slots are given up, so they don't count toward the concurrency limit.
    var running = active.get(0, (int) Math.min(total, Integer.MAX_VALUE - 1) + 1).cardinality();
    for (var number = filled.nextClearBit(1);
        number <= total && running + next.size() < maxConcurrent;
        number = filled.nextClearBit(number + 1)) {
      next.add(slot(number));
    }
    return next;
  }

  private Slot slot(int number) {
    return Slot.numbered(serviceId, number).inIteration(iteration);
  }
}
