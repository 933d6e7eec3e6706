package dev.skein.manager.volume.plan;

import com.google.protobuf.Timestamp;
import dev.skein.common.time.Times;
import dev.skein.manager.node.state.SickNodes;
import dev.skein.manager.plan.RecordedWait;
import dev.skein.manager.plan.schedule.RequirementsCache;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.service.restart.RestartDecision;
import dev.skein.manager.service.state.ServiceStates;
import dev.skein.manager.upgrade.state.Reboots;
import dev.skein.manager.volume.state.OwnerOutage;
import dev.skein.manager.volume.state.VolumeClaimHolders;
import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.manager.volume.state.VolumeStandbys;
import dev.skein.model.cluster.WatchedTime;
import dev.skein.model.node.NodeConditions;
import dev.skein.model.node.NodeStates;
import dev.skein.model.task.TaskStates;
import dev.skein.model.volume.StandbySettings;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeCondition;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.proto.v1.VolumeJobType;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// Decides whether a volume may fail over to its standby, and whether the leader begins that by
/// itself. The lease keeps a failover safe, so no time here does. Pure.
public final class FailoverRules {
  /// The `origin` of the failovers that the leader begins.
  public static final String ORIGIN = "failover";

  /// The least wait for an owner that was shut down in order, or that has not reported since the
  /// whole cluster stood still. It probably boots, and returns with the writes that a failover
  /// would lose.
  static final Duration BOOT_WAIT = Duration.ofMinutes(5);

  private FailoverRules() {}

  /// A failover that may begin.
  ///
  /// @param abandoned the lost owner's other jobs, as failed. They must be stored no later than the
  ///   failover
  public record Failover(VolumeJob job, List<VolumeJob> abandoned) {}

  /// Returns the failover of a node's volume, without its id.
  ///
  /// @throws Rejection with a sentence for users
  public static Failover begin(ClusterState state, String nodeId, String volume, Instant now)
      throws Rejection {
    return begin(state, new VolumeJobRules(state, now), nodeId, volume, now);
  }

  /// @param rules count the room that earlier failovers have taken
  static Failover begin(
      ClusterState state, VolumeJobRules rules, String nodeId, String volume, Instant now)
      throws Rejection {
    var standby = usableStandby(state, nodeId, volume);
    var abandoned = new ArrayList<VolumeJob>();
    for (var other : VolumeJobs.unfinished(state)) {
      if (other.getSourceNodeId().equals(nodeId)
          && !Collections.disjoint(other.getVolumesList(), standby.getVolumesList())) {
        // These jobs go on without the owner, and a move then loses nothing.
        if (other.getSourceLost()
            || !VolumeJobs.isBeforeSwitch(other)
            || other.getTargetDone() == VolumeJobPhase.VOLUME_JOB_PHASE_FINISHING) {
          throw Rejection.precondition("%s is under way", VolumeJobs.describe(state, other));
        }
        var reason = "node %s was lost".formatted(VolumeJobs.nodeName(state, nodeId));
        abandoned.add(VolumeJobs.failed(other, reason, now));
      }
    }
    var draft =
        VolumeJob.newBuilder()
            .setType(VolumeJobType.VOLUME_JOB_TYPE_RESTORE)
            .setStandbyId(standby.getId())
            .setTargetNodeId(standby.getTargetNodeId())
            .addAllVolumes(standby.getVolumesList())
            .setBaseId(standby.getBaseId())
            .setRound(standby.getRound())
            .setCause(Objects.requireNonNull(cause(state, standby)))
            .setLostAt(lostAt(state, standby, now));
    var group = VolumeGroup.of(state, nodeId, standby.getVolumesList());
    var freed = abandoned.isEmpty() ? rules : new VolumeJobRules(with(state, abandoned, now), now);
    return new Failover(freed.begin(draft, group), abandoned);
  }

  private static ClusterState with(ClusterState state, List<VolumeJob> changed, Instant now) {
    var changes = changed.stream().map(job -> ChangeSets.update(Kinds.VOLUME_JOB, job)).toList();
    return state.apply(state.index() + 1, List.of(ChangeSets.of(now, changes))).state();
  }

