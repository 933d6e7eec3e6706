package dev.skein.system.sim;

import dev.skein.manager.service.state.Slot;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.MountSpec;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.RestartCondition;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.UpdateConfig;
import dev.skein.proto.v1.UpdateOrder;
import dev.skein.proto.v1.UpdateState;
import dev.skein.proto.v1.Workload;
import dev.skein.state.ClusterState;
import dev.skein.state.Commit;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Every replica that has a working place runs the current spec, unless a running task would have
/// to move for it, or the service's own policies forbid it. A place works if the node is up, has
/// the capacity, and is not one on which the service's processes fail.
final class ProgressOracle {
  private final SimulatedCluster cluster;

  /// Where processes have started with data that pins them.
  private final Set<Data> data = new HashSet<>();

  /// The slots that have had no place since before their service's latest revision.
  private final Set<Slot> pendingBeforeUpdate = new HashSet<>();

  /// The tasks without a lease that may write, and whose nodes have not reported their end.
  private final Map<String, Task> shareWriters = new TreeMap<>();

  private record Data(Slot slot, Demand.Storage storage, String nodeId) {}

  ProgressOracle(SimulatedCluster cluster) {
    this.cluster = cluster;
  }

  void started(Task task, String nodeId) {
    if (cluster.state().service(task.getServiceId()) != null) {
      for (var storage : Demand.of(task, cluster.state()).pinnedData()) {
        data.add(new Data(Slot.of(task).place(), storage, nodeId));
      }
    }
  }

  void committed(Commit commit) {
    for (var change : commit.changes()) {
      if (change.after() instanceof Task task && !task.getNodeId().isEmpty()) {
        followShareWriter(task, commit.after());
      }
      if (change.before() instanceof Service before
          && change.after() instanceof Service after
          && before.getSpecVersion() != after.getSpecVersion()) {
        slots(before, commit.before())
            .forEach((slot, tasks) -> {
              if (tasks.stream().allMatch(PlannedStep::isPending)) {
                pendingBeforeUpdate.add(slot);
              }
            });
      } else if (change.after() instanceof Task task && TaskStates.isPlaced(task)) {
        pendingBeforeUpdate.remove(Slot.of(task));
      }
    }
  }

  private void followShareWriter(Task task, ClusterState state) {
    var observed = task.getStatus().getState();
    if (TaskStates.isTerminal(observed) && observed != TaskState.TASK_STATE_ORPHANED) {
      shareWriters.remove(task.getId());
    } else if (!task.getSingleton() && !Demand.of(task, state).writableStorage().isEmpty()) {
      shareWriters.put(task.getId(), task);
    }
  }

  /// The sole writer of a share waits for a task without a lease that may run on a dead node.
  private boolean waitsForShareWriter(Task task) {
    var shares = Demand.of(task, cluster.state()).ownShares();
    var isPerSlot = shares.stream().allMatch(Demand.Storage::isPerSlot);
    return !shares.isEmpty()
        && !works(task)
        && shareWriters.values().stream()
            .filter(old -> old.getServiceId().equals(task.getServiceId()))
            .filter(old -> !isPerSlot || old.getSlot() == task.getSlot())
            .filter(old -> cluster.state().node(old.getNodeId()) != null)
            .anyMatch(old -> !cluster.worker(old.getNodeId()).isPowered());
  }

  /// The tasks of each slot that are desired to run.
  private static SortedMap<Slot, List<Task>> slots(Service service, ClusterState state) {
    return state.tasksOfService(service.getId()).stream()
        .filter(TaskStates::wantsToRun)
        .collect(Collectors.groupingBy(Slot::of, TreeMap::new, Collectors.toList()));
  }

  /// The first replica that could make progress; null if there is none.
  @Nullable String whyNot() {
    for (var service : cluster.state().services().values()) {
      var reason = service.getPendingDelete() ? "is still being removed" : whyNot(service);
      if (reason != null) {
        return "service %s %s".formatted(service.getSpec().getName(), reason);
      }
    }
    return null;
  }

