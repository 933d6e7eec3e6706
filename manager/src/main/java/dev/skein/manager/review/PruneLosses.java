package dev.skein.manager.review;

import dev.skein.manager.volume.admission.MountWarnings;
import dev.skein.model.vm.Vms;
import dev.skein.model.volume.DataMount;
import dev.skein.proto.v1.Loss;
import dev.skein.proto.v1.LossType;
import dev.skein.proto.v1.Service;
import dev.skein.state.ClusterState;
import java.util.ArrayList;
import java.util.List;

/// Finds the services with data among those that a deployment prunes. Pure.
final class PruneLosses {
  private PruneLosses() {}

  static List<Loss> of(ClusterState before, ClusterState after, List<String> pruned) {
    var losses = new ArrayList<Loss>();
    for (var name : pruned) {
      var service = before.serviceByName(name);
      var data = service == null ? List.<String>of() : data(before, after, service);
      if (!data.isEmpty()) {
        losses.add(
            Losses.of(
                LossType.LOSS_TYPE_PRUNE,
                name,
                "--prune removes service %s, which has data in %s",
                name,
                data.getFirst()));
      }
    }
    return losses;
  }

  private static List<String> data(ClusterState before, ClusterState after, Service service) {
    var task = service.getSpec().getTaskTemplate();
    var data = new ArrayList<String>();
    DataMount.written(task).stream()
        .filter(mount -> !keepsAWriter(before, after, mount))
        .forEach(mount -> data.add("the " + mount.describe()));
    if (MountWarnings.handsOnAnonymousData(before, service)) {
      data.add("an anonymous volume");
    }
    if (Vms.hasDisk(task)) {
      data.add("its disk");
    }
    return data;
  }

  /// A service that only now mounts the data doesn't count: it may be of another project.
  private static boolean keepsAWriter(ClusterState before, ClusterState after, DataMount mount) {
    return before.services().values().stream()
        .filter(other -> writes(other, mount))
        .map(other -> after.serviceByName(other.getSpec().getName()))
        .anyMatch(next -> next != null && writes(next, mount));
  }

  private static boolean writes(Service service, DataMount mount) {
    return !service.getPendingDelete()
        && DataMount.written(service.getSpec().getTaskTemplate()).stream()
            .anyMatch(mount::isSameAs);
  }
}
