package dev.skein.manager.plan.schedule;

import dev.skein.common.time.Times;
import dev.skein.manager.plan.DirtyKeys;
import dev.skein.manager.service.state.HeldCapacity;
import dev.skein.manager.service.state.Slot;
import dev.skein.manager.service.state.TaskChangeRules;
import dev.skein.manager.vm.state.Migrations;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.GenericResource;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.SpecRevision;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.state.ClusterState;
import dev.skein.state.SpecRevisions;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// The resources used on all nodes, and the tasks that wait for a node. Derived from a state, and
/// updated to the next by the tasks that differ. Owned by the planning thread.
final class ClusterOccupancy {
  private static final Comparator<Task> BY_SLOT =
      (a, b) ->
          a.getSlot() != b.getSlot()
              ? Integer.compare(a.getSlot(), b.getSlot())
              : a.getId().compareTo(b.getId());

  private ClusterState state = ClusterState.empty();
  private final Map<String, NodeReservations> nodes = new HashMap<>();
  // The tasks that are to run, by service and node.
  private final Map<String, Map<String, Integer>> copies = new HashMap<>();
  private final SortedMap<NodeReservations.Group, SortedSet<Task>> waiting = new TreeMap<>();
  private final Map<NodeReservations.Group, NodeRequirements> requirements = new HashMap<>();
  // The tasks that are accounted as they were placed, not as they are in the state, by id.
  private final Map<String, Task> planned = new HashMap<>();
  // The migrating VMs, as they are accounted on their target nodes.
  private List<Task> arriving = List.of();
  // The unassigned tasks for which capacity is held, by the ids of the node and of the task.
  private final Map<String, SortedMap<String, Task>> holders = new HashMap<>();
  // The tasks that were asked to stop and have not, by id.
  private final SortedMap<String, Task> stopping = new TreeMap<>();
  private SeparateVolumes separate = new SeparateVolumes(state);
  private boolean roomMade;
  // Whether a task has been placed on another node than the one that held capacity for it.
  private boolean holdAbandoned;

  /// Updates the occupancy to another state.
  ///
  /// @param dirty contains every task that differs between the last state and this one
  void moveTo(ClusterState next, DirtyKeys dirty) {
    roomMade = dirty.everything() || holdAbandoned;
    holdAbandoned = false;
    if (dirty.everything()) {
      state = ClusterState.empty();
      nodes.clear();
      copies.clear();
      planned.clear();
      waiting.clear();
      holders.clear();
      stopping.clear();
      requirements.clear();
      arriving = List.of();
    }
    arriving.forEach(task -> account(task, state, -1));
    arriving = Migrations.arriving(next);
    arriving.forEach(task -> account(task, next, 1));
    for (var id : dirty.tasks()) {
      var placed = planned.remove(id);
      move(placed != null ? placed : state.task(id), next.task(id), next);
    }
    planned.forEach((id, placed) -> move(placed, next.task(id), next));
    planned.clear();
    for (var id : dirty.services()) {
      var service = next.service(id);
      if (service == null) {
        // Its volume claims can now be evicted.
        roomMade = true;
        requirements.keySet().removeIf(group -> group.serviceId().equals(id));
        continue;
      }
      forgetDroppedRevisions(service);
      service.getRevisionsList().forEach(revision -> refresh(id, revision.getVersion(), next));
      var before = state.service(id);
      if (service.getSharesCount() > 0 || (before != null && before.getSharesCount() > 0)) {
        refresh(id, service.getSpecVersion(), next);
      }
    }
    state = next;
    separate = new SeparateVolumes(next);
  }

  private void refresh(String serviceId, long version, ClusterState at) {
    requirements.computeIfPresent(
        new NodeReservations.Group(serviceId, version), (group, _) -> parse(group, at));
  }

  private void forgetDroppedRevisions(Service changed) {
    var before = state.service(changed.getId());
    if (before == null) {
      return;
    }
    for (var revision : before.getRevisionsList()) {
      var version = revision.getVersion();
      if (changed.getRevisionsList().stream().noneMatch(kept -> kept.getVersion() == version)) {
        requirements.remove(new NodeReservations.Group(changed.getId(), version));
      }
    }
  }

