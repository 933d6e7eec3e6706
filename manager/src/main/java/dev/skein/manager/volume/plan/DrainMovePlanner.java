package dev.skein.manager.volume.plan;

import dev.skein.common.time.Times;
import dev.skein.manager.plan.DirtyKey;
import dev.skein.manager.plan.DirtyKeys;
import dev.skein.manager.plan.Plan;
import dev.skein.manager.plan.Planner;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.service.state.SlotHistory;
import dev.skein.manager.vm.plan.MigrationRules;
import dev.skein.manager.vm.plan.VmDrainAction;
import dev.skein.manager.vm.state.Migrations;
import dev.skein.manager.volume.state.Replicas;
import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.manager.volume.state.VolumeStandbys;
import dev.skein.model.node.NodeStates;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeAvailability;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.proto.v1.VolumeJobType;
import dev.skein.state.ClusterState;
import dev.skein.state.IdSource;
import dev.skein.state.Kinds;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Migrates the VMs off each drained node, each by its [VmDrainAction].
///
/// Moves the other volumes off each node that is drained with `move_volumes`, one group at a time.
/// Any drain moves the groups that have a [refuge][VolumeStandbys#refuge], but only there. A group
/// whose move has failed is tried again after a pause, on another node if there is one.
///
/// Runs before the planner that evicts tasks, which lets replicas stay while their volumes move.
public final class DrainMovePlanner implements Planner {
  private static final String ORIGIN = VmDrainAction.ORIGIN;

  /// The limit of attempts. An attempt may stop the replicas, so a drain does not try for ever.
  static final int ATTEMPTS_MAX = 3;

  static final Duration PAUSE = Duration.ofSeconds(10);

  static final int REFUSALS_MAX = 3;
  private static final VolumeJobType MOVE = VolumeJobType.VOLUME_JOB_TYPE_MOVE;

  private final IdSource ids;

  // The nodes that are being drained. This index is derived from the state.
  private final Set<String> draining = new TreeSet<>();

  /// @param ids creates the ids of jobs
  public DrainMovePlanner(IdSource ids) {
    this.ids = ids;
  }

  @Override
  public Plan plan(ClusterState state, DirtyKeys dirty, Instant now) {
    var plan = Plan.builder();
    draining.addAll(dirty.nodes());
    draining.removeIf(id -> !isDrained(state.node(id)));
    if (!dirty.nodes().isEmpty()) {
      cancelCopies(state, plan, now);
    }
    // The search for a target reads the whole cluster, so it does not follow each task's change.
    if (draining.isEmpty() || !mayHaveFreed(state, dirty)) {
      return plan.build();
    }
    var rules = new VolumeJobRules(state, now);
    var nodes =
        draining.stream()
            .map(id -> Objects.requireNonNull(state.node(id)))
            .filter(node -> !NodeStates.isDown(node))
            .toList();
    var migrates = false;
    for (var node : nodes) {
      for (var task : vms(state, node)) {
        migrates |= migrate(new VmDrainAction(state, node, task, now), rules, plan);
      }
    }
    // The state does not show yet that VMs have these migrations, or wait for them.
    Predicate<Task> mayWait =
        migrates ? task -> MigrationRules.canMigrate(state, task) : _ -> false;
    for (var node : nodes) {
      if (!VolumeJobs.isMovingFrom(state, node.getId())) {
        var groups =
            moving(state, node, now).stream()
                .filter(group -> group.tasks().stream().noneMatch(mayWait));
        beginNext(state, node, groups.toList(), rules, plan, now);
      }
    }
    return plan.build();
  }

  /// Returns the node's started VMs that have a numbered slot, and so can run elsewhere.
  public static List<Task> vms(ClusterState state, Node node) {
    return state.tasksOfNode(node.getId()).stream()
        .filter(task -> task.getStatus().hasVm() && TaskStates.isLive(task) && task.getSlot() > 0)
        .toList();
  }

  /// Says which of the node's VMs a drain can't migrate, and why.
  public static List<String> warnings(ClusterState state, Node node, int max) {
    var warnings = new ArrayList<String>();
    for (var task : vms(state, node)) {
      var why = warnings.size() < max ? MigrationRules.whyNot(state, task) : null;
      if (why != null) {
        warnings.add(MigrationRules.warning(state, task, why));
      }
    }
    return warnings;
  }

