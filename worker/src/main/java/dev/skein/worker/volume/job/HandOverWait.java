package dev.skein.worker.volume.job;

import dev.skein.model.volume.StandbySettings;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.proto.v1.VolumeJobType;
import dev.skein.proto.v1.VolumeOrder;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/// Decides for how long a machine that shuts down waits for its volumes, once its tasks have ended.
/// It has no thread, clock or I/O. Not thread-safe.
public final class HandOverWait {
  /// The package's unit allows 15 minutes for the whole shutdown.
  static final Duration LIMIT = Duration.ofMinutes(10);

  /// How long the machine waits while nothing is under way. It covers the pause between two tries.
  static final Duration PATIENCE = Duration.ofSeconds(15);

  private final String nodeId;
  private final Instant began;
  private Instant activeAt;

  /// The owner's rounds, by the ids of their standbys.
  ///
  /// @param sending those that are under way
  /// @param sent those that began after the tasks had ended, and are over
  public record Rounds(Set<String> sending, Set<String> sent) {}

  public HandOverWait(String nodeId, Instant now) {
    this.nodeId = nodeId;
    began = now;
    activeAt = now;
  }

  /// Returns the volumes that still lack their hand-over or their last round.
  public List<String> pending(List<VolumeOrder> orders, Rounds rounds) {
    return awaited(orders, rounds)
        .flatMap(job -> job.getVolumesList().stream())
        .distinct()
        .toList();
  }

  /// Takes the next look at the node.
  ///
  /// @param connected whether the node has a session with the leader
  public boolean isOver(List<VolumeOrder> orders, Rounds rounds, boolean connected, Instant now) {
    var awaited = awaited(orders, rounds).toList();
    if (awaited.stream().anyMatch(job -> isUnderWay(job, rounds, connected))) {
      activeAt = now;
    }
    return awaited.isEmpty()
        || !now.isBefore(activeAt.plus(PATIENCE))
        || !now.isBefore(began.plus(LIMIT));
  }

  private static boolean isUnderWay(VolumeJob job, Rounds rounds, boolean connected) {
    return StandbySettings.isStandby(job)
        ? rounds.sending.contains(job.getId()) && !rounds.sent.contains(job.getId())
        : connected;
  }

  private Stream<VolumeJob> awaited(List<VolumeOrder> orders, Rounds rounds) {
    return orders.stream()
        .filter(order -> order.getJob().getSourceNodeId().equals(nodeId))
        .filter(order -> movesToStandby(order.getJob()) || lacksLastRound(order, rounds))
        .map(VolumeOrder::getJob);
  }

  private static boolean movesToStandby(VolumeJob job) {
    return job.getType() == VolumeJobType.VOLUME_JOB_TYPE_MOVE
        && !job.getStandbyId().isEmpty()
        && job.getPhase() != VolumeJobPhase.VOLUME_JOB_PHASE_FAILED
        && job.getSourceDoneValue() < VolumeJobPhase.VOLUME_JOB_PHASE_SWITCHING_VALUE;
  }

  /// A standby with automatic failover expects a move, which ends it.
  private static boolean lacksLastRound(VolumeOrder order, Rounds rounds) {
    var job = order.getJob();
    return order.getLastRound()
        && StandbySteps.repeats(job)
        && (job.getStandby().getFailover() || !rounds.sent.contains(job.getId()));
  }
}