  private void move(@Nullable Task old, @Nullable Task task, ClusterState next) {
    if (old != null
        && task != null
        && isStarting(old)
        && isStarting(task)
        && hasSamePlace(old, task)) {
      return;
    }
    if (old != null) {
      roomMade |=
          gaveBack(old, task)
              || (isStarting(old)
                  && of(old.getNodeId()).isStarting(group(old))
                  && (task == null || !isStarting(task)));
      account(old, state, -1);
    }
    if (task != null) {
      account(task, next, 1);
    }
  }

  private static boolean hasSamePlace(Task a, Task b) {
    return a.getNodeId().equals(b.getNodeId())
        && a.getSpecVersion() == b.getSpecVersion()
        && a.getGenericResourcesList().equals(b.getGenericResourcesList());
  }

  /// Keeps the room that a placed task has [taken][#take] until the next state shows whether the
  /// placement was committed.
  void expect(Task placed) {
    planned.put(placed.getId(), placed);
    account(group(placed), placed, -1);
  }

  /// Loads one node's tasks only, to examine a few nodes of a state.
  void load(ClusterState at, String nodeId) {
    separate = separate.isFor(at) ? separate : new SeparateVolumes(at);
    state = at;
    for (var task : at.tasksOfNode(nodeId)) {
      account(task, at, 1);
    }
    Migrations.arrivingOn(at, nodeId).forEach(task -> account(task, at, 1));
  }

  /// Adds the holds of the tasks without a node to the nodes that were [loaded][#load].
  void loadHolds(ClusterState at) {
    if (at.taskCountWithoutNode() > 0) {
      at.tasks().values().stream().filter(HeldCapacity::isHeldFor).forEach(task -> hold(task, 1));
    }
  }

  /// Adds a task of the state or, with -1, takes it away.
  void account(Task task, int sign) {
    account(task, state, sign);
  }

  /// Whether the task was placed since the last change of state.
  boolean isPlanned(Task task) {
    return planned.containsKey(task.getId());
  }

  /// Ends the hold of a task that is placed on a node.
  void release(Task task, String placedOn) {
    if (HeldCapacity.isHeldFor(task)) {
      hold(task, -1);
      holdAbandoned |= !task.getHeldNodeId().equals(placedOn);
    }
  }

  private void hold(Task task, int sign) {
    var ofNode = holders.computeIfAbsent(task.getHeldNodeId(), _ -> new TreeMap<>());
    if (sign > 0) {
      ofNode.put(task.getId(), task);
    } else {
      ofNode.remove(task.getId());
    }
    if (ofNode.isEmpty()) {
      holders.remove(task.getHeldNodeId());
    }
  }

  /// Whether the last change of state may have freed room on a node.
  boolean roomMade() {
    return roomMade;
  }

  /// The groups with tasks that wait for a node.
  Set<NodeReservations.Group> waiting() {
    return waiting.keySet();
  }

  /// The waiting groups of one service.
  Set<NodeReservations.Group> waitingOf(String serviceId) {
    return waiting
        .subMap(
            new NodeReservations.Group(serviceId, Long.MIN_VALUE),
            new NodeReservations.Group(serviceId, Long.MAX_VALUE))
        .keySet();
  }

  /// The tasks of a group that wait for a node, by slot.
  Stream<Task> tasks(NodeReservations.Group group) {
    return waiting.getOrDefault(group, Collections.emptySortedSet()).stream();
  }

  NodeReservations of(String nodeId) {
    return nodes.computeIfAbsent(nodeId, id -> new NodeReservations());
  }

  /// The numbers of a service's tasks that are to run, by the id of their node.
  Map<String, Integer> copiesOf(String serviceId) {
    return copies.getOrDefault(serviceId, Map.of());
  }

  int copiesOn(String nodeId, String serviceId) {
    return copiesOf(serviceId).getOrDefault(nodeId, 0);
  }

  int copiesOn(String nodeId, List<String> serviceIds) {
    var sum = 0;
    for (var i = 0; i < serviceIds.size(); i++) {
      sum += copiesOn(nodeId, serviceIds.get(i));
    }
    return sum;
  }

  /// Returns why the node has no room for one more task of the group, or null if it has room.
  @Nullable NodeFilter refusalOf(Node node, NodeReservations.Group group, NodeRequirements asked) {
    return refusalOf(node, group, asked, "");
  }

