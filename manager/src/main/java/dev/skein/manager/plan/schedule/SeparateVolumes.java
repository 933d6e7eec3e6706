package dev.skein.manager.plan.schedule;

import dev.skein.manager.service.state.Slot;
import dev.skein.manager.service.state.SlotHistory;
import dev.skein.manager.service.state.WorkloadGroups;
import dev.skein.manager.volume.state.AbandonedVolumes;
import dev.skein.manager.volume.state.Shares;
import dev.skein.manager.volume.state.WrittenFiles;
import dev.skein.model.replica.VolumeSharing;
import dev.skein.model.service.Defaults;
import dev.skein.model.service.Mode;
import dev.skein.model.task.TaskStates;
import dev.skein.model.volume.DataMount;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.state.ClusterState;
import dev.skein.state.SpecRevisions;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;

/// Keeps a replica that needs its own data off the nodes where another replica of its service, or
/// another member of its cluster, has the same volume or path. Made for one state.
final class SeparateVolumes {
  private final ClusterState state;
  // For each revision: the ids of the services to keep away from, each with the sources concerned.
  private final Map<NodeReservations.Group, Map<String, Set<String>>> rivals = new HashMap<>();

  SeparateVolumes(ClusterState state) {
    this.state = state;
  }

  @SuppressWarnings("ReferenceEquality") // States are immutable, and too large to compare.
  boolean isFor(ClusterState other) {
    return state == other;
  }

  /// Whether the task would write to another replica's data on the node.
  ///
  /// @param written the writable mounts of the task's revision
  /// @param isOnNode tests whether a service, by its id, has or is about to get a task there
  boolean isTaken(Node node, Task task, List<DataMount> written, Predicate<String> isOnNode) {
    var service = state.service(task.getServiceId());
    if (service == null) {
      return false;
    }
    var others = rivalsOf(service, task, written);
    if (others.isEmpty()) {
      return false;
    }
    // Claims don't bind roaming replicas, and a job's slots leave their data when they complete.
    var isPinned = !service.getSpec().getVolumeRoaming() && !Mode.of(service.getSpec()).isJob();
    var hasOwnClaim = false;
    var hasOtherClaim = false;
    for (var claim : node.getVolumeClaimsList()) {
      var owner = isPinned ? state.serviceByName(claim.getService()) : null;
      if (owner == null) {
        continue;
      }
      var isContested = others.getOrDefault(owner.getId(), Set.of()).contains(claim.getVolume());
      for (var slot : claim.getSlotsList()) {
        if (!AbandonedVolumes.isReleased(owner, slot, node)) {
          var isOwn = owner.getId().equals(service.getId()) && slot == task.getSlot();
          hasOwnClaim |= isOwn && (isContested || !others.containsKey(service.getId()));
          hasOtherClaim |= !isOwn && isContested;
        }
      }
    }
    return ((hasOtherClaim && !hasOwnClaim) || others.keySet().stream().anyMatch(isOnNode))
        && (!continuesOn(node, task, hasOwnClaim)
            || (!hasOwnClaim && joinsOtherWriter(node, service, task, hasOtherClaim)));
  }

  /// Replicas can meet on a node while their spec has no such mount. Only the first to get the
  /// mount may stay.
  private boolean joinsOtherWriter(Node node, Service service, Task task, boolean hasOtherClaim) {
    var sources = rivals.getOrDefault(ClusterOccupancy.group(task), Map.of()).get(service.getId());
    Predicate<Task> writes =
        each ->
            sources != null
                && DataMount.written(SpecRevisions.template(service, each.getSpecVersion()))
                    .stream()
                    .anyMatch(mount -> sources.contains(mount.source()));
    var hasWritten =
        Slot.of(task).tasks(state).stream()
            .anyMatch(old -> old.getNodeId().equals(node.getId()) && writes.test(old));
    return !hasWritten
        && (hasOtherClaim
            || state.tasksOfService(service.getId()).stream()
                .filter(other -> other.getSlot() != task.getSlot() && TaskStates.isLive(other))
                .filter(other ->
                    other.getNodeId().equals(node.getId())
                        || (other.getHeldNodeId().equals(node.getId())
                            && other.getSlot() < task.getSlot()))
                .anyMatch(writes));
  }

  /// A successor takes its predecessor's place, which adds no writer. Replicas that have shared a
  /// volume since an earlier release thus keep running.
  private boolean continuesOn(Node node, Task task, boolean hasOwnClaim) {
    return task.getHeldNodeId().equals(node.getId())
        || Slot.of(task).tasks(state).stream()
            .filter(old -> !SlotHistory.wasNeverAssigned(old))
            .anyMatch(old ->
                hasOwnClaim
                    || (old.getNodeId().equals(node.getId())
                        && !TaskStates.isTerminal(old.getStatus().getState())));
  }

  private Map<String, Set<String>> rivalsOf(Service service, Task task, List<DataMount> written) {
    return rivals.computeIfAbsent(ClusterOccupancy.group(task), _ -> findRivals(service, written));
  }

  private Map<String, Set<String>> findRivals(Service service, List<DataMount> written) {
    var found = new HashMap<String, Set<String>>();
    if (Mode.of(service.getSpec()).isPerNode()) {
      return found;
    }
    for (var member : WorkloadGroups.members(state, service)) {
      for (var mount : written) {
        var contested =
            !member.getId().equals(service.getId())
                ? WrittenFiles.findOverlapping(member, service, mount)
                : isPerNode(service, mount) ? List.of(mount) : List.<DataMount>of();
        contested.forEach(
            each -> found.computeIfAbsent(member.getId(), _ -> new HashSet<>()).add(each.source()));
      }
    }
    return found;
  }

  /// Members stay apart even on a path that only `--volume-roaming` calls a share.
  private static boolean isPerNode(Service service, DataMount mount) {
    var isShare = Shares.isShare(service, mount) && !WorkloadGroups.isClustered(service);
    return VolumeSharing.of(service.getSpec(), mount, isShare) == VolumeSharing.PER_NODE;
  }

  /// Returns the end of a waiting task's explanation; empty if it needs no data of its own.
  String advise(Task task, ClusterOccupancy occupancy) {
    var written = occupancy.requirementsOf(task, state).written();
    var service = state.service(task.getServiceId());
    if (service == null || rivalsOf(service, task, written).isEmpty()) {
      return "";
    }
    var spec = service.getSpec();
    var placed = occupancy.copiesOf(service.getId()).values().stream().mapToInt(it -> it).sum();
    var advice = "; each replica needs a node for its own data: add a node";
    if (!Defaults.isReplicated(spec) || placed < 1 || placed >= Defaults.replicas(spec)) {
      return advice;
    }
    return advice
        + (spec.hasAutoscale()
                ? ", or run \"skein service autoscale %1$s --min %2$d --max %2$d\""
                : ", or run \"skein service scale %s=%d\"")
            .formatted(spec.getName(), placed)
        + "; if it is only a cache, set --workload stateless, for a volume with --volume-roaming";
  }
}