  private @Nullable String whyNot(Service service) {
    if (waitsForUnfencedTask(service)) {
      return null;
    }
    var wanted = Demand.current(service);
    var slots = slots(service, cluster.state());
    var isDone = true;
    for (var entry : slots.entrySet()) {
      var tasks = entry.getValue();
      if (tasks.stream().anyMatch(task -> works(task) && isUpdated(task, wanted))) {
        isDone &= tasks.size() == 1;
        continue;
      }
      isDone = false;
      var isOutdated = tasks.stream().noneMatch(task -> isUpdated(task, wanted));
      var isServing = tasks.stream().anyMatch(this::works);
      if (tasks.stream().anyMatch(task -> mayStayEnded(task) || waitsForShareWriter(task))
          || (isOutdated && isUpdateBlocked(wanted, slots, isServing))) {
        continue;
      }
      var places = workingPlaces(wanted, entry.getKey(), tasks, isServing);
      if (!places.isEmpty()) {
        return "%s in slot %d, although it could run on %s"
            .formatted(describe(tasks, isOutdated), tasks.getFirst().getSlot(), places);
      }
    }
    var update = service.getUpdateStatus().getState();
    return isDone
            && (update == UpdateState.UPDATE_STATE_UPDATING
                || update == UpdateState.UPDATE_STATE_ROLLBACK_STARTED)
        ? "is still " + update
        : null;
  }

  /// A new singleton does not start while a task that has no lease may run on a dead node.
  private boolean waitsForUnfencedTask(Service service) {
    return service.getSpec().getWorkload() == Workload.WORKLOAD_SINGLETON
        && cluster.state().tasksOfService(service.getId()).stream()
            .filter(task -> !task.getSingleton() && !task.getNodeId().isEmpty())
            .filter(task -> !TaskStates.isTerminal(task.getStatus().getState()))
            .anyMatch(task -> !cluster.worker(task.getNodeId()).isPowered());
  }

  private String describe(List<Task> tasks, boolean isOutdated) {
    if (isOutdated) {
      return "is not updated";
    }
    return tasks.stream().anyMatch(this::isOnABadNode)
        ? "is restarted on a node where it fails"
        : "does not run";
  }

  private boolean works(Task task) {
    return PlannedStep.isServing(task, cluster.state())
        && cluster.worker(task.getNodeId()).isRunning(task.getId())
        && !isOnABadNode(task);
  }

  /// Processes fail after their start, so a VM that has migrated keeps running.
  private boolean isOnABadNode(Task task) {
    return task.getMigrationId().isEmpty()
        && SimulatedWorker.failsOn(Demand.of(task, cluster.state()).task(), task.getNodeId());
  }

  private boolean isUpdated(Task task, Demand wanted) {
    var node = cluster.state().node(task.getNodeId());
    return task.getSpecVersion() == wanted.version()
        || (Demand.of(task, cluster.state()).runsTheSameAs(wanted)
            && (node == null || PlacementOracle.satisfiesConstraints(wanted, node)));
  }

  // ---- Policies

  private boolean mayStayEnded(Task task) {
    if (!TaskStates.isTerminal(task.getStatus().getState())) {
      return false;
    }
    var own = Demand.of(task, cluster.state());
    return own.isJob()
        || Stream.of(own, Demand.current(own.service()))
            .map(demand -> demand.task().getRestartPolicy())
            .anyMatch(policy ->
                policy.getMaxAttempts() > 0
                    || policy.getCondition() == RestartCondition.RESTART_CONDITION_NONE
                    || policy.getCondition() == RestartCondition.RESTART_CONDITION_ON_FAILURE);
  }

  private static UpdateConfig rollout(Service service) {
    var state = service.getUpdateStatus().getState();
    return state == UpdateState.UPDATE_STATE_ROLLBACK_STARTED
            || state == UpdateState.UPDATE_STATE_ROLLBACK_PAUSED
        ? service.getSpec().getRollbackConfig()
        : service.getSpec().getUpdateConfig();
  }

  private static boolean isStartFirst(Service service) {
    return rollout(service).getOrder() == UpdateOrder.UPDATE_ORDER_START_FIRST;
  }

