package dev.skein.worker.engine;

import static dev.skein.common.text.InputChecks.require;

import dev.skein.common.net.Cidr;
import dev.skein.model.network.Networks;
import dev.skein.model.network.Subnet;
import dev.skein.proto.v1.EndpointAddresses;
import dev.skein.proto.v1.IpamConfig;
import dev.skein.proto.v1.Network;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/// Chooses the subnets of bridge networks, and the addresses in them. Pure. Refuses with an
/// [IllegalArgumentException].
final class BridgeSubnets {
  /// Docker's first pool, without the subnet of its own `bridge`.
  private static final List<Cidr> POOLS =
      Stream.of("172.18.0.0/15", "172.20.0.0/14", "172.24.0.0/13").map(Cidr::parse).toList();

  /// Room for about as many containers as a node may have.
  private static final int PREFIX_LENGTH = 22;

  private BridgeSubnets() {}

  /// The subnets of a new network: one for IPv4, then one for IPv6 if it asks for that.
  ///
  /// @param used the ranges that a subnet from the pools must avoid
  static List<IpamConfig> choose(Network network, List<Cidr> used) {
    var given =
        network.getSpec().getIpam().getConfigList().stream()
            .filter(config -> config.getSerializedSize() > 0)
            .map(Subnet::new)
            .toList();
    var ipv4 = new ArrayList<>(given.stream().filter(each -> each.cidr().isIpv4()).toList());
    var ipv6 = new ArrayList<>(given.stream().filter(each -> !each.cidr().isIpv4()).toList());
    require(
        ipv4.size() < 2 && ipv6.size() < 2,
        "a bridge network has at most one IPv4 and one IPv6 subnet");
    if (ipv4.isEmpty()) {
      var free = Subnet.firstFree(POOLS, PREFIX_LENGTH, used);
      require(
          free != null,
          "no subnet of %s is free: remove a network, or name a --subnet".formatted(POOLS));
      ipv4.add(subnet(String.valueOf(free)));
    }
    if (ipv6.isEmpty() && network.getSpec().getEnableIpv6()) {
      // A unique local range (RFC 4193).
      var id = network.getId();
      ipv6.add(subnet("fd53:4b4c:%s:%s::/64".formatted(id.substring(0, 4), id.substring(4, 8))));
    }
    return Stream.concat(ipv4.stream(), ipv6.stream()).map(Subnet::config).toList();
  }

  private static Subnet subnet(String cidr) {
    return new Subnet(IpamConfig.newBuilder().setSubnet(cidr).build());
  }

  /// Checks that the network has the addresses that a container asks for.
  static void check(Network network, EndpointAddresses asked) {
    require(
        asked.getIpv6Address().isEmpty() || network.getSpec().getEnableIpv6(),
        "network " + network.getSpec().getName() + " has no IPv6 subnet");
    network.getSubnetsList().forEach(config -> fixed(new Subnet(config), asked));
  }

  private static Optional<String> fixed(Subnet subnet, EndpointAddresses asked) {
    var address = subnet.cidr().isIpv4() ? asked.getIpv4Address() : asked.getIpv6Address();
    return address.isEmpty() ? Optional.empty() : Optional.of(subnet.fixed(address));
  }

  /// An address with its prefix length in each subnet: the one that was asked for, or else the
  /// first that is free.
  static List<String> addresses(Network network, EndpointAddresses asked, Set<String> taken) {
    var name = network.getSpec().getName();
    var addresses = new ArrayList<String>();
    for (var config : network.getSubnetsList()) {
      var subnet = new Subnet(config);
      var address =
          fixed(subnet, asked)
              .or(() ->
                  IntStream.range(0, subnet.size())
                      .mapToObj(subnet::address)
                      .filter(each -> each != null && !taken.contains(each))
                      .findFirst())
              .orElseThrow(() ->
                  new IllegalArgumentException(
                      "network %s has no free address in %s".formatted(name, subnet)));
      require(
          !taken.contains(address),
          "another container has the address %s in network %s"
              .formatted(Networks.bare(address), name));
      addresses.add(address);
    }
    return addresses;
  }
}
