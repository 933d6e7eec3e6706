package dev.skein.manager.plan.schedule;

import dev.skein.manager.node.NodeNames;
import dev.skein.manager.plan.DirtyKeys;
import dev.skein.manager.plan.FairShare;
import dev.skein.manager.plan.Plan;
import dev.skein.manager.plan.Planner;
import dev.skein.manager.plan.TaskFactory;
import dev.skein.manager.service.state.HeldCapacity;
import dev.skein.manager.service.state.Slot;
import dev.skein.manager.service.state.SlotFailures;
import dev.skein.manager.service.state.SlotHistory;
import dev.skein.manager.service.state.UpdateStates;
import dev.skein.manager.singleton.state.LeaseHolders;
import dev.skein.manager.singleton.state.ShareWriters;
import dev.skein.manager.vm.state.KeptDisks;
import dev.skein.manager.volume.state.UnclaimedVolumes;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.manager.volume.state.VolumeLocator;
import dev.skein.model.node.NodeStates;
import dev.skein.model.service.Defaults;
import dev.skein.model.service.Mode;
import dev.skein.model.service.SharedNamespaces;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeAvailability;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.TaskStatus;
import dev.skein.state.ClusterState;
import dev.skein.state.SpecRevisions;
import java.time.Instant;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/// Finds a node for every waiting task. Tasks of one revision of a service are placed together: a
/// [SpreadTree] examines each node at most once for all of them, and most nodes not at all. When no
/// node is left, the first task that still waits gets a status with the number of nodes that each
/// filter refused. It holds for the others too (see [WaitReasons]), which cost nothing.
///
/// The most constrained tasks go first: those with one possible node, and then the others by their
/// [PlacementOrder]. A [NodeChooser] knows which nodes a task should avoid.
///
/// A round places a bounded number of tasks, shared among the revisions, and leaves the rest to the
/// next.
public final class SchedulePlanner implements Planner {
  /// Tasks placed per round: as many as are created, so that one change creates and places a task.
  private static final int PLACED_PER_ROUND = 5_000;

  /// A replica without known data that has failed so often in a row may try another node.
  private static final int RETURNS_MAX = 3;

  private final ClusterOccupancy occupancy = new ClusterOccupancy();
  // The groups that wait because of a shared volume. A change of another service may release them.
  private final Set<NodeReservations.Group> waitingSharers = new HashSet<>();
  // The groups that join namespaces. Any change of an owner's task may release them.
  private final Set<NodeReservations.Group> waitingJoiners = new HashSet<>();
  // The groups that wait for a lost writer. The end of a lease may release them.
  private final Set<NodeReservations.Group> waitingWriters = new HashSet<>();
  private @Nullable NodeRankingCache order;

  @Override
  public Plan plan(ClusterState state, DirtyKeys dirty, Instant now) {
    occupancy.moveTo(state, dirty);
    if (dirty.everything()) {
      order = null;
    }
    var groups = groups(dirty);
    waitingSharers.retainAll(occupancy.waiting());
    if (dirty.stacks() || !dirty.services().isEmpty()) {
      groups.addAll(waitingSharers);
    }
    waitingJoiners.retainAll(occupancy.waiting());
    groups.addAll(waitingJoiners);
    waitingWriters.retainAll(occupancy.waiting());
    if (dirty.cluster()) {
      groups.addAll(waitingWriters);
    }
    var round = new Round(state, now);
    round.place(groups);
    round.placements.forEach(occupancy::expect);
    return round.plan.build();
  }

  /// The use of the nodes, including the placements of the last plan.
  ClusterOccupancy occupancy() {
    return occupancy;
  }

  /// The waiting groups of changed services and slots; all groups when a node may have become
  /// suitable.
  private SortedSet<NodeReservations.Group> groups(DirtyKeys dirty) {
    if (dirty.volumeJobs() || !dirty.nodes().isEmpty() || occupancy.roomMade()) {
      return new TreeSet<>(occupancy.waiting());
    }
    var services = new HashSet<>(dirty.services());
    dirty.slots().forEach(slot -> services.add(slot.serviceId()));
    var groups = new TreeSet<NodeReservations.Group>();
    services.forEach(id -> groups.addAll(occupancy.waitingOf(id)));
    return groups;
  }

