package dev.skein.manager.volume.plan;

import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_COPYING;
import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_DONE;
import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_FINISHING;
import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_STOPPING;
import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_SWITCHING;

import dev.skein.common.time.Times;
import dev.skein.manager.plan.DirtyKey;
import dev.skein.manager.plan.DirtyKeys;
import dev.skein.manager.plan.Plan;
import dev.skein.manager.plan.Planner;
import dev.skein.manager.plan.RecordedWait;
import dev.skein.manager.plan.TaskFactory;
import dev.skein.manager.plan.schedule.RequirementsCache;
import dev.skein.manager.service.state.DisruptionBudget;
import dev.skein.manager.service.state.HeldCapacity;
import dev.skein.manager.service.state.ServiceStates;
import dev.skein.manager.service.state.SingleAttempts;
import dev.skein.manager.service.state.Slot;
import dev.skein.manager.service.state.SlotHistory;
import dev.skein.manager.service.successor.Successors;
import dev.skein.manager.service.successor.Successors.Reason;
import dev.skein.manager.stack.state.StackCopies;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.manager.vm.state.Migrations;
import dev.skein.manager.volume.state.VolumeClaimHolders;
import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.manager.volume.state.VolumeStandbys;
import dev.skein.model.cluster.WatchedTime;
import dev.skein.model.code.ReleasedSentences;
import dev.skein.model.node.NodeConditions;
import dev.skein.model.node.NodeStates;
import dev.skein.model.service.Defaults;
import dev.skein.model.task.TaskStates;
import dev.skein.model.volume.CopySettings;
import dev.skein.model.volume.StandbySettings;
import dev.skein.proto.v1.DeploymentState;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.VolumeClaim;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobCode;
import dev.skein.proto.v1.VolumeJobType;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Objects;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Takes the moves, backups and restores of volumes through their phases, as their nodes complete
/// them. It stops the tasks, and the scheduler holds their successors until the job has ended.
///
/// Runs before all planners that change jobs, tasks or claims, because it must decide on what is
/// committed: claims follow a switch only when that is stored, and a job ends only when they are.
public record VolumeJobPlanner(TaskFactory factory, VolumeClaimPlanner claims) implements Planner {
  /// How long a job waits for a node that is down, a disruption budget, or a task that must not be
  /// repeated.
  public static final Duration PATIENCE = Duration.ofMinutes(10);

  /// A backup may have all of its work left when the tasks have stopped.
  static final Duration BACKUP_PATIENCE = Duration.ofHours(6);

  /// The target of a failover may still have to write a large round into its copy.
  static final Duration FAILOVER_PATIENCE = Duration.ofMinutes(30);

  /// How long a switch waits for an unhealthy target. The job keeps a failover from beginning.
  static final Duration UNHEALTHY_PATIENCE = Duration.ofSeconds(30);

  /// Begins the message of a job that waits for a task that must not be repeated.
  private static final String AWAITS_ATTEMPT = "waiting for job ";

  /// The last pass may copy everything again, and read it on both nodes.
  private static final int FINISHING_PER_COPYING = 3;

  @Override
  public Plan plan(ClusterState state, DirtyKeys dirty, Instant now) {
    var round = new Round(state, now);
    if (dirty.volumeJobs() || !dirty.nodes().isEmpty()) {
      state.objects(Kinds.VOLUME_JOB).values().forEach(round::followHeirs);
    }
    for (var job : VolumeJobs.unfinished(state)) {
      if (!round.isOver) {
        round.look(job);
      }
    }
    return round.plan.build();
  }

  private final class Round {
    private final ClusterState state;
    private final Instant now;
    private final Plan.Builder plan = Plan.builder();
    // Whether a step has changed data that other jobs decide on. Its commit triggers the next
    // round.
    private boolean isOver;

    Round(ClusterState state, Instant now) {
      this.state = state;
      this.now = now;
    }

