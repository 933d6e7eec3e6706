package dev.skein.manager.volume.query;

import dev.skein.common.time.Times;
import dev.skein.manager.upgrade.state.Reboots;
import dev.skein.manager.volume.plan.StandbyTargets;
import dev.skein.manager.volume.state.OwnerOutage;
import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.manager.volume.state.VolumeStandbys;
import dev.skein.model.volume.StandbyText;
import dev.skein.proto.v1.StandbyStatus;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeProgress;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import java.util.Objects;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Judges the standbys of volumes, for listings and problems. Made for one state; owned by one
/// thread.
public final class StandbyHealth {
  /// Covers a repeated round, a late report, and the nodes' work after a move or a failover.
  private static final Duration SLACK = Duration.ofSeconds(30);

  /// A first copy that receives nothing and reports no error needs attention only after this time.
  private static final Duration FIRST_COPY_MAX = Duration.ofHours(1);

  private final ClusterState state;
  private final Supplier<Map<String, VolumeProgress>> progress;
  private final Instant now;
  private @Nullable StandbyTargets targets;

  public StandbyHealth(
      ClusterState state, Supplier<Map<String, VolumeProgress>> progress, Instant now) {
    this.state = state;
    this.progress = progress;
    this.now = now;
  }

  /// Returns the status of the standby that one of the group's volumes has or should have.
  public StandbyStatus of(VolumeGroup group, String volume) {
    var status = StandbyStatus.newBuilder();
    var job = VolumeStandbys.best(state, group.nodeId(), volume);
    if (job == null) {
      return status.setProblem(whyNone(group, volume)).build();
    }
    status.setJobId(job.getId()).setNode(VolumeJobs.nodeName(state, job.getTargetNodeId()));
    if (job.hasRound()) {
      status.setRound(job.getRound()).setAge(Times.proto(StandbyText.age(job, now)));
    }
    if (VolumeJobs.isLost(state, job.getTargetNodeId())) {
      status.setProblem("node %s is down".formatted(status.getNode()));
    } else if (VolumeJobs.isLost(state, group.nodeId())) {
      // No round can help. The problem is that of the replica that waits.
      status.setCanFailOver(job.hasRound());
    } else {
      var delay = delay(job);
      status.setCanFailOver(job.hasRound() && OwnerOutage.of(state, group.nodeId()) != null);
      status.setProblem(delay.isEmpty() ? misfit(group, job) : delay);
    }
    return status.build();
  }

  private String whyNone(VolumeGroup group, String volume) {
    var reason = group.tasks().isEmpty() ? null : targets().whyNone(group);
    return reason == null || hasJustArrived(group, volume) ? "" : reason;
  }

  private boolean hasJustArrived(VolumeGroup group, String volume) {
    return state.objects(Kinds.VOLUME_JOB).values().stream()
        .filter(job -> job.getTargetNodeId().equals(group.nodeId()))
        .filter(job -> job.getVolumesList().contains(volume))
        .anyMatch(job -> now.isBefore(Times.instant(job.getPhaseSince()).plus(SLACK)));
  }

  /// Returns why the standby is too old, or "" if it is not.
  private String delay(VolumeJob job) {
    var error = job.getMessage();
    if (!job.hasRound()) {
      var running = Duration.between(Times.instant(job.getCreatedAt()), now);
      if (running.compareTo(error.isEmpty() ? FIRST_COPY_MAX : SLACK) <= 0) {
        return "";
      }
      if (!error.isEmpty()) {
        return "its first copy has failed: " + error;
      }
      // A stream that falls silent fails, so one with bytes is getting on.
      var told = progress.get().get(job.getId());
      return told != null && told.getBytesDone() > 0
          ? ""
          : "its first copy has not ended in " + StandbyText.time(running);
    }
    var every = Times.duration(job.getStandby().getEvery());
    // The second round sends all that has changed during the long first one.
    var round = job.getRound();
    var took = Times.duration(round.getTook()).multipliedBy(round.getNumber() == 1 ? 2 : 1);
    var limit = every.multipliedBy(2).plus(took).plus(SLACK);
    if (StandbyText.age(job, now).compareTo(limit) <= 0) {
      return "";
    }
    var other = VolumeJobs.of(state, job.getSourceNodeId(), job.getVolumesList());
    if (other != null && other.getStandbyId().equals(job.getId())) {
      // A move to the standby's node makes the rounds meanwhile, and has time limits of its own.
      return "";
    }
    return error.isEmpty() ? "its next round has not ended" : "its rounds fail: " + error;
  }

  /// Returns why a failover would be refused by a node that nothing replaces, or "".
  private String misfit(VolumeGroup group, VolumeJob job) {
    var node = Objects.requireNonNull(state.node(job.getTargetNodeId()));
    if (Reboots.isAtWork(state, node.getId())
        || VolumeJobs.of(state, group.nodeId(), group.volumes()) != null
        || VolumeStandbys.of(state, group.nodeId(), group.volumes()).size() > 1) {
      return "";
    }
    var refusal = targets().refusalOfFailover(group, node);
    return refusal == null ? "" : "its node could not run the replica: " + refusal;
  }

  /// Only a cluster with standbys pays for the trial placement.
  private StandbyTargets targets() {
    if (targets == null) {
      targets = new StandbyTargets(state);
    }
    return targets;
  }
}
