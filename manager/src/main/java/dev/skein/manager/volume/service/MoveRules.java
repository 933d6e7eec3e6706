package dev.skein.manager.volume.service;

import static dev.skein.manager.rpc.Rejection.invalid;
import static dev.skein.manager.rpc.Rejection.precondition;

import dev.skein.common.time.Times;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.volume.plan.VolumeJobRules;
import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.model.node.NodeStates;
import dev.skein.proto.v1.MoveVolumeRequest;
import dev.skein.proto.v1.StoredVolume;
import dev.skein.proto.v1.VolumeInventory;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.proto.v1.VolumeJobType;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;

/// Refuses a user's move that would fail, before anything is copied. Pure.
final class MoveRules {
  private static final int KEEP_OLD_DAYS_MAX = 365;
  private static final int RATE_MIN = 1_024;

  /// The target must have this much more room than the volumes take, which may grow meanwhile.
  private static final int RESERVE_PERCENT = 10;

  private MoveRules() {}

  /// A job with the request's settings.
  static VolumeJob.Builder draft(MoveVolumeRequest request) throws Rejection {
    var rate = request.getBytesPerSecond();
    if (rate != 0 && rate < RATE_MIN) {
      throw invalid(
          "a rate of %d bytes a second is below the least of 1k: give a unit, as in 50m", rate);
    }
    var keep = request.hasKeepOld() ? request.getKeepOld() : Times.proto(VolumeJobs.KEEP_OLD);
    if (keep.getSeconds() < 0
        || keep.getNanos() < 0
        || keep.getSeconds() > Duration.ofDays(KEEP_OLD_DAYS_MAX).toSeconds()) {
      throw invalid("the old copy can be kept for 0 to %d days", KEEP_OLD_DAYS_MAX);
    }
    return VolumeJob.newBuilder()
        .setType(VolumeJobType.VOLUME_JOB_TYPE_MOVE)
        .setBytesPerSecond(rate)
        .setKeepOld(keep)
        .setSpare(!request.hasKeepOld() || Times.duration(keep).isZero())
        .setVerifyAll(request.getVerifyAll());
  }

  /// Returns the job, checked as far as the state allows.
  ///
  /// @param draft has its source and its target
  static VolumeJob job(ClusterState state, VolumeJob draft, String volume, Instant now)
      throws Rejection {
    var group = VolumeGroup.of(state, draft.getSourceNodeId(), volume);
    var name = VolumeJobs.nodeName(state, draft.getTargetNodeId());
    if (draft.getTargetNodeId().equals(draft.getSourceNodeId())) {
      throw precondition("volume %s is on node %s already", volume, name);
    }
    var target = state.node(draft.getTargetNodeId());
    if (target != null && !NodeStates.isActive(target)) {
      throw precondition(
          "node %s is paused or drained: run \"skein node update --availability active %s\" first",
          name, name);
    }
    return new VolumeJobRules(state, now).begin(draft.toBuilder(), group);
  }

  /// Checks the job against its nodes' inventories, and returns the size of its volumes.
  static long bytes(
      ClusterState state, VolumeJob job, VolumeInventory source, VolumeInventory target)
      throws Rejection {
    var from = VolumeJobs.nodeName(state, job.getSourceNodeId());
    var to = VolumeJobs.nodeName(state, job.getTargetNodeId());
    var bytes = 0L;
    var files = 0L;
    for (var name : job.getVolumesList()) {
      var volume = movable(source, name, from);
      if (VolumeFinder.stored(target, name) != null) {
        throw precondition(
            "node %s has a volume %s of its own, which a move never overwrites: if you don't need"
                + " its data, run \"skein volume rm --node self %s\" on that node",
            to, name, name);
      }
      bytes += volume.getBytes();
      files += volume.getFiles();
    }
    var standby = state.objects(Kinds.VOLUME_JOB).get(job.getStandbyId());
    // The inventory tells only the room in the data root.
    if ((standby != null && standby.hasRound()) || !job.getDisk().isEmpty()) {
      return bytes;
    }
    var coming =
        VolumeJobs.unfinished(state).stream()
            .filter(other -> other.getTargetNodeId().equals(job.getTargetNodeId()))
            .filter(other -> other.getTargetDone() == VolumeJobPhase.VOLUME_JOB_PHASE_UNSPECIFIED)
            .mapToLong(VolumeJob::getBytes)
            .sum();
    var free = Math.max(0, target.getFreeBytes() - coming);
    if (withReserve(bytes) > free) {
      throw precondition(
          "node %s has no room: the move needs %d MiB, with a reserve of %d%%, and %d MiB are"
              + " free%s",
          to,
          Math.ceilDiv(withReserve(bytes), 1 << 20),
          RESERVE_PERCENT,
          free >> 20,
          coming == 0 ? "" : " once other jobs have copied all their data");
    }
    if (withReserve(files) > target.getFreeFiles()) {
      throw precondition(
          "node %s has no room: the move needs %d inodes, with a reserve of %d%%, and %d are free",
          to, withReserve(files), RESERVE_PERCENT, target.getFreeFiles());
    }
    return bytes;
  }

  private static StoredVolume movable(VolumeInventory source, String name, String node)
      throws Rejection {
    var volume = VolumeFinder.stored(source, name);
    if (volume == null) {
      throw precondition(
          "the replicas also need volume %s, which node %s lacks: run \"skein volume create %s\""
              + " there",
          name, node, name);
    }
    if (volume.getExternal()) {
      throw precondition(
          "volume %s has driver options, so its files are not Skein's to move", name);
    }
    if (volume.getAnonymous()) {
      throw precondition(
          "volume %s is anonymous: it belongs to one container, and ends with it", name);
    }
    if (volume.getContainersCount() > 0) {
      throw precondition(
          "container %s on node %s uses volume %s, and is no task that could move along: stop it"
              + " first",
          volume.getContainers(0), node, name);
    }
    if (volume.getBytes() < 0) {
      throw precondition("node %s can't measure volume %s: see its log", node, name);
    }
    return volume;
  }

  private static long withReserve(long amount) {
    return amount + amount * RESERVE_PERCENT / 100;
  }

  /// Says what moves besides the named volume and its only replica.
  static List<String> warnings(VolumeJob job, String volume) {
    var warnings = new ArrayList<String>();
    var others = job.getVolumesList().stream().filter(name -> !name.equals(volume)).toList();
    if (!others.isEmpty()) {
      warnings.add(
          "these volumes move along, because the same replicas use them: "
              + String.join(", ", others));
    }
    var replicas = VolumeGroup.replicas(job.getClaimsList());
    if (replicas.size() > 1) {
      warnings.add("these replicas stop and move together: " + String.join(", ", replicas));
    }
    return warnings;
  }
}
