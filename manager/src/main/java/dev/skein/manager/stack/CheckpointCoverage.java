package dev.skein.manager.stack;

import dev.skein.manager.access.write.DeployerRights;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.manager.volume.state.OutsideMount;
import dev.skein.manager.volume.state.VolumeClaimHolders;
import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.manager.volume.state.VolumeLocator;
import dev.skein.model.volume.AnonymousVolumes;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.StackRevisionOrBuilder;
import dev.skein.proto.v1.VolumeClaim;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/// Finds the volumes that a stack's checkpoint holds: those of its present replicas, unless a
/// return to them is impossible or would take data from others. Made for one state.
final class CheckpointCoverage {
  private final ClusterState state;
  private final String stack;
  private final StackRevisionOrBuilder revision;
  private final List<VolumeGroup> groups = new ArrayList<>();
  private final Map<String, String> omitted = new TreeMap<>();

  /// A present replica's use of a volume. Those of global services have the slot 0.
  private record Use(Service service, VolumeClaim claim, String volume) {
    boolean writes() {
      return service.getSpec().getTaskTemplate().getContainerSpec().getMountsList().stream()
          .anyMatch(mount -> mount.getSource().equals(claim.getVolume()) && !mount.getReadOnly());
    }

    /// Volumes with driver options are reviewed by their targets, which users can exclude.
    boolean writesToNode() {
      return AnonymousVolumes.isName(volume)
          || (writes()
              && OutsideMount.of(service.getSpec()).stream()
                  .noneMatch(mount -> mount.source().equals(claim.getVolume())));
    }
  }

  /// @param revision has the rights of a deployer who asks
  CheckpointCoverage(ClusterState state, String stack, StackRevisionOrBuilder revision) {
    this.state = state;
    this.stack = stack;
    this.revision = revision;
    for (var node : VolumeClaimHolders.of(state)) {
      VolumeGroup.allOn(state, node.getId()).forEach(this::add);
    }
  }

  /// The groups, with only the volumes to keep.
  List<VolumeGroup> groups() {
    return groups;
  }

  /// Why each other volume that the stack writes to is left out, by its name.
  Map<String, String> omitted() {
    return omitted;
  }

  /// An anonymous volume belongs to its replica, and so to the stack.
  void requireRights(String volume) throws Rejection {
    if (revision.hasDeployer() && !AnonymousVolumes.isName(volume)) {
      new DeployerRights(revision.getDeployer(), state, state).requireOwnVolume(volume);
    }
  }

  private void add(VolumeGroup group) {
    var uses = uses(group);
    var volumes = new TreeSet<String>();
    for (var use : uses.stream().filter(this::isOwn).toList()) {
      var reason = obstacle(use.volume, group, uses);
      if (reason == null) {
        volumes.add(use.volume);
      } else if (use.writesToNode()) {
        omitted.put(use.volume, reason);
      }
    }
    var claims =
        uses.stream()
            .filter(use -> volumes.contains(use.volume) && use.claim.getSlots(0) > 0)
            .map(Use::claim)
            .distinct()
            .toList();
    if (!volumes.isEmpty()) {
      groups.add(
          new VolumeGroup(group.nodeId(), List.copyOf(volumes), claims, group.tasks(), Map.of()));
    }
  }

  private boolean isOwn(Use use) {
    return Stacks.owner(Kinds.SERVICE, use.service).equals(stack);
  }

  private @Nullable String obstacle(String volume, VolumeGroup group, List<Use> uses) {
    try {
      requireRights(volume);
    } catch (Rejection _) {
      return "it belongs to none of your stacks";
    }
    return uses.stream().anyMatch(use -> use.volume.equals(volume) && !isOwn(use) && use.writes())
        ? "a service outside the stack writes to it"
        : group.obstacle(VolumeGroup.Need.STOP);
  }

  private List<Use> uses(VolumeGroup group) {
    var claims = new ArrayList<>(group.claims());
    for (var task : group.tasks()) {
      var service = state.service(task.getServiceId());
      if (service != null && task.getSlot() == 0) {
        var claim = VolumeClaim.newBuilder().setService(service.getSpec().getName()).addSlots(0);
        VolumeGroup.volumesOf(state, task, group.nodeId())
            .forEach(volume -> claims.add(claim.setVolume(volume).build()));
      }
    }
    var uses = new ArrayList<Use>();
    for (var claim : claims) {
      var service = state.serviceByName(claim.getService());
      for (var slot : claim.getSlotsList()) {
        if (service != null && (slot == 0 || isPresent(service, claim, slot))) {
          uses.add(new Use(service, claim, VolumeGroup.name(state, group.nodeId(), claim, slot)));
        }
      }
    }
    return uses;
  }

  /// Claims outlive their mounts and their slots.
  private boolean isPresent(Service service, VolumeClaim claim, int slot) {
    return VolumeLocator.mounts(service, claim.getVolume())
        && (service.getStoppedSlotsList().contains(slot)
            || !state.tasksOfSlot(service.getId(), slot).isEmpty());
  }
}
