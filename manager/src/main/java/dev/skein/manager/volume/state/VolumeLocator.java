package dev.skein.manager.volume.state;

import dev.skein.manager.node.NodeNames;
import dev.skein.model.service.Defaults;
import dev.skein.model.service.RuntimeKind;
import dev.skein.model.task.TaskStates;
import dev.skein.model.vm.Vms;
import dev.skein.model.volume.AnonymousVolumes;
import dev.skein.model.volume.DataMount;
import dev.skein.model.volume.NodePaths;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.TaskSpec;
import dev.skein.proto.v1.VolumeClaim;
import dev.skein.proto.v1.VolumeJobType;
import dev.skein.state.ClusterState;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/// Finds the node to which a replica must return because its data is there. Pure.
public final class VolumeLocator {

  /// The highest slot that gets a home.
  public static final int SLOT_MAX = 1_000;

  private VolumeLocator() {}

  /// The node that has a replica's volume. The node may have been removed.
  public record Home(Node node, VolumeClaim claim) {
    /// The volume's name or the path, without placeholders.
    public String volume(ClusterState state, int slot) {
      return VolumeGroup.name(state, node.getId(), claim, slot);
    }

    /// Whether the node is lost, and the volume has a complete standby.
    public boolean canFailOver(ClusterState state, int slot) {
      var standby = VolumeStandbys.best(state, node.getId(), volume(state, slot));
      return standby != null && standby.hasRound() && VolumeJobs.isLost(state, node.getId());
    }

    /// Says that the replica waits for this removed node, and names the ways out.
    public String afterRemoval(ClusterState state, int slot) {
      if (canFailOver(state, slot)) {
        return "%s.%d has its data in the %s, and waits until that machine joins again or \"skein volume failover %s\" starts it with its standby"
            .formatted(claim.getService(), slot, describe(state, slot), volume(state, slot));
      }
      return "%1$s.%2$d has its data in the %3$s on node %4$s, and waits until that machine joins again or a backup is restored (\"skein volume restore --lost %4$s\"); %5$s"
          .formatted(
              claim.getService(),
              slot,
              NodePaths.describe(volume(state, slot)),
              NodeNames.of(node),
              abandonAdvice(slot));
    }

    /// Names the command that lets the replica start without this data.
    public String abandonAdvice(int slot) {
      return "\"skein volume abandon %s.%d\" lets it start without the data"
          .formatted(claim.getService(), slot);
    }

    /// Names the ways out for a replica whose constraints exclude this node.
    public String exclusionAdvice(ClusterState state, int slot) {
      var volume = volume(state, slot);
      var canMove =
          !NodePaths.isPath(volume)
              && VolumeGroup.of(state, node.getId(), volume).obstacle(VolumeGroup.Need.MOVE)
                  == null;
      return canMove
          ? "\"skein service update --move-volumes %s\" moves the data to a node that satisfies it, and %s"
              .formatted(claim.getService(), abandonAdvice(slot))
          : abandonAdvice(slot);
    }

    /// Whether a move is taking the volume to another node.
    public boolean isMoving(ClusterState state, int slot) {
      var job = VolumeJobs.of(state, node.getId(), List.of(volume(state, slot)));
      return job != null
          && job.getType() == VolumeJobType.VOLUME_JOB_TYPE_MOVE
          && job.getSourceNodeId().equals(node.getId())
          && !VolumeJobs.isFinished(job);
    }

    /// Describes the home, for example `volume data on node w1`.
    public String describe(ClusterState state, int slot) {
      return NodePaths.describe(volume(state, slot)) + " on node " + NodeNames.of(node);
    }
  }

  /// Returns the volumes in which tasks keep data on their node for their successors. This excludes
  /// anonymous volumes, those named after one task, and those on a server or in memory.
  public static List<String> volumesOf(TaskSpec spec) {
    return DataMount.of(spec).stream()
        .filter(mount -> mount.storage() == DataMount.Storage.NODE_VOLUME)
        .map(mount -> mount.spec().getSource())
        .distinct()
        .toList();
  }