  /// Whether the parallelism, the canaries or the disruption budget keep the update from replacing
  /// another slot. A slot that was pending before the update uses up none of the parallelism.
  private boolean isUpdateBlocked(Demand wanted, Map<Slot, List<Task>> slots, boolean isServing) {
    var underWay = 0;
    var unavailable = 0;
    for (var entry : slots.entrySet()) {
      var tasks = entry.getValue();
      if (!pendingBeforeUpdate.contains(entry.getKey())
          && tasks.stream().anyMatch(it -> it.getSpecVersion() == wanted.version() && !works(it))) {
        underWay++;
      }
      unavailable += tasks.stream().anyMatch(this::works) ? 0 : 1;
    }
    var spec = wanted.service().getSpec();
    var config = rollout(wanted.service());
    var parallelism = config.hasParallelism() ? config.getParallelism() : 1;
    return (parallelism > 0 && underWay >= parallelism)
        || (config.getCanary() > 0 && underWay > 0)
        || (isServing && wanted.isClustered() && hasDisruptedMember(wanted))
        || (isServing
            && !isStartFirst(wanted.service())
            && spec.hasMaxUnavailable()
            && unavailable >= spec.getMaxUnavailable());
  }

  /// Whether a member of the cluster does not work, or is in the middle of its own update.
  private boolean hasDisruptedMember(Demand wanted) {
    for (var member : wanted.members(cluster.state())) {
      var slots = slots(member, cluster.state()).values();
      var isHalfUpdated =
          !member.getId().equals(wanted.service().getId())
              && !member.getUpdateStatus().hasCompletedAt()
              && member.hasUpdateStatus()
              && slots.stream()
                  .flatMap(List::stream)
                  .anyMatch(task -> task.getSpecVersion() == member.getSpecVersion());
      if (isHalfUpdated
          || slots.stream().anyMatch(tasks -> tasks.size() > 1 || !works(tasks.getFirst()))) {
        return true;
      }
    }
    return false;
  }

  // ---- Places

  private List<String> workingPlaces(
      Demand wanted, Slot slot, List<Task> tasks, boolean isServing) {
    var state = cluster.state();
    // The old task of a start-first replacement keeps its capacity until the new task runs.
    var keepsOld = isServing && (isStartFirst(wanted.service()) || tasks.size() > 1);
    var oracle = new PlacementOracle(state, it -> tasks.contains(it) && !(keepsOld && works(it)));
    var companions = companions(wanted, state);
    var places =
        oracle.places(wanted, wanted.isPerNode() ? tasks.getFirst().getNodeId() : "").stream()
            .filter(node -> !SimulatedWorker.failsOn(wanted.task(), node.getId()))
            .filter(node -> !hasOtherReplica(wanted, slot, node))
            .filter(node -> wanted.namespaceOwners().stream().allMatch(it -> runsOn(it, node)))
            .filter(_ -> wanted.namespaceOwners().stream().noneMatch(it -> waitsWith(wanted, it)))
            .filter(node ->
                companions.stream()
                    .allMatch(other -> PlacementOracle.satisfiesConstraints(other, node)))
            .map(Node::getId)
            .toList();
    // Which of several nodes holds the replica is the scheduler's choice, so all must work.
    var anchors = anchors(wanted, slot, companions);
    if (!wanted.dataOnNode().isEmpty()) {
      // Failures alone don't take a replica away from what it has written on a node.
      tasks.stream().filter(this::isOnABadNode).forEach(task -> anchors.add(task.getNodeId()));
    }
    if (anchors.isEmpty()) {
      return places;
    }
    return places.containsAll(anchors) ? List.copyOf(anchors) : List.of();
  }

  /// A sidecar waits with a task of its owner that is about to start. It waits with a task that has
  /// no place only if every working task has a sidecar already.
  private boolean waitsWith(Demand sidecar, String ownerName) {
    var state = cluster.state();
    var owner = state.serviceByName(ownerName);
    var tasks = owner == null ? List.<Task>of() : state.tasksOfService(owner.getId());
    var waiting = tasks.stream().filter(it -> TaskStates.isLive(it) && !works(it)).toList();
    var joined = state.tasksOfService(sidecar.service().getId()).stream().filter(this::works);
    return waiting.stream().anyMatch(it -> !it.getNodeId().isEmpty())
        || (!waiting.isEmpty() && tasks.stream().filter(this::works).count() <= joined.count());
  }