    /// A host that has joined again has the seals and the copies of its former node.
    void followHeirs(VolumeJob job) {
      var source = heir(job, job.getSourceNodeId());
      var target = heir(job, job.getTargetNodeId());
      if (!source.equals(job.getSourceNodeId()) || !target.equals(job.getTargetNodeId())) {
        var passed = job.toBuilder().setSourceNodeId(source).setTargetNodeId(target).build();
        var reason = "a node has left the swarm and joined again";
        if (!VolumeJobs.isBeforeSwitch(job)) {
          plan.update(passed);
        } else if (StandbySettings.isStandby(job)) {
          var ended = VolumeStandbys.ended(state, job, reason, now).toBuilder();
          plan.update(ended.setSourceNodeId(source).setTargetNodeId(target).build());
        } else {
          fail(passed, reason);
        }
        isOver = true;
      }
    }

    private String heir(VolumeJob job, String nodeId) {
      var former = VolumeJobs.hasWork(job, nodeId) ? VolumeClaimHolders.find(state, nodeId) : null;
      var heir = former == null ? null : VolumeClaimHolders.heir(state, former);
      return heir == null
              || List.of(job.getSourceNodeId(), job.getTargetNodeId()).contains(heir.getId())
              || VolumeJobs.of(state, heir.getId(), job.getVolumesList()) != null
          ? nodeId
          : heir.getId();
    }

    void look(VolumeJob job) {
      if (job.getPhase() == VOLUME_JOB_PHASE_SWITCHING) {
        switchOver(job);
        return;
      }
      if (job.getOrigin().equals(StackCopies.ORIGIN) && followsCopy(job)) {
        return;
      }
      var reason = Migrations.is(job) ? Migrations.loss(state, job) : loss(job);
      if (reason != null) {
        fail(job, reason);
      } else if (Migrations.is(job)) {
        MigrationSteps.plan(state, job, now, plan);
      } else if (job.getPhase() == VOLUME_JOB_PHASE_COPYING) {
        copying(job);
      } else if (job.getUploading()) {
        if (isThrough(job)) {
          plan.update(VolumeJobs.entering(job, VOLUME_JOB_PHASE_DONE, now).build());
        }
      } else {
        stopped(job);
      }
    }

    /// Switches or fails a job of a stack's copy together with the others, whatever has become of
    /// its node. Returns whether it has done so.
    private boolean followsCopy(VolumeJob job) {
      var revision = StackCopies.revisionOf(state, job);
      if (revision.getCopy().getSwitching()) {
        var switching = VolumeJobs.entering(job, VOLUME_JOB_PHASE_SWITCHING, now);
        plan.update(StandbySuccession.named(state, switching).build());
      } else if (!StackCopies.isCopying(revision)) {
        fail(job, "the deployment of its stack has ended");
      } else {
        return false;
      }
      return true;
    }

    /// Returns why the job can't go on with its nodes, or null if it can, or may wait for them.
    private @Nullable String loss(VolumeJob job) {
      if (StandbySettings.isFailover(job)
          ? FailoverRules.isNeedless(state, job)
          : job.getSourceLost() && isReady(job.getSourceNodeId())) {
        var copy = job.getCheckpointId().isEmpty() ? "backup" : "checkpoint";
        return "node %s is back, and its data is newer than the %s"
            .formatted(
                VolumeJobs.nodeName(state, job.getSourceNodeId()),
                StandbySettings.isFailover(job) ? "standby" : copy);
      }
      var standby = state.objects(Kinds.VOLUME_JOB).get(job.getStandbyId());
      if (!job.getStandbyId().isEmpty() && (standby == null || VolumeJobs.isFinished(standby))) {
        return "its standby has ended";
      }
      var isCopying = job.getPhase() == VOLUME_JOB_PHASE_COPYING;
      var isHandOver = HandOverRules.isHandOver(job);
      if (isHandOver
          && isCopying
          && isReady(job.getSourceNodeId())
          && HandOverRules.occasion(state, job.getSourceNodeId()) == null) {
        return "node %s can keep the volumes"
            .formatted(VolumeJobs.nodeName(state, job.getSourceNodeId()));
      }
      // While the tasks are stopped, the source can run them again without the target.
      var reason =
          VolumeJobRules.changesNode(job)
              ? absence(job.getTargetNodeId(), isCopying && !isHandOver ? PATIENCE : Duration.ZERO)
              : null;
      var isCopied = job.getPhase() == VOLUME_JOB_PHASE_FINISHING && isThrough(job);
      return reason != null || !needsSource(job) || isCopied
          ? reason
          : absence(job.getSourceNodeId(), PATIENCE);
    }