  /// @return whether a migration begins
  private boolean migrate(VmDrainAction machine, VolumeJobRules rules, Plan.Builder plan) {
    var key = new DirtyKey.OfNode(machine.node().getId());
    if (machine.now().isBefore(machine.deadline())) {
      plan.wake(key, machine.deadline());
    }
    var due = machine.dueAt();
    if (due == null) {
      return false;
    }
    if (machine.now().isBefore(due)) {
      plan.wake(key, due);
      return false;
    }
    try {
      var tried = machine.failures().stream().map(VolumeJob::getTargetNodeId).toList();
      var job = rules.migrate(draft(ORIGIN, ""), machine.task(), tried);
      plan.create(job.toBuilder().setId(ids.next()).build());
      return true;
    } catch (Rejection _) {
      // The change that makes room, or ends another job, causes the next round.
      return false;
    }
  }

  /// Whether the changes may have given a group a target, or removed an obstacle to its move. A VM
  /// can migrate only once it runs.
  private boolean mayHaveFreed(ClusterState state, DirtyKeys dirty) {
    return dirty.volumeJobs()
        || dirty.cluster()
        || !dirty.nodes().isEmpty()
        || !dirty.services().isEmpty()
        || dirty.tasks().stream()
            .map(state::task)
            .anyMatch(task ->
                task == null
                    || !TaskStates.isLive(task)
                    || (task.getStatus().hasVm() && draining.contains(task.getNodeId())));
  }

  private static boolean isDrained(@Nullable Node node) {
    return node != null
        && node.getSpec().getAvailability() == NodeAvailability.NODE_AVAILABILITY_DRAIN;
  }

  private static boolean movesVolumes(@Nullable Node node) {
    return node != null && node.getSpec().getMoveVolumes();
  }

  /// A move that has stopped its replicas already is completed.
  private static void cancelCopies(ClusterState state, Plan.Builder plan, Instant now) {
    for (var job : VolumeJobs.unfinished(state)) {
      var source = state.node(job.getSourceNodeId());
      var isOfAnyDrain = Migrations.is(job) || !job.getStandbyId().isEmpty();
      if (job.getOrigin().equals(ORIGIN)
          && !(isOfAnyDrain ? isDrained(source) : movesVolumes(source))
          && job.getPhase() == VolumeJobPhase.VOLUME_JOB_PHASE_COPYING) {
        plan.update(VolumeJobs.failed(job, "the drain has ended", now));
      }
    }
  }

  private void beginNext(
      ClusterState state,
      Node node,
      List<VolumeGroup> groups,
      VolumeJobRules rules,
      Plan.Builder plan,
      Instant now) {
    for (var group : groups) {
      var failures = failures(state, node, group);
      if (isGivenUp(failures)) {
        continue;
      }
      var due =
          failures.isEmpty() ? now : Times.instant(failures.getLast().getPhaseSince()).plus(PAUSE);
      if (now.isBefore(due)) {
        plan.wake(new DirtyKey.OfNode(node.getId()), due);
        continue;
      }
      var tried = failures.stream().map(VolumeJob::getTargetNodeId).toList();
      var target = target(state, node, group, rules.targets(), tried);
      if (target == null && !tried.isEmpty()) {
        target = target(state, node, group, rules.targets(), List.of());
      }
      if (target != null) {
        try {
          var job = rules.begin(draft(ORIGIN, target.getId()), group);
          plan.create(job.toBuilder().setId(ids.next()).build());
          return;
        } catch (Rejection _) {
          // Users get the reason from `obstacle`.
        }
      }
    }
  }

  /// Returns the node to which a drain moves a group, or null. A standby's node needs the least
  /// copying.
  public static @Nullable Node target(
      ClusterState state, Node node, VolumeGroup group, MoveTargets targets, List<String> avoided) {
    Predicate<Node> allowed = other -> !avoided.contains(other.getId());
    var best = standbyTarget(state, group, targets, allowed);
    return best == null && movesVolumes(node) ? targets.best(group, MOVE, allowed) : best;
  }

  /// Returns the best node to move a group to, or null.
  public static @Nullable Node bestTarget(
      ClusterState state, VolumeGroup group, MoveTargets targets) {
    var best = standbyTarget(state, group, targets, _ -> true);
    return best == null ? targets.best(group, MOVE, _ -> true) : best;
  }

