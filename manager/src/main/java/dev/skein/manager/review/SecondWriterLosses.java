package dev.skein.manager.review;

import static dev.skein.proto.v1.LossType.LOSS_TYPE_SECOND_WRITER;

import dev.skein.manager.service.state.WorkloadGroups;
import dev.skein.manager.volume.state.StartFirstWriters;
import dev.skein.model.volume.DataMount;
import dev.skein.proto.v1.Loss;
import dev.skein.proto.v1.Service;
import dev.skein.state.ClusterState;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Finds the changes that let start-first run two tasks on data that has a single writer. Only the
/// change that makes this choice needs consent, so later deployments don't. Pure.
final class SecondWriterLosses {
  private SecondWriterLosses() {}

  static List<Loss> of(ClusterState after, ChangedService changed) {
    var service = changed.is();
    if (service.getPendingDelete() || !StartFirstWriters.isStartFirst(service.getSpec())) {
      return List.of();
    }
    var was = changed.was();
    var chosenBy = was != null && StartFirstWriters.isStartFirst(was.getSpec()) ? was : null;
    var places = new ArrayList<String>();
    StartFirstWriters.findSingleWriterMounts(after, service.getSpec()).stream()
        .filter(mount -> !writes(chosenBy, mount))
        .forEach(mount -> places.add("on the " + mount.describe()));
    if (places.isEmpty()
        && WorkloadGroups.isClustered(service)
        && (chosenBy == null || !WorkloadGroups.isClustered(chosenBy))) {
      places.add("as one member of its cluster");
    }
    var name = service.getSpec().getName();
    return places.stream()
        .map(place ->
            Losses.of(
                LOSS_TYPE_SECOND_WRITER,
                name,
                "service %s: the order start-first runs two tasks at once %s: use stop-first for a"
                    + " database",
                name,
                place))
        .map(loss -> ConsentLabels.require(loss, List.of(changed)))
        .toList();
  }

  private static boolean writes(@Nullable Service service, DataMount mount) {
    return service != null
        && DataMount.written(service.getSpec().getTaskTemplate()).stream()
            .anyMatch(mount::isSameAs);
  }
}
