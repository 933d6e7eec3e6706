package dev.skein.manager.review;

import dev.skein.manager.vm.admission.DiskWarnings;
import dev.skein.manager.volume.admission.VolumeWarnings;
import dev.skein.proto.v1.Loss;
import dev.skein.proto.v1.LossType;
import dev.skein.state.ClusterState;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;

/// Lists what a change takes away or exposes. Pure.
public final class ChangeReview {
  private ChangeReview() {}

  /// Compares the state before a change with the state after it.
  public static List<Loss> of(ClusterState before, ClusterState after) {
    return of(before, after, Map.of());
  }

  /// Compares the states around a change that updates its services in a certain order.
  ///
  /// @param dependencies the names of the services that each service waits for
  public static List<Loss> of(
      ClusterState before, ClusterState after, Map<String, Set<String>> dependencies) {
    var changed = ChangedService.between(before, after);
    var losses = new ArrayList<>(RouteLosses.of(before, after, changed));
    changed.forEach(service -> losses.addAll(ServiceLosses.of(after, service)));
    losses.addAll(SuccessorLosses.of(after, changed, dependencies));
    losses.addAll(SecretLosses.of(before, after, changed));
    var services = changed.stream().map(ChangedService::is).toList();
    Stream.concat(
            VolumeWarnings.parted(before, after, services).stream(),
            DiskWarnings.between(before, after).stream())
        .forEach(text -> losses.add(Losses.of(LossType.LOSS_TYPE_DATA, "", "%s", text)));
    return losses.stream().distinct().toList();
  }
}
