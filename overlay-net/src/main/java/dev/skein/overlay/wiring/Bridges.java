package dev.skein.overlay.wiring;

import dev.skein.model.network.Networks;
import dev.skein.overlay.table.NetworkTable;
import dev.skein.proto.v1.Network;
import dev.skein.proto.v1.NetworkEndpoint;
import dev.skein.proto.v1.NetworkUpdate;
import dev.skein.proto.v1.SandboxRecord.Link;
import java.util.Collection;

/// Bridge networks are segments that lead to no other node. Their members follow from the node's
/// sandboxes, so their names resolve without the managers and after a restart. Pure.
final class Bridges {
  private Bridges() {}

  static boolean isBridge(Network network) {
    return network.getSpec().getDriver().equals(Networks.BRIDGE);
  }

  /// The managers' table with a container's bridge networks, as that container sees them.
  static NetworkTable seenBy(
      NetworkSandbox viewer, Collection<NetworkSandbox> all, NetworkTable table) {
    var update = NetworkUpdate.newBuilder();
    for (var own : viewer.record().getLinksList()) {
      var network = own.getNetwork();
      if (isBridge(network)) {
        var delta = update.addNetworksBuilder().setNetworkId(network.getId()).setNetwork(network);
        for (var member : all) {
          member.record().getLinksList().stream()
              .filter(link -> link.getNetwork().getId().equals(network.getId()))
              .forEach(link -> delta.addEndpoints(endpoint(member.id(), link, own)));
        }
      }
    }
    return update.getNetworksCount() == 0 ? table : table.with(update.build());
  }

  private static NetworkEndpoint endpoint(String id, Link link, Link viewer) {
    var endpoint = NetworkEndpoint.newBuilder().setId(id).addAllNames(link.getNamesList());
    link.getAddressesList().forEach(address -> endpoint.addAddresses(Networks.bare(address)));
    for (var linked : viewer.getLinksList()) {
      var parts = linked.split(":", 2);
      if (parts.length == 2 && link.getNamesList().contains(parts[0])) {
        endpoint.addNames(parts[1]);
      }
    }
    return endpoint.build();
  }
}