  /// Whether the service has surplus tasks. Giving them up may take several rounds, and none of
  /// them may start meanwhile.
  public static boolean hasSurplus(Service service, ClusterState state) {
    if (service.getPendingDelete()) {
      return true;
    }
    var wanted = Defaults.replicas(service.getSpec());
    if (Mode.of(service.getSpec()) != Mode.REPLICATED
        || state.taskCountOfService(service.getId()) <= wanted) {
      return false;
    }
    var filled = new BitSet();
    for (var task : state.tasksOfService(service.getId())) {
      if (TaskStates.wantsToRun(task)) {
        filled.set(task.getSlot());
      }
    }
    return filled.cardinality() > wanted;
  }

  private final class Round {
    private final ClusterState state;
    private final Instant now;
    private final Plan.Builder plan = Plan.builder();
    private final List<Task> placements = new ArrayList<>();
    private final SharedVolumeAffinity affinity;
    private final VolumeJobBlocks holds;
    private final StoppingWriters writers;
    private final ShareWriters shareWriters;
    private final RemovedPredecessors removed;
    private final UpcomingServices upcoming;
    private final TaskStatus assignedStatus;

    Round(ClusterState state, Instant now) {
      this.state = state;
      this.now = now;
      this.upcoming = new UpcomingServices(state, occupancy);
      this.affinity = new SharedVolumeAffinity(state);
      this.holds = new VolumeJobBlocks(state);
      this.writers = new StoppingWriters(state, occupancy);
      this.removed = new RemovedPredecessors(state, occupancy);
      this.shareWriters = new ShareWriters(state);
      this.assignedStatus =
          TaskFactory.status(TaskState.TASK_STATE_ASSIGNED, "scheduler assigned task to node", now)
              .build();
    }

    void place(SortedSet<NodeReservations.Group> groups) {
      var free = new HashMap<NodeReservations.Group, List<Task>>();
      for (var group : groups) {
        var rest = placeTied(group);
        if (!rest.isEmpty()) {
          free.put(group, rest);
        }
      }
      var shares = new FairShare(PLACED_PER_ROUND - placements.size(), free.size());
      for (var group : PlacementOrder.of(free.keySet(), state, occupancy)) {
        var before = placements.size();
        placeAnywhere(group, free.getOrDefault(group, List.of()), shares.next());
        shares.used(placements.size() - before);
      }
    }

    /// Places the tasks that have no choice of nodes, and returns the others.
    private List<Task> placeTied(NodeReservations.Group group) {
      var service = state.service(group.serviceId());
      if (service != null && hasSurplus(service, state)) {
        return List.of();
      }
      var requirements = occupancy.requirementsOf(group, state);
      var homes = requirements.homes(state, group.serviceId());
      if (service != null && placeJoiners(service, group, homes)) {
        return List.of();
      }
      if (!homes.isEmpty()) {
        occupancy
            .tasks(group)
            .takeWhile(task -> task.getSlot() <= VolumeLocator.SLOT_MAX)
            .forEach(task -> placeAtHome(task, homes.get(task.getSlot())));
      }
      var returned = service == null ? Set.<String>of() : returnToVolumes(group, service, homes);
      var free = new ArrayList<Task>();
      for (var task : occupancy.tasks(group).toList()) {
        if ((!homes.isEmpty() && homes.containsKey(task.getSlot()))
            || returned.contains(task.getId())
            || (jobsMayBlock(requirements) && isHeld(task, task.getNodeId()))
            || (!requirements.written().isEmpty() && awaitsWriter(task, task.getNodeId()))
            || (service != null && awaitsRemoved(service, task))) {
          continue;
        }
        if (task.getNodeId().isEmpty()) {
          free.add(task);
        } else {
          placeOn(state.node(task.getNodeId()), task, FilterCounts.NO_NODE);
        }
      }
      return free;
    }

