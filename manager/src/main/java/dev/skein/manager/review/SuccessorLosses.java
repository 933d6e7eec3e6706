package dev.skein.manager.review;

import dev.skein.manager.node.NodeNames;
import dev.skein.manager.plan.schedule.RequirementsCache;
import dev.skein.manager.plan.schedule.SuccessorTrial;
import dev.skein.manager.service.reconcile.ReconcilePlanner;
import dev.skein.manager.service.state.DisruptionBudget;
import dev.skein.manager.service.state.ServiceStates;
import dev.skein.manager.service.state.Slot;
import dev.skein.manager.service.state.SlotHistory;
import dev.skein.manager.service.state.TaskChangeRules;
import dev.skein.manager.service.state.UpdateStates;
import dev.skein.model.service.Mode;
import dev.skein.proto.v1.Loss;
import dev.skein.proto.v1.LossType;
import dev.skein.proto.v1.NodeAvailability;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.state.ClusterState;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/// Finds the running replicas that an update can't replace, because no node would take their
/// successors. It tries out all updates of a change together, since one may make room for another.
/// Pure.
final class SuccessorLosses {
  /// Maximum passes over the replicas that have found no place so far.
  private static final int PASSES_MAX = 10;

  private final ClusterState state;
  private final SuccessorTrial trial;

  private record Replica(Service service, Task task) {}

  private SuccessorLosses(ClusterState after) {
    this.state = after;
    this.trial = new SuccessorTrial(after);
  }

  static List<Loss> of(ClusterState after, List<ChangedService> changed) {
    return changed.stream().anyMatch(SuccessorLosses::replacesTasks)
        ? new SuccessorLosses(after).find(changed)
        : List.of();
  }

  private static boolean replacesTasks(ChangedService changed) {
    var was = changed.was();
    var is = changed.is();
    return was != null
        && ServiceStates.getsTasks(is)
        && !Mode.of(is.getSpec()).isJob()
        && TaskChangeRules.isNewRevision(was.getSpec(), is.getSpec());
  }

  private List<Loss> find(List<ChangedService> changed) {
    var left = new LinkedHashMap<Replica, String>();
    changed.forEach(service -> outdated(service).forEach(replica -> left.put(replica, "")));
    for (var pass = 0; pass < PASSES_MAX && replaceSome(left); pass++) {
      // Each pass may use the room that the last one has freed.
    }
    var byService = new LinkedHashMap<String, List<Replica>>();
    for (var replica : left.keySet()) {
      byService.computeIfAbsent(replica.service().getId(), _ -> new ArrayList<>()).add(replica);
    }
    return byService.values().stream()
        .map(all -> loss(all.getFirst(), all.size() - 1, left.getOrDefault(all.getFirst(), "")))
        .toList();
  }

  /// Returns the replicas to replace, and frees the capacity of those that the change removes.
  private List<Replica> outdated(ChangedService changed) {
    var service = changed.is();
    var surplus = ReconcilePlanner.surplus(state, service);
    var revisions = new RequirementsCache(service);
    var replaces = replacesTasks(changed);
    var bySlot = new LinkedHashMap<Slot, Replica>();
    for (var task : state.tasksOfService(service.getId())) {
      var node = state.node(task.getNodeId());
      var isUnwanted = task.getSlot() == 0 && node != null && revisions.isExcluded(task, node);
      if (service.getPendingDelete() || surplus.contains(Slot.of(task)) || isUnwanted) {
        trial.forget(task);
      } else if (replaces
          && DisruptionBudget.isAvailable(task, state)
          && !revisions.isUpToDate(task, node)) {
        bySlot.put(Slot.of(task), new Replica(service, task));
      }
    }
    return List.copyOf(bySlot.values());
  }

  /// Removes the replicas that have a place, and records the reasons of the others.
  private boolean replaceSome(Map<Replica, String> left) {
    var before = left.size();
    for (var replica : List.copyOf(left.keySet())) {
      var service = replica.service();
      var slot = Slot.of(replica.task());
      var gone = new ArrayList<>(SlotHistory.of(state, slot).tasks());
      var isStartFirst = UpdateStates.isStartFirst(service);
      if (isStartFirst) {
        gone.remove(replica.task());
      }
      switch (trial.find(service, slot, service.getSpecVersion(), gone)) {
        case SuccessorTrial.Place place -> {
          trial.take(place);
          if (isStartFirst) {
            trial.forget(replica.task());
          }
          left.remove(replica);
        }
        case SuccessorTrial.NoPlace(var reason) -> left.put(replica, reason);
      }
    }
    return left.size() < before;
  }

  private Loss loss(Replica first, int others, String reason) {
    var service = first.service();
    return Losses.of(
        LossType.LOSS_TYPE_NO_SUCCESSOR,
        service.getSpec().getName(),
        "the update can't replace %s%s, because no node can take a new task%s: %s%s",
        Slot.of(first.task()).name(state, service),
        others == 0 ? "" : " and " + others + " more",
        UpdateStates.isStartFirst(service) ? " while the old one runs" : "",
        reason,
        advice(first));
  }

  private String advice(Replica replica) {
    var node = state.node(replica.task().getNodeId());
    return node != null
            && node.getSpec().getAvailability() == NodeAvailability.NODE_AVAILABILITY_PAUSE
            && new RequirementsCache(replica.service()).currentRequirements().constraintsHold(node)
        ? "; node %1$s is paused: first run \"skein node update --availability active %1$s\""
            .formatted(NodeNames.of(node))
        : "";
  }
}