  private boolean runsOn(String serviceName, Node node) {
    var service = cluster.state().serviceByName(serviceName);
    return service != null
        && cluster.state().tasksOfNode(node.getId()).stream()
            .anyMatch(task -> task.getServiceId().equals(service.getId()) && works(task));
  }

  /// The nodes to which the replica's data or its companions may tie it.
  private Set<String> anchors(Demand wanted, Slot slot, List<Demand> companions) {
    var state = cluster.state();
    var anchors = new TreeSet<String>();
    var ids = companions.stream().map(other -> other.service().getId()).toList();
    for (var each : data) {
      var writer = each.slot.serviceId();
      // A service also finds the data that a removed service has left in its volume.
      if (ids.contains(writer)
          || (!writer.equals(slot.serviceId()) && wanted.pinnedData().contains(each.storage))) {
        anchors.add(each.nodeId);
      }
    }
    for (var id : ids) {
      state.tasksOfService(id).stream()
          .filter(TaskStates::isPlaced)
          .forEach(task -> anchors.add(task.getNodeId()));
    }
    // A constraint releases the replica from the data of others, but never from its own.
    for (var node : state.nodes().values()) {
      if (!PlacementOracle.satisfiesConstraints(wanted, node)) {
        anchors.remove(node.getId());
      }
    }
    data.stream()
        .filter(each ->
            each.slot.equals(slot.place())
                || (each.slot.serviceId().equals(slot.serviceId())
                    && keepsReplicasTogether(wanted)))
        .forEach(each -> anchors.add(each.nodeId));
    return anchors;
  }

  /// The services of its stack with which a service shares data or namespaces, directly or through
  /// others. It is its own companion if its replicas must share their data.
  static List<Demand> companions(Demand demand, ClusterState state) {
    if (demand.stack().isEmpty()) {
      return keepsReplicasTogether(demand) ? List.of(demand) : List.of();
    }
    var others =
        state.services().values().stream()
            .filter(service -> !service.getId().equals(demand.service().getId()))
            .map(Demand::current)
            .filter(other -> other.stack().equals(demand.stack()))
            .toList();
    var linked = new ArrayList<>(List.of(demand));
    for (var i = 0; i < linked.size(); i++) {
      for (var other : others) {
        if (!linked.contains(other) && areLinked(linked.get(i), other)) {
          linked.add(other);
        }
      }
    }
    return linked.subList(keepsReplicasTogether(demand) ? 0 : 1, linked.size());
  }

  static boolean spreads(Demand demand) {
    var placement = demand.task().getPlacement();
    return placement.getMaxReplicas() > 0
        || placement.getPreferencesCount() > 0
        || !demand.hostPorts().isEmpty()
        || demand.isClustered();
  }

  /// A replica that is spread needs a node on which no other has or had its volume or path.
  private boolean hasOtherReplica(Demand wanted, Slot slot, Node node) {
    var state = cluster.state();
    var mounts = wanted.task().getContainerSpec().getMountsList();
    if (!spreads(wanted) || mounts.stream().allMatch(MountSpec::getReadOnly)) {
      return false;
    }
    var members = wanted.members(state).stream().map(Service::getId).toList();
    return Stream.concat(
            data.stream().filter(it -> it.nodeId.equals(node.getId())).map(Data::slot),
            state.tasksOfNode(node.getId()).stream().filter(TaskStates::isLive).map(Slot::of))
        .anyMatch(
            other -> members.contains(other.serviceId()) && !other.place().equals(slot.place()));
  }

  private static boolean keepsReplicasTogether(Demand demand) {
    return demand.service().getSpec().getVolumeTogether()
        || (!spreads(demand)
            && demand.pinnedData().stream()
                .anyMatch(it -> it.kind() == Demand.Storage.Kind.BIND && !it.isPerSlot()));
  }

  private static boolean areLinked(Demand one, Demand other) {
    return one.namespaceOwners().contains(other.service().getSpec().getName())
        || other.namespaceOwners().contains(one.service().getSpec().getName())
        || !Collections.disjoint(one.pinnedData(), other.pinnedData());
  }
}