    private boolean jobsMayBlock(NodeRequirements requirements) {
      return !holds.isEmpty() && !requirements.volumes().isEmpty();
    }

    /// Places tasks beside the owners of their namespaces; false if the group joins none.
    private boolean placeJoiners(
        Service service, NodeReservations.Group group, Map<Integer, VolumeLocator.Home> homes) {
      var names =
          SpecRevisions.template(service, group.specVersion())
              .getContainerSpec()
              .getNamespaceOwners();
      if (SharedNamespaces.owners(names).isEmpty()) {
        return false;
      }
      waitingJoiners.add(group);
      for (var task : occupancy.tasks(group).toList()) {
        var home = homes.get(task.getSlot());
        var only = home == null ? task.getNodeId() : home.node().getId();
        var place = NamespaceAffinity.place(state, service, task, names, only, placements);
        var node = place.node();
        var joined = task.toBuilder().setNamespaceOwners(place.owners()).build();
        if (node == null) {
          await(task, place.waiting());
        } else if (home != null) {
          placeAtHome(joined, home);
        } else if (!isHeld(task, node.getId()) && !awaitsWriter(task, node.getId())) {
          placeOn(node, joined, place.waiting());
        }
      }
      return true;
    }

    /// Places tasks on the nodes that have their volumes without known data, if those take them.
    ///
    /// @return the ids of the tasks that are placed, or that wait for their predecessors' room
    private Set<String> returnToVolumes(
        NodeReservations.Group group, Service service, Map<Integer, VolumeLocator.Home> homes) {
      var data = occupancy.requirementsOf(group, state).data(state, service);
      if (!data.hasPreferences()) {
        return Set.of();
      }
      var returned = new HashSet<String>();
      occupancy
          .tasks(group)
          .takeWhile(task -> task.getSlot() <= VolumeLocator.SLOT_MAX)
          .filter(task -> task.getSlot() > 0 && !homes.containsKey(task.getSlot()))
          .filter(task -> task.getNodeId().isEmpty() && task.getMovedFrom().isEmpty())
          .filter(task -> task.getRestartStreak() < RETURNS_MAX)
          .filter(task ->
              data.preferred(task).stream().anyMatch(node -> returnsTo(node, task))
                  || awaitsFirstWrite(task, data))
          .forEach(task -> returned.add(task.getId()));
      return returned;
    }

    /// Keeps a task unplaced while its predecessor may still write to an anonymous volume. The task
    /// could not start yet anyway.
    private boolean awaitsFirstWrite(Task task, UnclaimedVolumes data) {
      var isStarting = task.getDesiredState() == TaskState.TASK_STATE_RUNNING;
      var node = isStarting ? null : data.findStoppingWriter(task);
      if (node != null) {
        await(task, "waiting for the task before it to stop on node " + NodeNames.of(node));
      }
      return node != null;
    }

    private boolean returnsTo(Node node, Task task) {
      var group = ClusterOccupancy.group(task);
      var requirements = occupancy.requirementsOf(group, state);
      var shared = affinity.choice(group, occupancy);
      if (requirements.refusalOf(node) != null
          || SlotFailures.avoided(task, now).contains(node.getId())
          || (shared != null && shared.excludes(node))
          || holds.reason(task, "") != null
          || holds.reason(task, node.getId()) != null) {
        return false;
      }
      if (awaitsWriter(task, node.getId())) {
        return true;
      }
      var isBlocked = writers.hasPredecessor(task, node.getId());
      var stopping =
          state.tasksOfSlot(task.getServiceId(), task.getSlot()).stream()
              .filter(old -> old.getNodeId().equals(node.getId()) && !TaskStates.wantsToRun(old))
              .anyMatch(old -> SlotHistory.mayStillRun(old, state));
      var hasRoom = occupancy.refusalOf(node, task, requirements) == null;
      if (hasRoom && !isBlocked) {
        assign(task, node);
      } else if (stopping || isBlocked) {
        explain(task, "waiting for the task before it to stop on node " + NodeNames.of(node));
      }
      return hasRoom || stopping || isBlocked;
    }

