package dev.skein.manager.plan.schedule;

import dev.skein.common.time.Times;
import dev.skein.manager.node.NodeNames;
import dev.skein.manager.plan.DirtyKeys;
import dev.skein.manager.plan.FairShare;
import dev.skein.manager.plan.Plan;
import dev.skein.manager.plan.Planner;
import dev.skein.manager.plan.TaskFactory;
import dev.skein.manager.service.state.Slot;
import dev.skein.manager.service.state.SlotHistory;
import dev.skein.manager.service.state.UpdateStates;
import dev.skein.manager.volume.state.VolumeBackupStates;
import dev.skein.manager.volume.state.VolumeClaimHolders;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.manager.volume.state.VolumeLocator;
import dev.skein.manager.volume.state.VolumeStandbys;
import dev.skein.model.node.NodeStates;
import dev.skein.model.service.Defaults;
import dev.skein.model.service.Mode;
import dev.skein.model.service.SharedNamespaces;
import dev.skein.model.task.TaskStates;
import dev.skein.model.volume.NodePaths;
import dev.skein.model.volume.StandbyText;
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
import java.util.Iterator;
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
/// A sick node gets a task only if no healthy node can take it.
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
    var round = new Round(state, now, groups.size());
    groups.forEach(round::place);
    round.placements.forEach(occupancy::expect);
    return round.plan.build();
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
    private final FairShare shares;
    private final SharedVolumeAffinity affinity;
    private final VolumeJobBlocks holds;
    private final TaskStatus assignedStatus;

    Round(ClusterState state, Instant now, int groups) {
      this.state = state;
      this.now = now;
      this.shares = new FairShare(PLACED_PER_ROUND, groups);
      this.affinity = new SharedVolumeAffinity(state);
      this.holds = new VolumeJobBlocks(state);
      this.assignedStatus =
          TaskFactory.status(TaskState.TASK_STATE_ASSIGNED, "scheduler assigned task to node", now)
              .build();
    }

    void place(NodeReservations.Group group) {
      var share = shares.next();
      var service = state.service(group.serviceId());
      if (service != null && hasSurplus(service, state)) {
        return;
      }
      var before = placements.size();
      var homes = occupancy.requirementsOf(group, state).homes(state, group.serviceId());
      if (service != null && placeJoiners(service, group, homes)) {
        shares.used(placements.size() - before);
        return;
      }
      if (!homes.isEmpty()) {
        // First, so that other replicas do not take their room.
        occupancy
            .tasks(group)
            .takeWhile(task -> task.getSlot() <= VolumeLocator.SLOT_MAX)
            .forEach(task -> placeAtHome(task, homes.get(task.getSlot())));
      }
      var returned = service == null ? Set.<String>of() : returnToVolumes(group, service, homes);
      var free =
          occupancy
              .tasks(group)
              .filter(task -> !homes.containsKey(task.getSlot()))
              .filter(task -> !returned.contains(task.getId()));
      var mayUse = List.<Task>of();
      if (!holds.isEmpty() && !occupancy.requirementsOf(group, state).volumes().isEmpty()) {
        mayUse = free.filter(task -> !isHeld(task, task.getNodeId())).toList();
        free = mayUse.stream();
      }
      var tasks = free.iterator();
      while (tasks.hasNext()) {
        var task = tasks.next();
        if (!task.getNodeId().isEmpty()) {
          placeOn(state.node(task.getNodeId()), task, FilterCounts.NO_NODE);
          continue;
        }
        placeAnywhere(group, task, tasks, share, mayUse);
        if (!Slot.of(task).isNowhere()) {
          break;
        }
      }
      shares.used(placements.size() - before);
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
          explain(task, place.waiting());
        } else if (home != null) {
          placeAtHome(joined, home);
        } else if (!isHeld(task, node.getId())) {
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
      var requirements = occupancy.requirementsOf(group, state);
      if (requirements.volumes().isEmpty() && !VolumeLocator.handsOn(state, service)) {
        return Set.of();
      }
      var data = requirements.data(state, service);
      var returned = new HashSet<String>();
      occupancy
          .tasks(group)
          .takeWhile(task -> task.getSlot() <= VolumeLocator.SLOT_MAX)
          .filter(task -> task.getSlot() > 0 && !homes.containsKey(task.getSlot()))
          .filter(task -> task.getNodeId().isEmpty() && task.getMovedFrom().isEmpty())
          .filter(task -> task.getRestartStreak() < RETURNS_MAX)
          .filter(task -> data.preferred(task).stream().anyMatch(node -> returnsTo(node, task)))
          .forEach(task -> returned.add(task.getId()));
      return returned;
    }

    private boolean returnsTo(Node node, Task task) {
      var group = ClusterOccupancy.group(task);
      var requirements = occupancy.requirementsOf(group, state);
      var shared = affinity.choice(group, occupancy);
      if (requirements.refusalOf(node) != null
          || (shared != null && shared.excludes(node))
          || holds.reason(task, "") != null
          || holds.reason(task, node.getId()) != null) {
        return false;
      }
      var stopping =
          state.tasksOfSlot(task.getServiceId(), task.getSlot()).stream()
              .filter(old -> old.getNodeId().equals(node.getId()) && !TaskStates.wantsToRun(old))
              .anyMatch(old -> SlotHistory.mayStillRun(old, state));
      var hasRoom = occupancy.refusalOf(node, group, requirements) == null;
      if (hasRoom && (!stopping || task.getDesiredState() != TaskState.TASK_STATE_RUNNING)) {
        assign(task, node);
      } else if (stopping) {
        explain(task, "waiting for the task before it to stop on node " + NodeNames.of(node));
      }
      return hasRoom || stopping;
    }

    /// Whether a job on its volumes holds the task. If so, explains that.
    private boolean isHeld(Task task, String nodeId) {
      var reason = holds.reason(task, nodeId);
      if (reason != null) {
        explain(task, reason);
      }
      return reason != null;
    }

    /// The text is stored, so it gives the standby's age at a fixed time.
    private @Nullable String failoverAdvice(Node owner, String volume) {
      var standby =
          NodeStates.isDown(owner) ? VolumeStandbys.best(state, owner.getId(), volume) : null;
      if (standby == null
          || !standby.hasRound()
          || VolumeJobs.isLost(state, standby.getTargetNodeId())) {
        return null;
      }
      return "; \"skein volume failover %s\" takes the standby on node %s, which was %s old when the node was lost"
          .formatted(
              volume,
              VolumeJobs.nodeName(state, standby.getTargetNodeId()),
              StandbyText.time(
                  StandbyText.age(standby, Times.instant(owner.getStatus().getSince()))));
    }

    private void placeAtHome(Task task, VolumeLocator.@Nullable Home home) {
      if (home == null || isHeld(task, home.node().getId())) {
        return;
      }
      var volume = home.volume(state, task.getSlot());
      var waiting =
          "waiting for node %s, which has its %s"
              .formatted(NodeNames.of(home.node()), NodePaths.describe(volume));
      var heir = VolumeClaimHolders.heir(state, home.node());
      var violated = heir == null ? "" : occupancy.requirementsOf(task, state).violated(heir);
      var failover = heir == null ? failoverAdvice(home.node(), volume) : null;
      if (failover != null) {
        explain(task, waiting + failover);
      } else if (heir != null && !violated.isEmpty()) {
        explain(
            task,
            waiting
                + " (its machine joined again as node %s, which does not satisfy %s)"
                    .formatted(heir.getId(), violated));
      } else if (heir == null
          && NodeStates.isDown(home.node())
          && VolumeBackupStates.isBackedUp(state, task)) {
        explain(
            task,
            waiting
                + " (%s); if it is lost, \"skein volume restore --lost %s\" %s"
                    .formatted(
                        state.node(home.node().getId()) == null
                            ? "the node was removed"
                            : "1 node not ready",
                        NodeNames.of(home.node()),
                        NodePaths.isPath(volume)
                            ? "says what its backups have"
                            : "restores the latest backup"));
      } else if (state.node(home.node().getId()) == null) {
        explain(
            task,
            waiting
                + " (the node was removed: join its machine again with its volumes, or start"
                + " without the data with --volume-roaming)");
      } else if (home.isOccupied(task, state)) {
        explain(task, waiting + " (the task before it is still stopping)");
      } else if (NodeRequirements.isDrained(home.node())
          && !NodeStates.isDown(home.node())
          && !NodePaths.isPath(volume)
          && !VolumeJobs.shelters(state, home.node(), task)
          && !VolumeJobs.drainMoves(state, home.node(), List.of(volume))) {
        explain(
            task,
            waiting
                + " (1 node not available for new tasks); \"skein node update --move-volumes %s\" moves the volume"
                    .formatted(NodeNames.of(home.node())));
      } else {
        placeOn(home.node(), task, waiting);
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

    /// Places a task on the only node that it may have, once there is room.
    ///
    /// @param otherwise begins the explanation while it waits
    private void placeOn(@Nullable Node only, Task task, String otherwise) {
      var node = only == null ? null : asOpenTo(task, only);
      var requirements = occupancy.requirementsOf(task, state);
      var refusals = new FilterCounts(requirements.runtime());
      var refusal = node == null ? NodeFilter.NOT_READY : requirements.refusalOf(node);
      if (node != null && refusal == null) {
        refusal = occupancy.refusalOf(node, ClusterOccupancy.group(task), requirements);
      }
      if (node != null && refusal == null) {
        assign(task, node);
      } else if (refusal != null) {
        refusals.add(refusal);
        explain(task, requirements, refusals, otherwise);
      }
    }

    /// @param first the first waiting task
    /// @param others the other waiting tasks, in their order
    /// @param mayUse those of them all that a job on volumes may keep from some nodes
    private void placeAnywhere(
        NodeReservations.Group group,
        Task first,
        Iterator<Task> others,
        int share,
        List<Task> mayUse) {
      if (order == null || !order.isOf(state.nodes())) {
        order = new NodeRankingCache(state.nodes(), occupancy);
      }
      var unheld = affinity.choice(first, occupancy);
      var shared = holds.narrowed(unheld, mayUse);
      var leaving = leaving(first);
      var nodes =
          new SpreadTree(
              group, state, occupancy, order, shared, leaving, order.shunsSick(state), now);
      // The first task of sharers decides where the others go.
      var limit = shared == null || shared.isSettled() ? share : Math.min(share, 1);
      var next = first;
      for (var placed = 0; placed < limit; placed++) {
        var task = next;
        // When a node may run a global service, the reconciler creates another task there.
        var isPlaced = !Slot.of(task).isNowhere() && nodes.place(node -> assign(task, node));
        if (!isPlaced && nodes.hasShunned() && !nodes.refusals().has(NodeFilter.STARTING)) {
          // A task on a sick node may still work, and one without a node can't.
          nodes = new SpreadTree(group, state, occupancy, order, shared, leaving, false, now);
          isPlaced = nodes.place(node -> assign(task, node));
        }
        if (!isPlaced) {
          var outcome = FilterCounts.NO_NODE;
          if (shared != null) {
            waitingSharers.add(group);
            outcome = shared.otherwise();
          }
          if (Objects.equals(shared, unheld)) {
            explain(task, occupancy.requirementsOf(task, state), nodes.refusals(), outcome);
          } else {
            explain(task, outcome);
          }
          return;
        }
        if (!others.hasNext()) {
          return;
        }
        next = others.next();
        if (!next.getNodeId().isEmpty()) {
          // It waits for one node, and the next round begins with it.
          break;
        }
      }
      plan.goOn(Slot.of(next));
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
          var refusal = occupancy.refusalOf(node, ClusterOccupancy.group(task), requirements);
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

    private void assign(Task task, Node node) {
      var claimed = occupancy.of(node.getId()).claim(node, occupancy.requirementsOf(task, state));
      var assigned =
          task.toBuilder()
              .addAllGenericResources(claimed)
              .setNodeId(node.getId())
              .setStatus(assignedStatus)
              .build();
      occupancy.take(node.getId(), assigned);
      placements.add(assigned);
      plan.update(assigned);
    }

    private void explain(
        Task task, NodeRequirements requirements, FilterCounts refusals, String outcome) {
      explain(
          task,
          refusals.text(waitsForTheOldOne(task, requirements) ? besideTheOldOne(task) : outcome));
    }

    private void explain(Task task, String reason) {
      if (!task.getStatus().getErr().equals(reason)) {
        plan.observe(task, TaskFactory.pending(now).setErr(reason).build());
      }
    }
  }
}
