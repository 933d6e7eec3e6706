package dev.skein.system.sim;

import static dev.skein.system.sim.CommitInvariants.require;

import dev.skein.manager.service.state.Slot;
import dev.skein.model.node.NodeStates;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.ScheduleConcurrency;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.UpdateOrder;
import dev.skein.proto.v1.UpdateState;
import dev.skein.state.ClusterState;
import dev.skein.state.Commit;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// A replica that is the sole writer of its storage never gets a second one, and never moves away
/// from its local data. Judges by the simulated processes.
///
/// Two tasks of a slot may write at once only if the user chose start-first or overlapping runs, if
/// the service's replicas share the storage anyway, or if one replaces the other on a node that was
/// down. On a network share that has one writer, the lost task must be fenced.
final class WriterInvariant {
  /// The tasks with writable storage, by id. A process may outlive its task in the state.
  private final Map<String, Writer> writers = new HashMap<>();

  /// The tasks whose nodes were down, until they are alone in their slots again.
  private final Set<String> lost = new HashSet<>();

  /// The ids of the services that have been rolled back.
  private final Set<String> rolledBack = new HashSet<>();

  /// The tasks whose services have kept their shares to one writer ever since their creation.
  private final Set<String> exclusive = new HashSet<>();

  /// @param demand with the service as it was when the task was created
  private record Writer(Slot slot, Demand demand) {}

  void committed(Commit commit) {
    var state = commit.after();
    for (var change : commit.changes()) {
      if (change.after() instanceof Task task && change.isCreate()) {
        var demand = Demand.of(task, state);
        if (!demand.writableStorage().isEmpty()) {
          writers.put(task.getId(), new Writer(Slot.of(task).place(), demand));
          exclusive.add(task.getId());
        }
      } else if (change.after() instanceof Service service
          && service.getUpdateStatus().getState() == UpdateState.UPDATE_STATE_ROLLBACK_STARTED) {
        rolledBack.add(service.getId());
      } else if (change.object() instanceof Node node
          && (change.isRemove() || NodeStates.isDown(node))) {
        commit.before().tasksOfNode(node.getId()).forEach(task -> lost.add(task.getId()));
      }
    }
    exclusive.removeIf(id -> !writers.containsKey(id) || !keepsShares(writers.get(id), state));
    lost.removeIf(id -> !writers.containsKey(id) || isAloneAgain(state.task(id), state));
  }

  private static boolean keepsShares(Writer writer, ClusterState state) {
    var was = writer.demand;
    var service = state.service(was.service().getId());
    return service != null
        && !was.ownShares().isEmpty()
        && new Demand(service, was.version(), was.task(), was.endpoint())
            .ownShares()
            .equals(was.ownShares());
  }

  private static boolean isAloneAgain(@Nullable Task task, ClusterState state) {
    return task != null
        && PlannedStep.isServing(task, state)
        && Slot.of(task).tasks(state).stream()
            .allMatch(it -> it.equals(task) || TaskStates.isTerminal(it.getStatus().getState()));
  }

  /// Checks a task whose process is about to start.
  void starts(String taskId, SimulatedWorker where, Collection<SimulatedWorker> workers) {
    var starting = writers.get(taskId);
    if (starting == null) {
      return;
    }
    for (var worker : workers) {
      for (var id : worker.running()) {
        var running = writers.get(id);
        if (running == null
            || id.equals(taskId)
            || !running.slot.equals(starting.slot)
            || worker.leases().isFenced(id)) {
          continue;
        }
        var guarded = new ArrayList<>(starting.demand.writableStorage());
        if (lost.contains(id) || lost.contains(taskId)) {
          var areExclusive = exclusive.contains(id) && exclusive.contains(taskId);
          guarded.retainAll(areExclusive ? running.demand.ownShares() : List.of());
        }
        for (var storage : guarded) {
          require(
              !running.demand.writableStorage().contains(storage)
                  || (storage.kind() == Demand.Storage.Kind.LOCAL_VOLUME && worker != where)
                  || mayOverlap(starting.demand, storage)
                  || mayOverlap(running.demand, storage),
              "a second writer: task %s starts on %s while task %s on %s writes to %s",
              taskId,
              where.id(),
              id,
              worker.id(),
              storage.source());
        }
      }
    }
  }

  private boolean mayOverlap(Demand demand, Demand.Storage storage) {
    var spec = demand.service().getSpec();
    var hasSeveral =
        demand.isPerNode()
            || spec.getMode().getReplicated().getReplicas() > 1
            || spec.getAutoscale().getMax() > 1;
    return (hasSeveral && !storage.isPerSlot())
        || spec.getUpdateConfig().getOrder() == UpdateOrder.UPDATE_ORDER_START_FIRST
        || (spec.getRollbackConfig().getOrder() == UpdateOrder.UPDATE_ORDER_START_FIRST
            && rolledBack.contains(demand.service().getId()))
        || spec.getSchedule().getConcurrency() == ScheduleConcurrency.SCHEDULE_CONCURRENCY_ALLOW;
  }

  /// Only a volume job may move a pinned replica, and it starts no task beside the old one. Only a
  /// user may move another replica away from data on its node.
  void check(PlannedStep step) {
    for (var task : step.tasks()) {
      var origin = step.startsMove(task) ? step.before().task(task.getMovedFrom()) : null;
      if (origin != null) {
        var demand = Demand.of(origin, step.before());
        var isRequested =
            step.isRearranged(origin)
                && !step.after().clusterOrEmpty().getRearrangement().getAutomatic();
        var data =
            isRequested || !demand.pinnedData().isEmpty()
                ? demand.pinnedData()
                : demand.dataOnNode();
        require(
            data.isEmpty(), "task %s is moved away from its local data: %s", origin.getId(), data);
      }
    }
  }
}