    /// Whether a job on its volumes holds the task. If so, explains that.
    private boolean isHeld(Task task, String nodeId) {
      var reason = holds.reason(task, nodeId);
      if (reason != null) {
        await(task, reason);
      }
      return reason != null;
    }

    /// Whether a stopping task may still write to the task's data. If so, explains that.
    private boolean awaitsWriter(Task task, String nodeId) {
      var reason = writers.reason(task, nodeId);
      if (reason != null) {
        await(task, reason);
      }
      return reason != null;
    }

    private boolean awaitsRemoved(Service service, Task task) {
      var reason = removed.reason(service, task);
      if (reason != null) {
        await(task, reason);
      }
      return reason != null;
    }

    private void placeAtHome(Task task, VolumeLocator.@Nullable Home home) {
      if (home == null || isHeld(task, home.node().getId())) {
        return;
      }
      if (!task.getMovedFrom().isEmpty()
          && !task.getNodeId().isEmpty()
          && !task.getNodeId().equals(home.node().getId())) {
        // The replica's data was reported only after its move had begun, so the move ends.
        plan.desire(task, TaskState.TASK_STATE_SHUTDOWN);
        return;
      }
      var wait = new HomeWait(state, task, home);
      var isOpen = NodeStates.isActive(asOpenTo(task, home.node()));
      var obstacle = wait.obstacle(requirementsOn(home.node(), task), isOpen);
      if (obstacle != null) {
        explain(task, wait.text() + obstacle);
      } else if (writers.hasPredecessor(task, home.node().getId())) {
        explain(task, wait.text() + " (the task before it is still stopping)");
      } else if (!awaitsWriter(task, home.node().getId())) {
        placeOn(home.node(), task, wait.text());
      }
    }

    /// A node that takes no new tasks still takes back what a job on its volumes has stopped.
    /// Otherwise a backup or a failed move would leave the replica down.
    private Node asOpenTo(Task task, Node node) {
      var isClosed =
          node.getSpec().getAvailability() == NodeAvailability.NODE_AVAILABILITY_PAUSE
              || VolumeJobs.keepsReplica(state, node, task, now);
      return isClosed
              && (VolumeJobs.hasCreated(state, task, node.getId())
                  || VolumeJobs.shelters(state, node, task))
          ? NodeStates.asActive(node)
          : node;
    }

    /// For the same reason, such a task returns to a node that its constraints have come to
    /// exclude.
    private NodeRequirements requirementsOn(@Nullable Node node, Task task) {
      var requirements = occupancy.requirementsOf(task, state);
      return node != null
              && task.getSlot() > 0
              && !requirements.constraintsHold(node)
              && VolumeJobs.hasCreated(state, task, node.getId())
          ? requirements.withoutConstraints()
          : requirements;
    }

    /// Places a task on the only node that it may have, once there is room.
    ///
    /// @param otherwise begins the explanation while it waits
    private void placeOn(@Nullable Node only, Task task, String otherwise) {
      var node = only == null ? null : asOpenTo(task, only);
      var requirements = requirementsOn(only, task);
      var refusals = new FilterCounts(requirements.runtime());
      var refusal = node == null ? NodeFilter.NOT_READY : requirements.refusalOf(node);
      if (node != null && refusal == null) {
        refusal = occupancy.refusalOf(node, task, requirements);
      }
      if (node != null && refusal == null) {
        assign(task, node);
      } else if (refusal != null) {
        refusals.add(refusal);
        explain(task, requirements, refusals, otherwise);
      }
    }