  /// Returns why the node has no room for this task, which may use the capacity held for it.
  @Nullable NodeFilter refusalOf(Node node, Task task, NodeRequirements asked) {
    var refusal = refusalOf(node, group(task), asked, task.getId());
    if (refusal == null
        && asked.claimBytes() > 0
        && !of(node.getId()).volumeClaims().hasRoom(state, node, task, asked)) {
      return NodeFilter.VOLUME_CLAIMS;
    }
    return refusal == null
            && !asked.written().isEmpty()
            && separate.isTaken(node, task, asked.written(), id -> isOrWillBeOn(node, id))
        ? NodeFilter.OTHER_REPLICA
        : refusal;
  }

  private boolean isOrWillBeOn(Node node, String serviceId) {
    return copiesOn(node.getId(), serviceId) > 0
        || holders.getOrDefault(node.getId(), Collections.emptySortedMap()).values().stream()
            .anyMatch(holder -> holder.getServiceId().equals(serviceId));
  }

  SeparateVolumes separateVolumes() {
    return separate;
  }

  Collection<Task> stopping() {
    return stopping.values();
  }

  private @Nullable NodeFilter refusalOf(
      Node node, NodeReservations.Group group, NodeRequirements asked, String taskId) {
    var use = of(node.getId());
    var refusal = use.refusalOf(node, group, asked, copiesOn(node.getId(), group.serviceId()));
    var ofNode = refusal == null ? holders.get(node.getId()) : null;
    if (ofNode == null || !(asked.needsRoom() || use.isFull(node, ofNode.size()))) {
      return refusal;
    }
    var others = ofNode.values().stream().filter(each -> !each.getId().equals(taskId)).toList();
    return fitsBeside(others, node, group.serviceId(), asked)
            && use.canClaim(node, asked, namesHeld(node, taskId))
        ? null
        : NodeFilter.HELD;
  }

  /// Returns the generic resources that a task gets on a node that has room for it.
  List<GenericResource> claim(Node node, Task task, NodeRequirements asked) {
    return of(node.getId()).claim(node, asked, namesHeld(node, task.getId()));
  }

  /// The generic resources that other tasks ask for by name, and for which the node holds capacity.
  private List<GenericResource> namesHeld(Node node, String taskId) {
    var ofNode = holders.get(node.getId());
    if (ofNode == null) {
      return List.of();
    }
    return ofNode.values().stream()
        .filter(each -> !each.getId().equals(taskId))
        .flatMap(
            each -> requirementsOf(each, state).reservations().getGenericResourcesList().stream())
        .filter(GenericResource::hasNamedResourceSpec)
        .toList();
  }

  /// Whether one more task fits once these successors have taken their predecessors' places.
  private boolean fitsBeside(
      List<Task> successors, Node node, String serviceId, NodeRequirements asked) {
    var siblings = successors.stream().filter(it -> it.getServiceId().equals(serviceId)).count();
    var max = asked.maxReplicasPerNode();
    if (max > 0 && copiesOn(node.getId(), serviceId) + siblings >= max) {
      return false;
    }
    var use = of(node.getId());
    var leaving =
        successors.stream()
            .flatMap(successor -> Slot.of(successor).tasks(state).stream())
            .filter(old -> old.getNodeId().equals(node.getId()) && isStopping(old))
            .distinct()
            .toList();
    leaving.forEach(
        old -> use.reserve(requirementsOf(old, state), old.getGenericResourcesList(), -1));
    var fits =
        use.hasRoomBeside(
            node, asked, successors.stream().map(each -> requirementsOf(each, state)).toList());
    leaving.forEach(
        old -> use.reserve(requirementsOf(old, state), old.getGenericResourcesList(), 1));
    return fits;
  }

  /// Reserves room for a task on a node, as if it were assigned; [#giveBack] undoes that.
  void take(String nodeId, Task task) {
    reserve(nodeId, task, 1);
  }

  void giveBack(String nodeId, Task task) {
    reserve(nodeId, task, -1);
  }

  private void reserve(String nodeId, Task task, int sign) {
    var use = of(nodeId);
    use.reserve(task, requirementsOf(task, state), sign);
    count(nodeId, task, sign);
    if (!runs(task)) {
      use.countStarting(group(task), sign);
    }
  }

