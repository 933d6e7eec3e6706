package dev.skein.manager.admission;

import static dev.skein.manager.rpc.Rejection.invalid;
import static dev.skein.manager.rpc.Rejection.precondition;

import dev.skein.common.net.Cidr;
import dev.skein.manager.network.NetworkCatalog;
import dev.skein.manager.rpc.Rejection;
import dev.skein.model.network.Lans;
import dev.skein.model.network.Networks;
import dev.skein.proto.v1.Network;
import dev.skein.proto.v1.NetworkSpec;
import dev.skein.state.ClusterState;
import java.util.ArrayList;
import java.util.List;

/// Validates what is special about a new LAN network.
final class LanRules {
  private static final String MODE_OPTION = "macvlan_mode";

  private LanRules() {}

  /// Whether the option has an effect in a LAN network.
  static boolean isOption(String key) {
    return Lans.isParentOption(key) || key.equals(MODE_OPTION) || key.equals(Networks.MTU_OPTION);
  }

  /// @param network with its subnets
  static void check(ClusterState state, Network network) throws Rejection {
    var spec = network.getSpec();
    if (spec.getIngress() || spec.getInternal() || Networks.isEncrypted(spec)) {
      throw invalid("a LAN network cannot be ingress, internal or encrypted");
    }
    checkOptions(spec);
    var subnets = subnets(network);
    if ((spec.getEnableIpv6() || !subnets.isEmpty())
        && (subnets.isEmpty()
            || !subnets.getFirst().isIpv4()
            || subnets.getLast().isIpv4() == spec.getEnableIpv6())) {
      throw invalid("a LAN network with IPv6 needs both the LAN's IPv4 and its IPv6 subnet");
    }
    for (var other : NetworkCatalog.all(state)) {
      for (var theirs : Lans.isLan(other.getSpec()) ? subnets(other) : List.<Cidr>of()) {
        if (subnets.stream().anyMatch(theirs::overlaps)) {
          throw precondition(
              "LAN network %s has the subnet %s already, and both would give out the same"
                  + " addresses: join that network, in a Compose file with `external: true`",
              other.getSpec().getName(), theirs);
        }
      }
    }
    for (var config : spec.getIpam().getConfigList()) {
      if (config.getIpRange().isEmpty() && Cidr.parse(config.getSubnet()).isIpv4()) {
        throw invalid(
            "LAN network %s would give containers addresses that the LAN's DHCP server may assign"
                + " too: add --ip-range (ip_range in a Compose file) with a part of %s that the"
                + " server doesn't use, or with the whole subnet if the LAN has no DHCP",
            spec.getName(), config.getSubnet());
      }
    }
  }

  private static List<Cidr> subnets(Network network) {
    return network.getSubnetsList().stream().map(each -> Cidr.parse(each.getSubnet())).toList();
  }

  private static void checkOptions(NetworkSpec spec) throws Rejection {
    if (!spec.containsOptions(Lans.PARENT_OPTION)) {
      throw invalid(
          "a LAN network needs the option parent, which names the nodes' %s",
          Lans.isBridge(spec) ? "bridge: -o parent=br0" : "interface: -o parent=eth0");
    }
    for (var option : spec.getOptionsMap().entrySet()) {
      if (Lans.isParentOption(option.getKey())) {
        Rejection.validate(() -> Lans.Parent.parse(option.getValue()));
      }
    }
    var mode = spec.getOptionsOrDefault(MODE_OPTION, "bridge");
    if (!mode.equals("bridge")) {
      throw invalid("%s '%s' is not supported: use bridge, or leave it out", MODE_OPTION, mode);
    }
  }

  static List<String> warnings(ClusterState state, NetworkSpec spec) {
    var warnings = new ArrayList<String>();
    if (state.nodes().values().stream()
        .allMatch(node -> Lans.lack(spec, node.getDescription()) != null)) {
      warnings.add(
          "no node has the parent %s%s, so the network's tasks will wait: \"skein node inspect\" lists a node's interfaces"
              .formatted(
                  spec.getOptionsOrThrow(Lans.PARENT_OPTION),
                  Lans.isBridge(spec) ? " as a bridge" : ""));
    }
    return warnings;
  }
}