    /// @param tasks the group's tasks that have a choice of nodes, by slot
    private void placeAnywhere(NodeReservations.Group group, List<Task> tasks, int share) {
      var requirements = occupancy.requirementsOf(group, state);
      var unheld = affinity.choice(tasks.getFirst(), occupancy);
      var unblocked = holds.narrowed(unheld, jobsMayBlock(requirements) ? tasks : List.of());
      var shared = writers.narrowed(unblocked, tasks);
      var nodes = chooser(group, tasks.getFirst(), shared);
      // The first task of sharers decides where the others go.
      var left = shared == null || shared.isSettled() ? share : Math.min(share, 1);
      var isExplained = false;
      var isFull = false;
      for (var task : tasks) {
        var isHolder = HeldCapacity.isHeldFor(task);
        // When a node may run a global service, the reconciler creates another task there.
        var isNowhere = task.getSlot() == 0;
        if (isFull && !isHolder) {
          continue;
        } else if (left == 0) {
          plan.goOn(Slot.of(task));
          return;
        } else if (!isNowhere && nodes.place(task, node -> assign(task, node))) {
          left--;
          continue;
        }
        if (shared != null) {
          waitingSharers.add(group);
        }
        var outcome = shared == null ? FilterCounts.NO_NODE : shared.otherwise();
        if (isExplained && !isNowhere) {
          explain(task, task.getStatus().getErr());
        } else if (Objects.equals(shared, unheld)) {
          explain(task, requirements, nodes.refusals(), outcome);
        } else {
          explain(task, outcome);
        }
        isExplained = true;
        isFull |= !isHolder && !isNowhere;
      }
    }

    private NodeChooser chooser(
        NodeReservations.Group group, Task first, SharedVolumeAffinity.@Nullable Choice shared) {
      var ranking =
          order != null && order.isOf(state.nodes())
              ? order
              : new NodeRankingCache(state.nodes(), occupancy);
      order = ranking;
      var leaving = leaving(first);
      var requirements = occupancy.requirementsOf(group, state);
      return new NodeChooser(
          group,
          state,
          occupancy,
          ranking.shunsSick(state),
          shared != null,
          upcoming.displacedBy(state.service(group.serviceId()), requirements),
          avoided ->
              new SpreadTree(group, state, occupancy, ranking, shared, leaving, avoided, now),
          now);
    }

    /// Counts the service's tasks that are being replaced start-first, by node. Costs nothing
    /// unless the task is such a replacement.
    private Map<String, Integer> leaving(Task task) {
      if (SlotHistory.of(state, Slot.of(task)).filling().size() < 2) {
        return Map.of();
      }
      var slots = new HashMap<Slot, List<Task>>();
      for (var each : state.tasksOfService(task.getServiceId())) {
        if (TaskStates.isLive(each)) {
          slots.computeIfAbsent(Slot.of(each), _ -> new ArrayList<>(2)).add(each);
        }
      }
      var leaving = new HashMap<String, Integer>();
      slots.values().stream()
          .filter(filling -> filling.size() > 1)
          .map(filling -> SlotHistory.of(filling).tasks().getFirst())
          .forEach(old -> leaving.merge(old.getNodeId(), 1, Integer::sum));
      return leaving;
    }

    /// Whether a start-first replacement that found no node would fit in the old task's place.
    private boolean waitsForTheOldOne(Task task, NodeRequirements requirements) {
      for (var old : SlotHistory.of(state, Slot.of(task)).filling()) {
        var node = state.node(old.getNodeId());
        if (old.getSpecVersion() != task.getSpecVersion()
            && TaskStates.isRunning(old)
            && node != null
            && requirements.refusalOf(node) == null) {
          occupancy.giveBack(node.getId(), old);
          var refusal = occupancy.refusalOf(node, task, requirements);
          occupancy.take(node.getId(), old);
          return refusal == null;
        }
      }
      return false;
    }

    private String besideTheOldOne(Task task) {
      var service = state.service(task.getServiceId());
      if (service == null) {
        return FilterCounts.NO_NODE;
      }
      var spec = service.getSpec();
      return "no node has room for a second task of %s beside the old one; use --%s-order stop-first%s"
          .formatted(
              spec.getName(),
              UpdateStates.isRollingBack(service) ? "rollback" : "update",
              spec.hasMaxUnavailable() && spec.getMaxUnavailable() == 0
                  ? " --max-unavailable 1"
                  : "");
    }