  private void count(String nodeId, Task task, int sign) {
    of(nodeId).count(sign);
    var ofService = copies.computeIfAbsent(task.getServiceId(), _ -> new HashMap<>());
    NodeReservations.add(ofService, nodeId, sign);
    if (ofService.isEmpty()) {
      copies.remove(task.getServiceId());
    }
  }

  static boolean isWaiting(Task task) {
    return task.getStatus().getState() == TaskState.TASK_STATE_PENDING
        && TaskStates.wantsToRun(task);
  }

  private static boolean reserves(Task task) {
    var status = task.getStatus().getState();
    return !TaskStates.isBefore(status, TaskState.TASK_STATE_ASSIGNED)
        && !TaskStates.isTerminal(status);
  }

  /// A stopping task still holds its reservation, but no longer counts as a copy.
  private static boolean counts(Task task) {
    return reserves(task) && TaskStates.wantsToRun(task);
  }

  /// Whether the task is about to give back its reservation.
  static boolean isStopping(Task task) {
    return reserves(task) && !TaskStates.wantsToRun(task);
  }

  private static boolean isStarting(Task task) {
    return counts(task) && !runs(task);
  }

  /// Whether the node has nothing to do for the task's start: the task runs, or is prepared and
  /// waits for its restart delay or for its predecessor to stop.
  private static boolean runs(Task task) {
    var state = task.getStatus().getState();
    return state == TaskState.TASK_STATE_RUNNING
        || (state == TaskState.TASK_STATE_READY && task.getDesiredState() == state);
  }

  private static boolean gaveBack(Task before, @Nullable Task after) {
    var reservation = reserves(before) && (after == null || !reserves(after));
    var copy = counts(before) && (after == null || !counts(after));
    var hold = HeldCapacity.isHeldFor(before) && (after == null || !HeldCapacity.isHeldFor(after));
    return reservation || copy || hold;
  }

  private void account(Task task, ClusterState at, int sign) {
    if (isWaiting(task)) {
      account(group(task), task, sign);
    }
    if (HeldCapacity.isHeldFor(task)) {
      hold(task, sign);
    }
    if (task.getNodeId().isEmpty()) {
      return;
    }
    var use = of(task.getNodeId());
    if (reserves(task)) {
      use.reserve(task, requirementsOf(task, at), sign);
    }
    if (isStopping(task)) {
      stopping.compute(task.getId(), (_, _) -> sign > 0 ? task : null);
    }
    if (counts(task)) {
      count(task.getNodeId(), task, sign);
    }
    if (isStarting(task)) {
      use.countStarting(group(task), sign);
    }
    if (TaskStates.hasFailed(task)) {
      if (sign > 0) {
        use.addFailure(group(task), task.getId(), Times.instant(task.getUpdatedAt()));
      } else {
        use.removeFailure(group(task), task.getId());
      }
    }
  }

  private void account(NodeReservations.Group group, Task task, int sign) {
    if (sign > 0) {
      waiting.computeIfAbsent(group, each -> new TreeSet<>(BY_SLOT)).add(task);
      return;
    }
    var ofGroup = waiting.get(group);
    if (ofGroup != null && ofGroup.remove(task) && ofGroup.isEmpty()) {
      waiting.remove(group);
    }
  }

  static NodeReservations.Group group(Task task) {
    return new NodeReservations.Group(task.getServiceId(), task.getSpecVersion());
  }

  /// Returns a task's requirements, cached from first use so that the task gives back what it took.
  /// Only the placement may change, and that reserves nothing.
  NodeRequirements requirementsOf(Task task, ClusterState at) {
    return requirementsOf(group(task), at);
  }

  NodeRequirements requirementsOf(NodeReservations.Group group, ClusterState at) {
    return requirements.computeIfAbsent(group, _ -> parse(group, at));
  }

  /// Parses the revision that applies to a group: the current one if it only changes the placement.
  /// Otherwise waiting tasks would wait for outdated constraints.
  private static NodeRequirements parse(NodeReservations.Group group, ClusterState at) {
    var service = at.service(group.serviceId());
    if (service == null) {
      return NodeRequirements.of(SpecRevision.getDefaultInstance());
    }
    var current = SpecRevisions.current(service);
    var own = SpecRevisions.find(service, group.specVersion());
    return NodeRequirements.of(
        service, own == null || TaskChangeRules.isSame(own, current) ? current : own);
  }
}