  /// The paths of their node to which the tasks of a service may write.
  public static List<String> pathsOf(ClusterState state, Service service, TaskSpec spec) {
    var paths = NodePaths.of(spec);
    return paths.keySet().stream()
        .filter(path -> paths.getOrDefault(path, false) && !DataMount.isPerTask(path))
        .filter(path -> !service.getSharesList().contains(path))
        .toList();
  }

  /// Whether the service's replicas hand on their anonymous volumes. Each scheduled or one-off run
  /// is like a new container, and may overlap with the last.
  public static boolean handsOn(ClusterState state, Service service) {
    return handsOn(service);
  }

  static boolean handsOn(Service service) {
    var spec = service.getSpec();
    return RuntimeKind.of(spec.getTaskTemplate()) == RuntimeKind.CONTAINER
        && !AnonymousVolumes.areDiscarded(spec)
        && !spec.hasSchedule()
        && !service.hasOneOff();
  }

  /// Returns the claim sources for those of a node's volumes that are a replica's anonymous
  /// volumes.
  public static List<String> anonymous(Service service, int slot, List<String> volumes) {
    var name = service.getSpec().getName();
    return volumes.stream()
        .filter(volume -> volume.startsWith(name))
        .filter(volume -> AnonymousVolumes.isOf(volume, name, slot) && mounts(service, volume))
        .map(volume -> AnonymousVolumes.source(name, volume))
        .toList();
  }

  /// Whether the service's present spec uses the source of one of its claims.
  public static boolean mounts(Service service, String source) {
    return mounts(service, service.getSpec().getTaskTemplate(), source);
  }

  private static boolean mounts(Service service, TaskSpec spec, String source) {
    if (NodePaths.isPath(source)) {
      return NodePaths.of(spec).keySet().stream().anyMatch(it -> NodePaths.overlap(it, source));
    }
    // The managers don't know the image's volumes, so only another mount ends an anonymous volume.
    return volumesOf(spec).contains(source)
        || (AnonymousVolumes.isName(source)
            && (AnonymousVolumes.isDisk(source) ? Vms.keepsDisks(service) : handsOn(service))
            && !AnonymousVolumes.isReplaced(source, spec.getContainerSpec().getMountsList()));
  }

  /// Whether the service has a replica in the slot. Scaling down may have left a slot whose number
  /// exceeds the number of replicas.
  public static boolean mayRun(ClusterState state, Service service, int slot) {
    return !Defaults.isReplicated(service.getSpec())
        || slot <= Math.max(1, Defaults.replicas(service.getSpec()))
        || service.getStoppedSlotsList().contains(slot)
        || state.tasksOfSlot(service.getId(), slot).stream().anyMatch(TaskStates::wantsToRun);
  }

  /// The homes that a service's own claims give its replicas, by slot. A named volume counts first.
  /// Constraints play no part: a replica whose node they exclude waits.
  ///
  /// @param spec the revision whose tasks are to be placed
  public static Map<Integer, Home> of(ClusterState state, Service service, TaskSpec spec) {
    var holders = VolumeClaimHolders.of(state, service.getSpec().getName());
    if (service.getSpec().getVolumeRoaming() || holders.isEmpty()) {
      return Map.of();
    }
    var volumes = volumesOf(spec);
    var homes = new HashMap<Integer, Home>();
    for (var node : holders) {
      for (var claim : node.getVolumeClaimsList()) {
        if (claim.getService().equals(service.getSpec().getName())
            && mounts(service, spec, claim.getVolume())) {
          var home = new Home(node, claim);
          var isNamed = volumes.contains(claim.getVolume());
          for (var slot : claim.getSlotsList()) {
            if (!AbandonedVolumes.isReleased(service, slot, node)) {
              homes.merge(
                  slot,
                  home,
                  (old, _) -> isNamed && !volumes.contains(old.claim.getVolume()) ? home : old);
            }
          }
        }
      }
    }
    return homes;
  }
}