  private static VolumeJob usableStandby(ClusterState state, String nodeId, String volume)
      throws Rejection {
    var standby = VolumeStandbys.best(state, nodeId, volume);
    var owner = VolumeJobs.nodeName(state, nodeId);
    if (standby == null) {
      throw Rejection.precondition("volume %s on node %s has no standby", volume, owner);
    }
    var target = VolumeJobs.nodeName(state, standby.getTargetNodeId());
    if (cause(state, standby) == null) {
      throw Rejection.precondition(
          "node %s has volume %s, and is not down: \"skein volume move %s --to %s\" loses nothing;"
              + " if that move fails or does not end, a failover is accepted",
          owner, volume, volume, target);
    }
    if (!standby.hasRound()) {
      throw Rejection.precondition(
          "the standby of volume %s on node %s has no complete copy yet", volume, target);
    }
    if (VolumeJobs.isLost(state, standby.getTargetNodeId())) {
      throw Rejection.precondition(
          "node %s, which has the standby of volume %s, is down", target, volume);
    }
    var holder = VolumeClaimHolders.find(state, nodeId);
    if (holder != null && VolumeClaimHolders.heir(state, holder) != null) {
      throw Rejection.precondition("the machine of node %s has joined again with the data", owner);
    }
    return standby;
  }

  /// Returns why the standby's owner may be given up: "" if it is lost, a clause if it is up, and
  /// null if nothing speaks against it, so that a move would lose nothing.
  private static @Nullable String cause(ClusterState state, VolumeJob standby) {
    var owner = state.node(standby.getSourceNodeId());
    if (owner == null || NodeStates.isDown(owner)) {
      return "";
    } else if (!NodeConditions.acute(owner).isEmpty()) {
      return NodeConditions.text(NodeConditions.acute(owner));
    } else if (!NodeStates.isReady(owner)) {
      return "it is not ready";
    }
    var hasTriedMove =
        state.objects(Kinds.VOLUME_JOB).values().stream()
            .filter(job -> job.getSourceNodeId().equals(owner.getId()))
            .filter(job -> job.getType() == VolumeJobType.VOLUME_JOB_TYPE_MOVE)
            .filter(job -> Times.compare(job.getCreatedAt(), standby.getCreatedAt()) >= 0)
            .anyMatch(job -> !Collections.disjoint(job.getVolumesList(), standby.getVolumesList()));
    if (hasTriedMove) {
      return "a move from it has not succeeded";
    }
    return standby.getMessage().isEmpty() ? null : "its rounds fail";
  }

  /// Returns when the owner ceased to serve. An owner that is cut off from the leader alone, or
  /// that was removed by force, has made rounds since.
  private static Timestamp lostAt(ClusterState state, VolumeJob standby, Instant now) {
    var instant = Times.instant(standby.getRound().getInstant());
    var outage = OwnerOutage.of(state, standby.getSourceNodeId());
    var serves = outage == null && state.node(standby.getSourceNodeId()) != null;
    var since = outage == null ? (serves ? now : instant) : outage.since();
    return Times.timestamp(since.isBefore(instant) ? instant : since);
  }

  /// Whether a failover's owner serves again, so that the failover is needless. A user who has
  /// given up an owner that was up has the last word.
  static boolean isNeedless(ClusterState state, VolumeJob failover) {
    var owner = state.node(failover.getSourceNodeId());
    return owner != null
        && NodeStates.isReady(owner)
        && !NodeConditions.failsReplicas(owner)
        && (failover.getCause().isEmpty() || !failover.getOrigin().isEmpty());
  }

  /// Returns why the leader does not fail over a lost node's volume by itself now, or null if it
  /// does, or has begun to.
  public static @Nullable String whyNotAutomatic(
      ClusterState state, String nodeId, String volume, Instant now) {
    var other = VolumeJobs.of(state, nodeId, List.of(volume));
    if (other != null && StandbySettings.isFailover(other)) {
      return null;
    }
    try {
      var standby = usableStandby(state, nodeId, volume);
      var reason = restraint(state, standby, now);
      var due = dueAt(state, standby, now);
      if (reason == null && now.isBefore(due)) {
        reason = "it waits for the node until " + due.truncatedTo(ChronoUnit.SECONDS);
      }
      if (reason == null) {
        var _ = begin(state, nodeId, volume, now);
      }
      return reason;
    } catch (Rejection refused) {
      return refused.getMessage();
    }
  }

  /// Returns why the decision is left to a user.
  static @Nullable String restraint(ClusterState state, VolumeJob standby, Instant now) {
    var settings = standby.getStandby();
    var nodeId = standby.getSourceNodeId();
    if (!settings.getFailover()) {
      return "automatic failover is off";
    }
    if (state.node(nodeId) == null) {
      return "a user has removed the node";
    }
    if (Reboots.isAtWork(state, nodeId)) {
      return "the node is being rebooted";
    }
    if (isOnSoundDisk(state, standby)) {
      return "the disk that has failed does not hold the volume";
    }
    if (!standby.getPredates().isEmpty()) {
      return StandbySuccession.OUTDATED;
    }
    var instant = Times.instant(standby.getRound().getInstant());
    var age = Duration.between(instant, Times.instant(lostAt(state, standby, now)));
    if (age.compareTo(Times.duration(settings.getMaxAge())) > 0) {
      return "the standby was %d s old when the node went down, and the limit is %d s"
          .formatted(age.toSeconds(), settings.getMaxAge().getSeconds());
    }
    if (!isAwaited(state, VolumeGroup.of(state, nodeId, standby.getVolumesList()))) {
      return "no replica waits for the volume";
    }
    var target = state.node(standby.getTargetNodeId());
    if (target != null && NodeConditions.failsStarts(target)) {
      return "the standby's node is sick: " + NodeConditions.text(NodeConditions.acute(target));
    }
    if (!VolumeJobs.isLost(state, nodeId) && SickNodes.areMost(state)) {
      return "most nodes are sick";
    }
    var failures = failures(state, standby);
    return DrainMovePlanner.isGivenUp(failures)
        ? "its last failover has failed: " + failures.getLast().getMessage()
        : null;
  }

