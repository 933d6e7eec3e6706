package dev.skein.manager.volume.state;

import dev.skein.proto.v1.AbandonedData;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Service;
import dev.skein.state.ClusterState;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;

/// Reads and writes a service's records of `skein volume abandon`. Pure.
public final class AbandonedVolumes {
  /// An unused `volume abandon` expires after this time. Otherwise, a brief outage months later
  /// would start the replica without its data.
  public static final Duration VALIDITY = Duration.ofHours(1);

  private AbandonedVolumes() {}

  /// Returns the slot's record, which names no node if the slot has abandoned nothing.
  public static AbandonedData find(Service service, int slot) {
    for (var i = 0; i < service.getAbandonedDataCount(); i++) {
      if (service.getAbandonedData(i).getSlot() == slot) {
        return service.getAbandonedData(i);
      }
    }
    return AbandonedData.getDefaultInstance();
  }

  /// Whether the replica's next task may start without the data on this node.
  public static boolean isReleased(Service service, int slot, Node node) {
    var abandoned = find(service, slot);
    return abandoned.getPending() && abandoned.getNodeIdsList().contains(node.getId());
  }

  /// Whether any replica's next task may start without the data on this node.
  public static boolean isReleased(Service service, Node node) {
    return service.getAbandonedDataList().stream()
        .anyMatch(each -> each.getPending() && each.getNodeIdsList().contains(node.getId()));
  }

  /// Returns the service with this record in place of the slot's earlier one.
  public static Service with(Service service, AbandonedData abandoned) {
    List<AbandonedData> all =
        Stream.concat(
                service.getAbandonedDataList().stream()
                    .filter(each -> each.getSlot() != abandoned.getSlot()),
                Stream.of(abandoned))
            .sorted(Comparator.comparingInt(AbandonedData::getSlot))
            .toList();
    return service.toBuilder().clearAbandonedData().addAllAbandonedData(all).build();
  }

  /// Returns the service without the slot's record.
  public static Service without(Service service, int slot) {
    var others = service.getAbandonedDataList().stream().filter(each -> each.getSlot() != slot);
    return service.toBuilder().clearAbandonedData().addAllAbandonedData(others.toList()).build();
  }

  /// Returns the service, with the stored records if it is only a spec without an id.
  static Service withStored(ClusterState state, Service service) {
    var stored =
        service.getId().isEmpty() ? state.serviceByName(service.getSpec().getName()) : null;
    return stored == null || stored.getAbandonedDataCount() == 0
        ? service
        : service.toBuilder().addAllAbandonedData(stored.getAbandonedDataList()).build();
  }
}
