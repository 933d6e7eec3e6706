package dev.skein.manager.vm.state;

import dev.skein.manager.node.NodeNames;
import dev.skein.manager.volume.state.VolumeClaimHolders;
import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.manager.volume.state.VolumeLocator;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.image.ImageName;
import dev.skein.model.task.TaskStates;
import dev.skein.model.vm.Vms;
import dev.skein.model.volume.AnonymousVolumes;
import dev.skein.proto.v1.Feature;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskSpec;
import dev.skein.proto.v1.VolumeClaim;
import dev.skein.state.ClusterState;
import dev.skein.state.SpecRevisions;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;

/// The disks of VMs and the roots of system containers. Pure.
public final class KeptDisks {
  private KeptDisks() {}

  /// Returns the base images of the nodes' kept disks, each with a description of one such disk.
  public static Map<ImageName, String> images(ClusterState state) {
    var images = new HashMap<ImageName, String>();
    for (var node : VolumeClaimHolders.of(state)) {
      for (var disk : node.getDescription().getKeptDisksList()) {
        images.putIfAbsent(
            ImageName.parse(disk.getImage()),
            "the disk in the %s %s on node %s"
                .formatted(
                    disk.getOldCopy() ? "old copy" : "volume",
                    disk.getVolume(),
                    NodeNames.of(node)));
      }
    }
    return images;
  }

  /// The volume that keeps the service's disks, with its placeholders; "" if it discards them.
  public static String volume(Service service) {
    return keepsByDefault(service)
        ? AnonymousVolumes.diskSource(service.getSpec().getName())
        : Vms.keptVolume(service.getSpec().getTaskTemplate().getContainerSpec());
  }

  /// Whether each replica keeps its disk in an anonymous volume, because the spec names none.
  public static boolean keepsByDefault(Service service) {
    return keepsByDefault(service, service.getSpec().getTaskTemplate());
  }

  private static boolean keepsByDefault(Service service, TaskSpec revision) {
    return Vms.keepsDisks(service) && Vms.keptVolume(revision.getContainerSpec()).isEmpty();
  }

  /// Whether a task that is assigned now gets its replica's anonymous volume as its disk.
  public static boolean getsDefaultDisk(ClusterState state, Task task) {
    var service = state.service(task.getServiceId());
    return service != null
        && Vms.keepsDisks(service)
        && keepsByDefault(service, SpecRevisions.template(service, task.getSpecVersion()))
        && canKeepByDefault(state);
  }

  /// Whether the task was stopped with a disk outside any volume, which its replica is to keep.
  public static boolean leavesDiskToAdopt(ClusterState state, Service service, Task task) {
    if (TaskStates.wantsToRun(task) || task.getKeepsDisk() || !keepsByDefault(service)) {
      return false;
    }
    var own = SpecRevisions.template(service, task.getSpecVersion()).getContainerSpec();
    var image = service.getSpec().getTaskTemplate().getContainerSpec().getImage();
    return canKeepByDefault(state) && Vms.keptVolume(own).isEmpty() && own.getImage().equals(image);
  }

  /// Managers of the previous release can't record which tasks keep their disks.
  public static boolean canKeepByDefault(ClusterState state) {
    return FeatureLevels.level(state.cluster()) >= Feature.FEATURE_SAFE_DEFAULTS_VALUE;
  }

  /// Returns a spec with the mount of the service's default disk.
  public static TaskSpec withDefaultDisk(Service service, TaskSpec spec) {
    var changed = spec.toBuilder();
    changed
        .getContainerSpecBuilder()
        .addMountsBuilder()
        .setType(MountType.MOUNT_TYPE_VOLUME)
        .setSource(AnonymousVolumes.diskSource(service.getSpec().getName()))
        .setTarget(Vms.KEPT_TARGET);
    return changed.build();
  }

  /// Whether the task has started with a disk that no volume keeps, and is to go on.
  public static boolean isUnkept(Service service, Task task) {
    return !task.getKeepsDisk() && runsWithoutNamedDisk(service, task);
  }

  private static boolean runsWithoutNamedDisk(Service service, Task task) {
    var revision = SpecRevisions.find(service, task.getSpecVersion());
    return revision != null
        && Vms.hasDisk(revision.getTask())
        && Vms.keptVolume(revision.getTask().getContainerSpec()).isEmpty()
        && TaskStates.wantsToRun(task)
        && task.getStatus().hasContainerStatus()
        && !TaskStates.isTerminal(task.getStatus().getState());
  }

  /// Whether an empty volume for the service's disk begins with the image. A new service that names
  /// its volume must not take over the default disk of an earlier service.
  public static boolean adoptsNothing(Service service) {
    var named = Vms.keptVolume(service.getSpec().getTaskTemplate().getContainerSpec());
    return isExchanged(service) || (!service.hasPreviousSpec() && !named.isEmpty());
  }

  /// Whether the service's last change has exchanged one kept disk for another.
  public static boolean isExchanged(Service service) {
    var former = Vms.keptVolume(service.getPreviousSpec().getTaskTemplate().getContainerSpec());
    return !former.isEmpty() && !former.equals(volume(service));
  }

  /// The nodes on which the volume of a slot has a disk already. A claim counts too if the node's
  /// stored description may lack disks, as that of a removed or long absent node does.
  public static List<Node> holders(ClusterState state, Service service, int slot) {
    var name = service.getSpec().getName();
    var claim = VolumeClaim.newBuilder().setService(name).setVolume(volume(service)).build();
    Predicate<Node> lists =
        node ->
            node.getDescription().getKeptDisksList().stream()
                .anyMatch(disk ->
                    !disk.getOldCopy()
                        && disk.getVolume()
                            .equals(VolumeGroup.name(state, node.getId(), claim, slot)));
    return VolumeClaimHolders.of(state).stream()
        .filter(node -> lists.test(node) || (!listsAllDisks(node) && claims(node, service, slot)))
        .toList();
  }

  /// Whether the replica has had its kept disk on the node.
  public static boolean claims(Node node, Service service, int slot) {
    return node.getVolumeClaimsList().stream()
        .filter(claim -> claim.getService().equals(service.getSpec().getName()))
        .anyMatch(claim ->
            claim.getVolume().equals(volume(service)) && claim.getSlotsList().contains(slot));
  }

  private static boolean listsAllDisks(Node node) {
    var description = node.getDescription();
    return description.hasVolumes() && !description.getVolumes().getIncomplete();
  }

  /// Returns the nodes on which slots must start with kept disks that no task has claimed yet: the
  /// node where the volume has a disk, or else the node that runs the disk which the volume adopts.
  public static Map<Integer, String> homes(ClusterState state, Service service) {
    var homes = new HashMap<Integer, String>();
    var isDefault = keepsByDefault(service);
    if (volume(service).isEmpty() || (isDefault && !canKeepByDefault(state))) {
      return homes;
    }
    for (var task : state.tasksOfService(service.getId())) {
      var slot = task.getSlot();
      var isAdopted = isDefault ? isUnkept(service, task) : runsWithoutNamedDisk(service, task);
      if (slot > 0 && slot <= VolumeLocator.SLOT_MAX && isAdopted) {
        var holders = holders(state, service, slot).stream().map(Node::getId).toList();
        homes.put(
            slot,
            holders.isEmpty() || holders.contains(task.getNodeId())
                ? task.getNodeId()
                : holders.getFirst());
      }
    }
    return homes;
  }
}