    /// Returns the task with the lease that it is to have, or null if it waits for a lost writer.
    /// This comes last: a lost task keeps its lease, and may continue, until a node can take over.
    private @Nullable Task admitWriter(Task task, Node node) {
      var service = state.service(task.getServiceId());
      if (service == null || occupancy.requirementsOf(task, state).written().isEmpty()) {
        return task;
      }
      var blocker = shareWriters.findBlocker(task);
      var wait = blocker == null ? null : shareWriters.describe(blocker, service);
      var lost = blocker == null ? null : state.task(blocker.writer().getTaskId());
      if (lost != null && lost.getSingleton() && lost.getStandbyFor().equals(task.getId())) {
        plan.update(lost.toBuilder().clearStandbyFor().build());
      }
      var admitted = task;
      if (wait == null && shareWriters.takeLease(service, task, node)) {
        admitted = task.toBuilder().setSingleton(true).build();
        // A node waits only briefly for the lease of a task that it is told to start.
        var startsAtOnce = task.getDesiredState() == TaskState.TASK_STATE_RUNNING;
        wait = startsAtOnce ? LeaseHolders.waitForLease(state, service, admitted) : null;
      }
      if (wait == null) {
        return admitted;
      }
      waitingWriters.add(ClusterOccupancy.group(task));
      await(task, wait);
      return null;
    }

    private void assign(Task unfenced, Node node) {
      var task = admitWriter(unfenced, node);
      if (task == null) {
        return;
      }
      var claimed = occupancy.claim(node, task, occupancy.requirementsOf(task, state));
      var assigned =
          task.toBuilder()
              .addAllGenericResources(claimed)
              .setNodeId(node.getId())
              .setStatus(assignedStatus)
              .setKeepsDisk(KeptDisks.getsDefaultDisk(state, task))
              .clearHeldNodeId()
              .clearWasPending()
              .build();
      occupancy.release(task, node.getId());
      occupancy.take(node.getId(), assigned);
      placements.add(assigned);
      plan.update(assigned);
    }

    private void explain(
        Task task, NodeRequirements requirements, FilterCounts refusals, String outcome) {
      if (waitsForTheOldOne(task, requirements)) {
        explain(task, refusals.text(besideTheOldOne(task)));
        return;
      }
      var lacksOwnNode =
          refusals.has(NodeFilter.OTHER_REPLICA) || refusals.has(NodeFilter.MAX_REPLICAS);
      var advice = lacksOwnNode ? occupancy.separateVolumes().advise(task, occupancy) : "";
      if (refusals.has(NodeFilter.SHARE)) {
        advice +=
            "; mount the share there, or run \"skein service update --volume-roaming %s\" to use whatever a node has instead"
                .formatted(requirements.shares().service());
      }
      explain(task, refusals.text(outcome) + advice);
    }

    /// Records why no node takes a task, and ends its hold if that is of no use any more.
    private void explain(Task task, String reason) {
      if (HeldCapacity.isHeldFor(task) && !mayGetHeldNode(task)) {
        var status = TaskFactory.pending(now).setErr(reason);
        plan.update(task.toBuilder().clearHeldNodeId().setStatus(status).build());
      } else {
        await(task, reason);
      }
    }

    /// Whether the node only has to reconnect, or to finish stopping or starting other tasks.
    private boolean mayGetHeldNode(Task task) {
      var node = state.node(task.getHeldNodeId());
      return node != null
          && !NodeStates.isDown(node)
          && (!NodeStates.isReady(node)
              || occupancy.of(node.getId()).isStarting(ClusterOccupancy.group(task))
              || state.tasksOfNode(node.getId()).stream().anyMatch(ClusterOccupancy::isStopping));
    }

    /// Records what a task waits for.
    private void await(Task task, String reason) {
      if (!task.getStatus().getErr().equals(reason)) {
        plan.observe(task, TaskFactory.pending(now).setErr(reason).build());
      }
    }
  }
}
