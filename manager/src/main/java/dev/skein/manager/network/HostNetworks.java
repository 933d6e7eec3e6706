package dev.skein.manager.network;

import dev.skein.common.net.Cidr;
import dev.skein.manager.node.NodeNames;
import dev.skein.model.network.Lans;
import dev.skein.model.network.Subnet;
import dev.skein.proto.v1.Network;
import dev.skein.proto.v1.Node;
import dev.skein.state.ClusterState;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// The networks that the nodes' hosts reach. A task can't reach the part of them that lies in its
/// own subnet. Pure.
public final class HostNetworks {
  private final List<Reached> networks;

  private record Reached(Cidr range, String node) {}

  public HostNetworks(ClusterState state) {
    networks =
        state.nodes().values().stream()
            .flatMap(HostNetworks::reached)
            .sorted(
                Comparator.comparingInt((Reached each) -> -each.range.prefixLength())
                    .thenComparing(Reached::node))
            .toList();
  }

  private static Stream<Reached> reached(Node node) {
    return node.getDescription().getHost().getNetworksList().stream()
        .map(text -> new Reached(Cidr.parse(text), NodeNames.of(node)));
  }

  /// The first subnet of the pools that overlaps no used range and none of these networks; null if
  /// the used ranges leave none. If the networks leave none, the widest ones are disregarded: a
  /// route to all of 10.0.0.0/8 says little about the addresses in use.
  public @Nullable Cidr firstFree(List<Cidr> pools, int prefixLength, List<Cidr> used) {
    var ranges = networks.stream().map(Reached::range).filter(Cidr::isIpv4).distinct().toList();
    for (var widest : ranges.reversed().stream().map(Cidr::prefixLength).distinct().toList()) {
      var avoided = new ArrayList<>(used);
      ranges.stream().filter(each -> each.prefixLength() >= widest).forEach(avoided::add);
      var free = Subnet.firstFree(pools, prefixLength, avoided);
      if (free != null) {
        return free;
      }
    }
    return Subnet.firstFree(pools, prefixLength, used);
  }

  /// Says for each subnet of a network which of these networks it hides. A LAN network belongs to
  /// one of them, and no task has an address in `ingress`.
  public List<String> hiddenBy(Network network) {
    return Lans.isLan(network.getSpec()) || network.getSpec().getIngress()
        ? List.of()
        : network.getSubnetsList().stream()
            .flatMap(config -> hiddenBy(config.getSubnet()).stream())
            .toList();
  }

  /// Says which of these networks a subnet hides, if any.
  public Optional<String> hiddenBy(String subnet) {
    var range = Cidr.parse(subnet);
    return networks.stream()
        .filter(each -> each.range.overlaps(range))
        .findFirst()
        .map(each ->
            "subnet %s overlaps the network %s of node %s, and tasks in this network can't connect to machines in that subnet"
                .formatted(subnet, each.range, each.node));
  }
}
