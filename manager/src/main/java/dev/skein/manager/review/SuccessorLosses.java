package dev.skein.manager.review;

import dev.skein.manager.node.NodeNames;
import dev.skein.manager.plan.schedule.PlacementOrder;
import dev.skein.manager.plan.schedule.RequirementsCache;
import dev.skein.manager.plan.schedule.SuccessorTrial;
import dev.skein.manager.service.reconcile.ReconcilePlanner;
import dev.skein.manager.service.state.DisruptionBudget;
import dev.skein.manager.service.state.ServiceStates;
import dev.skein.manager.service.state.Slot;
import dev.skein.manager.service.state.SlotHistory;
import dev.skein.manager.service.state.TaskChangeRules;
import dev.skein.manager.service.state.UpdateStates;
import dev.skein.model.node.NodeStates;
import dev.skein.model.service.Mode;
import dev.skein.proto.v1.Loss;
import dev.skein.proto.v1.LossType;
import dev.skein.proto.v1.NodeAvailability;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.state.ClusterState;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/// Finds the running replicas that an update can't replace, because no node would take their
/// successors. It tries out all updates of a change together, since one may make room for another.
/// Pure.
final class SuccessorLosses {
  /// Maximum passes over the replicas that have found no place so far.
  private static final int PASSES_MAX = 100;

  private final ClusterState state;
  private final SuccessorTrial trial;

  private record Replica(Service service, Task task) {}

  private SuccessorLosses(ClusterState after) {
    this.state = after;
    this.trial = new SuccessorTrial(after);
  }

  /// @param dependencies the names of the services whose updates each service's update waits for
  static List<Loss> of(
      ClusterState after, List<ChangedService> changed, Map<String, Set<String>> dependencies) {
    return changed.stream().anyMatch(SuccessorLosses::replacesTasks)
        ? new SuccessorLosses(after).find(changed, dependencies)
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

  private List<Loss> find(List<ChangedService> changed, Map<String, Set<String>> dependencies) {
    var left = new LinkedHashMap<Replica, String>();
    var later = new HashMap<String, ChangedService>();
    changed.forEach(each -> later.put(each.is().getId(), each));
    for (var pass = 0; pass < PASSES_MAX; pass++) {
      var unfinished =
          Stream.concat(
                  later.values().stream().map(ChangedService::is),
                  left.keySet().stream().map(Replica::service))
              .filter(service -> !service.getPendingDelete())
              .map(service -> service.getSpec().getName())
              .collect(Collectors.toSet());
      var due =
          changed.stream()
              .map(ChangedService::is)
              .filter(service -> later.containsKey(service.getId()))
              .filter(service ->
                  Collections.disjoint(
                      dependencies.getOrDefault(service.getSpec().getName(), Set.of()), unfinished))
              .toList();
      for (var service : PlacementOrder.ofUpdates(due, state)) {
        outdated(Objects.requireNonNull(later.remove(service.getId())))
            .forEach(replica -> left.put(replica, ""));
      }
      // Each pass may use the room that the last one has freed.
      if (!replaceSome(left) && !exchange(left) && due.isEmpty()) {
        break;
      }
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
          // A node that is reconnecting refuses tasks only for a moment.
          && node != null
          && NodeStates.isReady(node)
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
      switch (trial.find(successor(replica))) {
        case SuccessorTrial.Place place -> {
          take(replica, place);
          left.remove(replica);
        }
        case SuccessorTrial.NoPlace(var reason) -> left.put(replica, reason);
      }
    }
    return left.size() < before;
  }

  /// Replaces one replica of each of the stop-first services that wait for each other.
  private boolean exchange(Map<Replica, String> left) {
    var firsts = new TreeMap<String, Replica>();
    left.keySet().stream()
        .filter(replica -> !UpdateStates.isStartFirst(replica.service()))
        .forEach(replica -> firsts.putIfAbsent(replica.service().getId(), replica));
    var places = trial.findTogether(firsts.values().stream().map(this::successor).toList());
    for (var place : places) {
      var replica = Objects.requireNonNull(firsts.get(place.successor().service().getId()));
      take(replica, place);
      left.remove(replica);
    }
    return !places.isEmpty();
  }

  private SuccessorTrial.Successor successor(Replica replica) {
    var service = replica.service();
    var slot = Slot.of(replica.task());
    var gone = new ArrayList<>(SlotHistory.of(state, slot).tasks());
    if (UpdateStates.isStartFirst(service)) {
      gone.remove(replica.task());
    }
    return new SuccessorTrial.Successor(service, slot, service.getSpecVersion(), gone);
  }

  private void take(Replica replica, SuccessorTrial.Place place) {
    trial.take(place);
    if (UpdateStates.isStartFirst(replica.service())) {
      trial.forget(replica.task());
    }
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
