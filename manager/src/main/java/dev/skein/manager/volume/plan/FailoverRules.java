package dev.skein.manager.volume.plan;

import com.google.protobuf.Timestamp;
import dev.skein.common.time.Times;
import dev.skein.manager.plan.RecordedWait;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.upgrade.state.Reboots;
import dev.skein.manager.volume.state.VolumeClaimHolders;
import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.manager.volume.state.VolumeStandbys;
import dev.skein.model.node.NodeStates;
import dev.skein.model.task.TaskStates;
import dev.skein.model.volume.StandbySettings;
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
import org.jspecify.annotations.Nullable;

/// Decides whether a volume may fail over to its standby, and whether the leader begins that by
/// itself. The lease keeps a failover safe, so no time here does. Pure.
public final class FailoverRules {
  /// The `origin` of the failovers that the leader begins.
  public static final String ORIGIN = "failover";

  /// The least wait for an owner that was shut down in order. It probably reboots, and returns with
  /// the writes that a failover would lose.
  static final Duration SHUTDOWN_WAIT = Duration.ofMinutes(5);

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
            .setRound(standby.getRound())
            .setLostAt(lostAt(state, standby));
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
    if (!VolumeJobs.isLost(state, nodeId)) {
      throw Rejection.precondition(
          "node %s has volume %s, and is not down: \"skein volume move %s --to %s\" loses nothing",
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

  /// Returns when the owner went down. An owner that is cut off from the leader alone, or that was
  /// removed by force, has made rounds since.
  private static Timestamp lostAt(ClusterState state, VolumeJob standby) {
    var owner = VolumeClaimHolders.find(state, standby.getSourceNodeId());
    var instant = standby.getRound().getInstant();
    return owner == null || Times.compare(owner.getStatus().getSince(), instant) < 0
        ? instant
        : owner.getStatus().getSince();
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
      var reason = restraint(state, standby);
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
  static @Nullable String restraint(ClusterState state, VolumeJob standby) {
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
    var instant = Times.instant(standby.getRound().getInstant());
    var age = Duration.between(instant, Times.instant(lostAt(state, standby)));
    if (age.compareTo(Times.duration(settings.getMaxAge())) > 0) {
      return "the standby was %d s old when the node went down, and the limit is %d s"
          .formatted(age.toSeconds(), settings.getMaxAge().getSeconds());
    }
    var group = VolumeGroup.of(state, nodeId, standby.getVolumesList());
    if (group.tasks().stream().noneMatch(TaskStates::wantsToRun)) {
      return "no replica waits for the volume";
    }
    var failures = failures(state, standby);
    return DrainMovePlanner.isGivenUp(failures)
        ? "its last failover has failed: " + failures.getLast().getMessage()
        : null;
  }

  /// Returns the end of the wait for the standby's lost owner, or of the pause after a failure.
  static Instant dueAt(ClusterState state, VolumeJob standby, Instant now) {
    var failures = failures(state, standby);
    if (!failures.isEmpty()) {
      var failedAt = Times.instant(failures.getLast().getPhaseSince());
      return new RecordedWait(failedAt, DrainMovePlanner.PAUSE).end(now);
    }
    var owner = state.node(standby.getSourceNodeId());
    if (owner == null) {
      return now;
    }
    var wait = Times.duration(standby.getStandby().getFailoverAfter());
    if (NodeStates.wasShutDown(owner) && wait.compareTo(SHUTDOWN_WAIT) < 0) {
      wait = SHUTDOWN_WAIT;
    }
    return new RecordedWait(Times.instant(owner.getStatus().getSince()), wait).end(now);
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

  /// Whether the job is a failed failover whose source has been down ever since.
  static boolean isFailureOfOutage(ClusterState state, VolumeJob job) {
    var owner = StandbySettings.isFailover(job) ? state.node(job.getSourceNodeId()) : null;
    return owner != null
        && NodeStates.isDown(owner)
        && job.getPhase() == VolumeJobPhase.VOLUME_JOB_PHASE_FAILED
        && Times.compare(job.getLostAt(), owner.getStatus().getSince()) >= 0;
  }
}