    private @Nullable String absence(String nodeId, Duration patience) {
      var node = state.node(nodeId);
      if (node == null
          || (NodeStates.isDown(node)
              && isPast(Times.instant(node.getStatus().getSince()), patience))) {
        return "node %s %s"
            .formatted(
                VolumeJobs.nodeName(state, nodeId), node == null ? "was removed" : "is down");
      }
      return null;
    }

    private void copying(VolumeJob job) {
      if (StandbySettings.isFailover(job)
          && isPast(Times.instant(job.getPhaseSince()), FAILOVER_PATIENCE)) {
        fail(job, "the standby's node did not take over in time");
        return;
      }
      if (isHeld(job) || !isThrough(job) || awaitsOwner(job)) {
        return;
      }
      if (!VolumeJobs.stopsTasks(job)) {
        plan.update(VolumeJobs.entering(job, VOLUME_JOB_PHASE_DONE, now).build());
        return;
      }
      if (!isTargetReady(job)
          || (needsSource(job) && !isReady(job.getSourceNodeId()))
          || awaitsAttempt(job)
          || isSpared(job)) {
        return;
      }
      var group = group(job);
      var obstacle = obstacle(job, group);
      if (obstacle != null) {
        fail(job, obstacle);
        return;
      }
      // Replicas may have come and gone. A restore may also bring some that do not exist yet.
      var next =
          VolumeJobs.entering(job, VOLUME_JOB_PHASE_STOPPING, now)
              .setStoppedAt(Times.timestamp(now));
      var own =
          job.getType() == VolumeJobType.VOLUME_JOB_TYPE_RESTORE
              ? job.getClaimsList()
              : List.<VolumeClaim>of();
      next.clearClaims().addAllClaims(VolumeClaimPlanner.merged(own, group.claims()));
      if (job.getMessageCode() == VolumeJobCode.VOLUME_JOB_CODE_AWAITS_REPLICAS
          || job.getMessage().startsWith(AWAITS_ATTEMPT)) {
        next.clearMessage().clearMessageCode();
      }
      // A task that has only just started must find its data if the job is undone.
      claims.give(state, group.claims(), group.nodeId(), plan);
      plan.update(next.build());
      stop(job);
      isOver = true;
    }

    /// A failover that the leader began before the cluster stood still gives the owner its time
    /// too.
    private boolean awaitsOwner(VolumeJob job) {
      var owner = state.node(job.getSourceNodeId());
      return job.getOrigin().equals(FailoverRules.ORIGIN)
          && owner != null
          && !isPast(now, Duration.between(now, FailoverRules.awaitedUntil(owner, now)));
    }

    /// A stack's volumes return together, once its rollback or copy has stopped the services.
    private boolean isHeld(VolumeJob job) {
      if (CopySettings.isCopy(job)) {
        return !StackCopies.revisionOf(state, job).getCopy().getSealing();
      }
      var rollback = job.getOrigin().equals(Stacks.ROLLBACK) ? Stacks.rollbackOf(state, job) : null;
      if (rollback == null || rollback.getRevert().getSwitching()) {
        return false;
      }
      if (rollback.getState() != DeploymentState.DEPLOYMENT_STATE_DEPLOYING) {
        fail(job, "the rollback of its stack has ended");
      }
      return true;
    }

