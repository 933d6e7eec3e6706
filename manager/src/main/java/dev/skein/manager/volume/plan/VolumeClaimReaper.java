package dev.skein.manager.volume.plan;

import dev.skein.common.time.Times;
import dev.skein.manager.plan.DirtyKey;
import dev.skein.manager.plan.DirtyKeys;
import dev.skein.manager.plan.Plan;
import dev.skein.manager.plan.Planner;
import dev.skein.manager.plan.RecordedWait;
import dev.skein.manager.volume.state.AbandonedVolumes;
import dev.skein.manager.volume.state.DeletedVolumes;
import dev.skein.manager.volume.state.VolumeClaimHolders;
import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.manager.volume.state.VolumeLocator;
import dev.skein.manager.volume.state.VolumeReferences;
import dev.skein.model.task.TaskStates;
import dev.skein.model.volume.Mounts;
import dev.skein.model.volume.NodePaths;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.VolumeClaim;
import dev.skein.proto.v1.VolumeJobType;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.stream.Stream;

/// Removes the claims of deleted volumes, so that a later service of the same name is free to run
/// anywhere. A claim stays while its service mounts the volume: that replica must not start
/// elsewhere because a disk has failed. Claims of host paths and of removed nodes stay too, because
/// nobody reports on their data.
public final class VolumeClaimReaper implements Planner {
  /// A node lists a volume that a move or a restore has brought within this time.
  static final Duration REPORT_DELAY_MAX = Duration.ofMinutes(1);

  @Override
  public Plan plan(ClusterState state, DirtyKeys dirty, Instant now) {
    var plan = Plan.builder();
    for (var id : dirty.services()) {
      var service = state.service(id);
      if (service != null && service.getAbandonedDataCount() > 0) {
        expireAbandonments(state, service, now, plan);
      }
    }
    // A claim may have lost its last user.
    var all =
        dirty.stacks()
            || dirty.volumeJobs()
            || dirty.cluster()
            || dirty.services().stream().anyMatch(id -> state.service(id) == null);
    if (!all && dirty.nodes().isEmpty()) {
      return plan.build();
    }
    for (var node : state.nodes().values()) {
      if (all
          || dirty.nodes().contains(node.getId())
          || node.getDescription().getFormerNodeIdsList().stream()
              .anyMatch(dirty.nodes()::contains)) {
        reap(state, node, now, plan);
      }
    }
    return plan.build();
  }

  private static void expireAbandonments(
      ClusterState state, Service service, Instant now, Plan.Builder plan) {
    var changed = service;
    for (var abandoned : service.getAbandonedDataList()) {
      if (!abandoned.getPending()) {
        continue;
      }
      var end =
          new RecordedWait(Times.instant(abandoned.getSince()), AbandonedVolumes.VALIDITY).end(now);
      var isBeingUsed =
          state.tasksOfSlot(service.getId(), abandoned.getSlot()).stream()
              .filter(task -> !abandoned.getTaskIdsList().contains(task.getId()))
              .anyMatch(TaskStates::isPlaced);
      if (now.isBefore(end) || isBeingUsed) {
        var next = now.isBefore(end) ? end : now.plus(REPORT_DELAY_MAX);
        plan.wake(new DirtyKey.OfService(service.getId()), next);
      } else {
        changed = AbandonedVolumes.without(changed, abandoned.getSlot());
      }
    }
    if (!changed.equals(service)) {
      plan.update(changed);
    }
  }

  private static void reap(ClusterState state, Node node, Instant now, Plan.Builder plan) {
    var kept = node.toBuilder().clearVolumeClaims();
    for (var claim : node.getVolumeClaimsList()) {
      var service = state.serviceByName(claim.getService());
      // Most claims are of this kind, and cost no search.
      if (service != null && VolumeLocator.mounts(service, claim.getVolume())) {
        kept.addVolumeClaims(claim);
        continue;
      }
      var slots =
          claim.getSlotsList().stream()
              .filter(slot -> !isDeleted(state, node, claim, slot))
              .toList();
      if (slots.size() == claim.getSlotsCount()
          || isUsed(state, claim)
          || isBeingInherited(state, node, claim)
          || isArriving(state, node, claim, now, plan)) {
        kept.addVolumeClaims(claim);
      } else if (!slots.isEmpty()) {
        kept.addVolumeClaims(claim.toBuilder().clearSlots().addAllSlots(slots));
      }
    }
    if (!kept.getVolumeClaimsList().equals(node.getVolumeClaimsList())) {
      plan.update(kept.build());
    }
  }

  private static boolean isDeleted(ClusterState state, Node node, VolumeClaim claim, int slot) {
    // A name that depends on labels can't be computed once the service or its labels are gone.
    if (NodePaths.isPath(claim.getVolume()) || claim.getVolume().contains(".Labels")) {
      return false;
    }
    var volume = VolumeGroup.name(state, node.getId(), claim, slot);
    return Mounts.isName(volume) && DeletedVolumes.isAbsent(node, volume);
  }

  /// Includes the services that are being removed or deployed, and one-off runs.
  private static boolean isUsed(ClusterState state, VolumeClaim claim) {
    return Stream.concat(
            state.services().values().stream(), VolumeReferences.services(state).stream())
        .filter(service ->
            claim.getService().equals(service.getSpec().getName())
                || claim.getService().equals(service.getOneOff().getService()))
        .anyMatch(service -> mountsInAnyRevision(service, claim.getVolume()));
  }

  private static boolean mountsInAnyRevision(Service service, String source) {
    return VolumeLocator.mounts(service, source)
        || service.getRevisionsList().stream()
            .anyMatch(revision -> VolumeLocator.volumesOf(revision.getTask()).contains(source));
  }

  /// [VolumeClaimPlanner] copies the claim from the host's former node until it sees it stored.
  private static boolean isBeingInherited(ClusterState state, Node node, VolumeClaim claim) {
    return node.getDescription().getFormerNodeIdsList().stream()
        .flatMap(id -> Stream.ofNullable(VolumeClaimHolders.find(state, id)))
        .anyMatch(former -> includes(former.getVolumeClaimsList(), claim));
  }

  /// Whether a job has the volume, or has brought it too recently for the node's list.
  private static boolean isArriving(
      ClusterState state, Node node, VolumeClaim claim, Instant now, Plan.Builder plan) {
    for (var job : state.objects(Kinds.VOLUME_JOB).values()) {
      if (job.getType() == VolumeJobType.VOLUME_JOB_TYPE_STANDBY
          || !includes(job.getClaimsList(), claim)) {
        continue;
      }
      if (!VolumeJobs.isFinished(job)) {
        return true;
      }
      var listedBy =
          new RecordedWait(Times.instant(job.getPhaseSince()), REPORT_DELAY_MAX).end(now);
      if (job.getTargetNodeId().equals(node.getId()) && now.isBefore(listedBy)) {
        plan.wake(new DirtyKey.OfNode(node.getId()), listedBy);
        return true;
      }
    }
    return false;
  }

  private static boolean includes(List<VolumeClaim> claims, VolumeClaim claim) {
    return claims.stream()
        .anyMatch(other ->
            other.getService().equals(claim.getService())
                && other.getVolume().equals(claim.getVolume()));
  }
}
