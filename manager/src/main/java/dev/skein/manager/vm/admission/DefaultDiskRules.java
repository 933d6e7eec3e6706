package dev.skein.manager.vm.admission;

import static dev.skein.manager.rpc.Rejection.invalid;

import dev.skein.manager.node.NodeNames;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.vm.state.KeptDisks;
import dev.skein.model.task.TaskStates;
import dev.skein.model.vm.Vms;
import dev.skein.model.volume.AnonymousVolumes;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.state.ClusterState;

/// The rules for a VM or system container that names no volume for its disk. Pure.
final class DefaultDiskRules {
  private static final String DISCARD =
      "--volume-discard (x-skein.volume_discard; Docker: label %s=true)"
          .formatted(AnonymousVolumes.DISCARD_LABEL);

  private DefaultDiskRules() {}

  /// @param before empty for a new service
  static void check(ClusterState state, ServiceSpec before, ServiceSpec spec) throws Rejection {
    if (!KeptDisks.canKeepByDefault(state)) {
      return;
    }
    if (discardsUndeclared(spec) && !discardsUndeclared(before)) {
      throw invalid(
          "the order start-first would run two tasks of %s on one disk: use stop-first, or give"
              + " each task a new disk with %s",
          spec.getName(), DISCARD);
    }
    if (keeps(spec) && !(keeps(before) && VmImageRules.isSame(image(before), image(spec)))) {
      checkImage(state, before, spec);
    }
  }

  private static boolean keeps(ServiceSpec spec) {
    return KeptDisks.keepsByDefault(Service.newBuilder().setSpec(spec).build());
  }

  private static boolean discardsUndeclared(ServiceSpec spec) {
    return Vms.startsFirst(spec)
        && keeps(spec.toBuilder().clearUpdateConfig().clearRollbackConfig().build());
  }

  private static void checkImage(ClusterState state, ServiceSpec before, ServiceSpec spec)
      throws Rejection {
    var name = spec.getName();
    var stored = state.serviceByName(name);
    if (stored != null
        && keeps(before)
        && state.tasksOfService(stored.getId()).stream()
            .anyMatch(task -> TaskStates.isLive(task) && task.getStatus().hasContainerStatus())) {
      throw invalid(
          "service %s can't change its image: its disk holds only the guest's changes to %s."
              + " Upgrade inside the guest, or begin anew from the new image: --keep-disk VOLUME"
              + " leaves the old disk on its node, and %s with --accept-losses data gives it up",
          name, image(before), DISCARD);
    }
    for (var node : state.nodesWithAnonymousVolumesOf(name)) {
      for (var disk : node.getDescription().getKeptDisksList()) {
        if (!disk.getOldCopy()
            && AnonymousVolumes.isOf(disk.getVolume(), name)
            && !VmImageRules.isSame(disk.getImage(), image(spec))) {
          throw invalid(
              "service %s can't use this image: its disk, the volume %s on node %s, holds changes"
                  + " to %s. Use that image, or begin anew with --keep-disk VOLUME, or with %s"
                  + " and --accept-losses data",
              name, disk.getVolume(), NodeNames.of(node), disk.getImage(), DISCARD);
        }
      }
    }
  }

  private static String image(ServiceSpec spec) {
    return spec.getTaskTemplate().getContainerSpec().getImage();
  }
}