    /// Whether the job would interrupt a task that [must not be repeated][SingleAttempts]. It waits
    /// for that task's end, and fails rather than the task. A failover can't wait.
    private boolean awaitsAttempt(VolumeJob job) {
      var attempt =
          VolumeJobs.tasksOf(state, job).stream()
              .filter(task -> SingleAttempts.isAwaited(task, state))
              .findFirst();
      if (attempt.isEmpty() || job.getSourceLost() || StandbySettings.isFailover(job)) {
        return false;
      }
      var name = revisions(attempt.get()).service().getSpec().getName();
      var message = AWAITS_ATTEMPT + name + " to end, because its restart condition is none";
      if (hasWaitedOut(job, message, VolumeJobCode.VOLUME_JOB_CODE_UNSPECIFIED)) {
        fail(job, "gave up " + message);
      }
      return true;
    }

    /// Says what the job waits for before it stops tasks, and returns whether that wait is over.
    private boolean hasWaitedOut(VolumeJob job, String message, VolumeJobCode code) {
      if (!job.getMessage().isEmpty()) {
        return isPast(Times.instant(job.getUpdatedAt()), PATIENCE);
      }
      plan.update(job.toBuilder().setMessage(message).setMessageCode(code).build());
      return false;
    }

    /// Whether the job must wait for a disruption budget. A budget that never allows all of the
    /// job's replicas to stop lets the job go on when no other replica is missing.
    private boolean isSpared(VolumeJob job) {
      var byService =
          VolumeJobs.tasksOf(state, job).stream()
              .filter(task -> DisruptionBudget.isAvailable(task, state))
              .collect(
                  Collectors.groupingBy(Task::getServiceId, TreeMap::new, Collectors.toList()));
      for (var tasks : byService.values()) {
        var service = Objects.requireNonNull(state.service(tasks.getFirst().getServiceId()));
        var isLimited = DisruptionBudget.isLimited(service);
        var successors = new Successors(state, factory, now);
        // Without a limit, only a job that no user has asked for waits its turn, as in a drain.
        if (successors.budget(service).unavailable() == 0
            || (!isLimited && job.getOrigin().isEmpty())
            || tasks.stream()
                .allMatch(task -> successors.takeBudget(Reason.VOLUME_JOB, service, task))) {
          continue;
        }
        var message = ReleasedSentences.AWAITS_REPLICAS + service.getSpec().getName();
        if (hasWaitedOut(job, message, VolumeJobCode.VOLUME_JOB_CODE_AWAITS_REPLICAS)) {
          if (!isLimited) {
            continue;
          }
          fail(job, "gave up " + message);
        }
        return true;
      }
      return false;
    }

    /// Handles the phases STOPPING and FINISHING.
    private void stopped(VolumeJob job) {
      stop(job);
      var isStopping = job.getPhase() == VOLUME_JOB_PHASE_STOPPING;
      var isQuiet = job.getSourceLost() || VolumeJobs.tasksOf(state, job).isEmpty();
      if (!isQuiet || !isThrough(job) || !isTargetReady(job)) {
        if (isPast(Times.instant(job.getPhaseSince()), timeLimit(job))) {
          fail(
              job,
              isStopping
                  ? "the tasks did not stop in time"
                  : "it took too long while the tasks were stopped");
        }
      } else if (isStopping && job.getType() != VolumeJobType.VOLUME_JOB_TYPE_RESTORE) {
        plan.update(VolumeJobs.entering(job, VOLUME_JOB_PHASE_FINISHING, now).build());
      } else if (job.getType() == VolumeJobType.VOLUME_JOB_TYPE_BACKUP) {
        plan.update(VolumeJobs.entering(job, VOLUME_JOB_PHASE_DONE, now).build());
      } else if (!CopySettings.isCopy(job)) {
        // A move whose source has died has the only copy that is left.
        var isLast = !isStopping && VolumeJobs.isLost(state, job.getSourceNodeId());
        var obstacle = isLast ? null : obstacle(job, group(job));
        if (obstacle == null) {
          var switching = VolumeJobs.entering(job, VOLUME_JOB_PHASE_SWITCHING, now);
          plan.update(StandbySuccession.named(state, switching).build());
        } else {
          fail(job, obstacle);
        }
      }
    }