  private static @Nullable Node standbyTarget(
      ClusterState state, VolumeGroup group, MoveTargets targets, Predicate<Node> allowed) {
    var standbys =
        VolumeStandbys.of(state, group.nodeId(), group.volumes()).stream()
            .filter(VolumeJob::hasRound)
            .map(VolumeJob::getTargetNodeId)
            .toList();
    return targets.best(
        group, StandbyTargets.TYPE, allowed.and(it -> standbys.contains(it.getId())));
  }

  /// Returns a move with the default settings, without its id.
  public static VolumeJob.Builder draft(String origin, String targetId) {
    return VolumeJob.newBuilder()
        .setType(MOVE)
        .setOrigin(origin)
        .setTargetNodeId(targetId)
        .setSpare(true)
        .setKeepOld(Times.proto(VolumeJobs.KEEP_OLD));
  }

  /// Returns those of the node's [#groups] that its drain moves.
  public static List<VolumeGroup> moving(ClusterState state, Node node, Instant now) {
    return !movesVolumes(node) && VolumeStandbys.all(state).isEmpty()
        ? List.of()
        : groups(state, node, now).stream()
            .filter(group -> VolumeJobs.drainMoves(state, node, group.volumes()))
            .toList();
  }

  /// Returns the groups that a drain can move: those to which a replica of an existing service is
  /// tied. Replicas that are down come first. VMs that migrate take their own volumes along.
  public static List<VolumeGroup> groups(ClusterState state, Node node, Instant now) {
    return VolumeGroup.allOn(state, node.getId()).stream()
        .filter(group ->
            group.tasks().stream()
                .noneMatch(task -> new VmDrainAction(state, node, task, now).stays()))
        .filter(group ->
            group.claims().stream()
                .map(claim -> state.serviceByName(claim.getService()))
                .anyMatch(service -> service != null && Replicas.traits(state, service).isPinned()))
        .sorted(
            Comparator.comparing(
                group -> group.tasks().stream().noneMatch(SlotHistory::wasNeverAssigned)))
        .toList();
  }

  /// The failed moves of the group during this drain, oldest first.
  private static List<VolumeJob> failures(ClusterState state, Node node, VolumeGroup group) {
    return state.objects(Kinds.VOLUME_JOB).values().stream()
        .filter(
            job -> job.getPhase() == VolumeJobPhase.VOLUME_JOB_PHASE_FAILED && !Migrations.is(job))
        .filter(job -> job.getOrigin().equals(ORIGIN) && job.getSourceNodeId().equals(node.getId()))
        .filter(_ -> node.hasDrainStartedAt())
        .filter(job -> Times.compare(job.getCreatedAt(), node.getDrainStartedAt()) >= 0)
        .filter(job -> !Collections.disjoint(job.getVolumesList(), group.volumes()))
        .sorted(VolumeJobs.BY_AGE)
        .toList();
  }

  static boolean isGivenUp(List<VolumeJob> failures) {
    return failures.size() >= ATTEMPTS_MAX || failures.stream().anyMatch(VolumeJobs::isCancelled);
  }

  /// Returns why a node's drain does not move one of its groups, or null if it does, now or later.
  public static @Nullable String obstacle(
      ClusterState state, Node node, VolumeGroup group, Instant now) {
    if (VolumeJobs.of(state, node.getId(), group.volumes()) != null) {
      return null;
    }
    var failures = failures(state, node, group);
    if (isGivenUp(failures)) {
      return "its move has failed: " + failures.getLast().getMessage();
    }
    var rules = new VolumeJobRules(state, now);
    var refusals = new LinkedHashSet<String>();
    var only =
        movesVolumes(node) ? null : VolumeStandbys.refuge(state, node.getId(), group.volumes());
    for (var other : state.nodes().values()) {
      if (!other.getId().equals(node.getId())
          && NodeStates.isActive(other)
          && (only == null || only.getTargetNodeId().equals(other.getId()))) {
        try {
          var _ = rules.begin(draft(ORIGIN, other.getId()), group);
          return null;
        } catch (Rejection e) {
          refusals.add(String.valueOf(e.getMessage()));
        }
      }
    }
    return refusals.isEmpty()
        ? "no other node is active"
        : refusals.stream().limit(REFUSALS_MAX).collect(Collectors.joining("; "));
  }
}