  /// Whether a replica wants to run with the volumes. One whose node rejects every task has only an
  /// ended task during the restart delay, which the group does not list.
  private static boolean isAwaited(ClusterState state, VolumeGroup group) {
    return group.tasks().stream().anyMatch(TaskStates::wantsToRun)
        || state.tasksOfNode(group.nodeId()).stream()
            .filter(task -> task.getDesiredState() == TaskState.TASK_STATE_READY)
            .filter(task -> isRestarted(state, task))
            .flatMap(task -> VolumeGroup.volumesOf(state, task, group.nodeId()).stream())
            .anyMatch(group.volumes()::contains);
  }

  private static boolean isRestarted(ClusterState state, Task ended) {
    var service = state.service(ended.getServiceId());
    if (service == null || !ServiceStates.getsTasks(service)) {
      return false;
    }
    var policy = new RequirementsCache(service).restartPolicyOf(ended);
    return RestartDecision.of(ended, policy) instanceof RestartDecision.Replace;
  }

  /// Whether the owner's only fault is a second disk, and the volumes are in its data root.
  private static boolean isOnSoundDisk(ClusterState state, VolumeJob standby) {
    var owner = state.node(standby.getSourceNodeId());
    return owner != null
        && NodeStates.isReady(owner)
        && standby.getDisk().isEmpty()
        && NodeConditions.failsReplicas(owner)
        && NodeConditions.acute(owner).stream()
            .filter(NodeConditions::failsReplicas)
            .allMatch(NodeCondition::getSecondDisk);
  }

  /// Returns the end of the wait for the standby's lost owner, or of the pause after a failure.
  static Instant dueAt(ClusterState state, VolumeJob standby, Instant now) {
    var failures = failures(state, standby);
    if (!failures.isEmpty()) {
      var failedAt = Times.instant(failures.getLast().getPhaseSince());
      return new RecordedWait(failedAt, DrainMovePlanner.PAUSE).end(now);
    }
    var owner = state.node(standby.getSourceNodeId());
    var outage = OwnerOutage.of(state, standby.getSourceNodeId());
    if (owner == null || outage == null) {
      return now;
    }
    var wait = Times.duration(standby.getStandby().getFailoverAfter());
    if (NodeStates.wasShutDown(owner) && wait.compareTo(BOOT_WAIT) < 0) {
      wait = BOOT_WAIT;
    }
    var due = new RecordedWait(WatchedTime.since(state.cluster(), outage.since()), wait).end(now);
    return Collections.max(List.of(due, awaitedUntil(owner, now)));
  }

  /// Returns the end of the time that an owner gets after the cluster has stood still.
  static Instant awaitedUntil(Node owner, Instant now) {
    var status = owner.getStatus();
    return status.hasAwaitedSince()
        ? new RecordedWait(Times.instant(status.getAwaitedSince()), BOOT_WAIT).end(now)
        : now;
  }

  /// Returns the failed failovers of the standby's volumes in this outage, oldest first.
  private static List<VolumeJob> failures(ClusterState state, VolumeJob standby) {
    return state.objects(Kinds.VOLUME_JOB).values().stream()
        .filter(job -> isFailureOfOutage(state, job))
        .filter(job -> job.getSourceNodeId().equals(standby.getSourceNodeId()))
        .filter(job -> !Collections.disjoint(job.getVolumesList(), standby.getVolumesList()))
        .sorted(VolumeJobs.BY_AGE)
        .toList();
  }

  /// Whether the job is a failed failover whose source has not served ever since.
  static boolean isFailureOfOutage(ClusterState state, VolumeJob job) {
    if (!StandbySettings.isFailover(job)
        || job.getPhase() != VolumeJobPhase.VOLUME_JOB_PHASE_FAILED
        || state.node(job.getSourceNodeId()) == null) {
      return false;
    }
    var outage = OwnerOutage.of(state, job.getSourceNodeId());
    return outage != null && !Times.instant(job.getLostAt()).isBefore(outage.since());
  }
}