    private Duration timeLimit(VolumeJob job) {
      if (job.getPhase() == VOLUME_JOB_PHASE_STOPPING) {
        // Allow one grace period for the mesh's drain, and one for the process.
        return VolumeJobs.tasksOf(state, job).stream()
            .map(task -> Defaults.stopGracePeriod(revisions(task).of(task).getTask()))
            .max(Comparator.naturalOrder())
            .orElse(Duration.ZERO)
            .multipliedBy(2)
            .plus(PATIENCE);
      }
      var copying =
          Duration.between(Times.instant(job.getCreatedAt()), Times.instant(job.getStoppedAt()));
      return copying
          .abs()
          .multipliedBy(FINISHING_PER_COPYING)
          .plus(job.getType() == VolumeJobType.VOLUME_JOB_TYPE_BACKUP ? BACKUP_PATIENCE : PATIENCE);
    }

    /// Replaces the tasks like a drain, so that no restart policy applies.
    private void stop(VolumeJob job) {
      var tasks = VolumeJobs.tasksOf(state, job).stream().filter(TaskStates::wantsToRun).toList();
      for (var slot : tasks.stream().map(Slot::of).distinct().toList()) {
        var history = SlotHistory.of(state, slot);
        var live = history.filling().stream().filter(TaskStates::isLive).toList();
        var last = live.getLast();
        var isEmptied = tasks.containsAll(live);
        history.filling().stream()
            .filter(task -> isEmptied || tasks.contains(task))
            .forEach(task -> plan.desire(task, TaskState.TASK_STATE_SHUTDOWN));
        var service = revisions(last);
        if (isEmptied && ServiceStates.getsTasks(service.service())) {
          var successor =
              new Successors(state, factory, now)
                  .create(Reason.VOLUME_JOB, service.service(), last);
          var nodeId = VolumeJobRules.changesNode(job) ? job.getTargetNodeId() : last.getNodeId();
          plan.create(HeldCapacity.hold(successor, nodeId).build());
        }
        isOver = true;
      }
    }

    private void switchOver(VolumeJob job) {
      var target = job.getTargetNodeId();
      var behind = new LinkedHashSet<>(elsewhere(job, target));
      if (StandbySettings.isFailover(job) && !VolumeJobs.isLost(state, job.getSourceNodeId())) {
        // They are fenced, and on a disk that hangs they may never end.
        behind.addAll(VolumeJobs.tasksOf(state, job));
      }
      for (var task : behind) {
        if (!task.getVolumesMoved()) {
          plan.update(task.toBuilder().setVolumesMoved(true).build());
          isOver = true;
        }
      }
      isOver |= claims.give(state, job.getClaimsList(), target, plan);
      // A failover to one of these standbys would undo the job. Its own lasts until it is
      // placed, or its node is lost: that node places the copy before it follows the standby's end.
      for (var standby : VolumeStandbys.of(state, job.getSourceNodeId(), job.getVolumesList())) {
        var isNeeded = !isThrough(job) && !cannotFinish(job);
        if (!(isNeeded && standby.getId().equals(job.getStandbyId()))
            && !standby.getId().equals(job.getNextStandby().getId())) {
          var reason = "ended by " + VolumeJobs.describe(state, job);
          plan.update(VolumeStandbys.ended(state, standby, reason, now));
          isOver = true;
        }
      }
      var successor = isOver ? null : StandbySuccession.successor(state, job, now);
      if (successor != null) {
        plan.create(successor);
        isOver = true;
      }
      if (isOver) {
        return;
      }
      var done = VolumeJobs.entering(job, VOLUME_JOB_PHASE_DONE, now);
      if (isThrough(job)) {
        plan.update(done.build());
      } else if (cannotFinish(job)) {
        // The replicas wait for the target as for any node with their data, and a restore can free
        // them.
        var message =
            "node %s %s just after the switch%s"
                .formatted(
                    VolumeJobs.nodeName(state, target),
                    VolumeJobs.isLost(state, target) ? "was lost" : "became unhealthy",
                    job.getVolumesCount() == 0 ? "" : "; the replicas can only start there");
        plan.update(done.setMessage(message).clearMessageCode().build());
      }
    }

    /// Whether the target of a switch is lost, or so unhealthy that it has not placed the volumes.
    private boolean cannotFinish(VolumeJob job) {
      var target = state.node(job.getTargetNodeId());
      return target == null
          || VolumeJobs.isLost(state, target.getId())
          || (NodeConditions.failsReplicas(target)
              && isPast(Times.instant(job.getPhaseSince()), UNHEALTHY_PATIENCE));
    }

    /// The tasks that fill the slots of the job's replicas, and have its volumes on another node.
    private List<Task> elsewhere(VolumeJob job, String nodeId) {
      var tasks = new LinkedHashSet<Task>();
      for (var claim : job.getClaimsList()) {
        var service = state.serviceByName(claim.getService());
        for (var slot : service == null ? List.<Integer>of() : claim.getSlotsList()) {
          tasks.addAll(state.tasksOfSlot(Objects.requireNonNull(service).getId(), slot));
        }
      }
      return tasks.stream()
          .filter(task -> TaskStates.wantsToRun(task) && !SlotHistory.wasNeverAssigned(task))
          .filter(task -> !task.getNodeId().equals(nodeId) && VolumeJobs.concerns(state, job, task))
          .toList();
    }

    private @Nullable String obstacle(VolumeJob job, VolumeGroup group) {
      if (job.getType() == VolumeJobType.VOLUME_JOB_TYPE_RESTORE
          && elsewhere(job, job.getSourceNodeId()).stream().anyMatch(TaskStates::isLive)) {
        return "a replica has started on another node meanwhile";
      }
      return VolumeJobRules.obstacle(state, job, group, new MoveTargets(state, job.getId()));
    }

    private VolumeGroup group(VolumeJob job) {
      return VolumeGroup.of(state, job.getSourceNodeId(), job.getVolumesList());
    }

    private RequirementsCache revisions(Task task) {
      return new RequirementsCache(Objects.requireNonNull(state.service(task.getServiceId())));
    }

    private static boolean needsSource(VolumeJob job) {
      return !job.getSourceNodeId().isEmpty() && !job.getSourceLost();
    }

    /// Whether the node whose turn it is has completed the job's phase.
    private static boolean isThrough(VolumeJob job) {
      if (job.getPhase() == VOLUME_JOB_PHASE_STOPPING) {
        return !needsSource(job) || job.getSourceDoneValue() >= job.getPhaseValue();
      }
      var done =
          job.getTargetNodeId().isEmpty() ? job.getSourceDoneValue() : job.getTargetDoneValue();
      return done >= job.getPhaseValue();
    }

    private boolean isTargetReady(VolumeJob job) {
      return job.getTargetNodeId().isEmpty() || isReady(job.getTargetNodeId());
    }

    private boolean isReady(String nodeId) {
      var node = state.node(nodeId);
      return node != null && NodeStates.isReady(node);
    }

    private void fail(VolumeJob job, String reason) {
      plan.update(VolumeJobs.failed(job, reason, now));
    }

    /// Whether a wait is over; if not, asks for a round at its end.
    private boolean isPast(Instant from, Duration length) {
      var end = new RecordedWait(WatchedTime.since(state.cluster(), from), length).end(now);
      if (length.isZero() || !now.isBefore(end)) {
        return true;
      }
      plan.wake(new DirtyKey.OfVolumeJobs(), end);
      return false;
    }
  }
}
