package dev.skein.manager.service.admission;

import static dev.skein.manager.rpc.Rejection.invalid;

import dev.skein.common.net.Cidr;
import dev.skein.manager.floating.state.ClusterFloating;
import dev.skein.manager.migration.state.OldDefaults;
import dev.skein.manager.mutation.SpecLimits;
import dev.skein.manager.network.NetworkCatalog;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.service.state.ServicePorts;
import dev.skein.model.network.Ports;
import dev.skein.model.route.RouteCheck;
import dev.skein.proto.v1.AppProtocol;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.Protocol;
import dev.skein.proto.v1.ProxyProtocol;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.SessionAffinity;
import dev.skein.proto.v1.TrafficPolicy;
import dev.skein.state.ClusterState;
import java.net.Inet6Address;
import java.net.InetAddress;
import java.util.List;

/// The rules for options of published ports.
final class PortOptionRules {
  /// The largest `max-rate` and `max-connections`.
  static final int LIMIT_MAX = 1_000_000;

  private PortOptionRules() {}

  static void check(PortConfig port) throws Rejection {
    var options = port.getOptions();
    var name = Ports.text(Ports.protocol(port), port.getTargetPort());
    if (!port.getTaskAddr().isEmpty()) {
      throw invalid("port %s has a TaskAddr: only nodes set it", name);
    }
    if (port.hasOptions() && ServicePorts.isHostMode(port)) {
      throw invalid(
          "port %s has options of the routing mesh, which mode=host bypasses: use mode=ingress",
          name);
    }
    if (options.getProxyProtocol() == ProxyProtocol.UNRECOGNIZED
        || options.getPolicy() == TrafficPolicy.UNRECOGNIZED
        || options.getAffinity() == SessionAffinity.UNRECOGNIZED
        || options.getApp() == AppProtocol.UNRECOGNIZED) {
      throw invalid("port %s has an unknown proxy-protocol, policy, affinity or app", name);
    }
    if (Ports.protocol(port) != Protocol.PROTOCOL_TCP
        && (options.getProxyProtocolValue() != 0 || options.getAppValue() != 0)) {
      throw invalid("port %s can't have proxy-protocol or app: they need protocol=tcp", name);
    }
    if (port.getProtocol() == Protocol.PROTOCOL_SCTP
        && (options.getMaxRate() != 0 || options.getMaxConnections() != 0)) {
      throw invalid("port %s can't have max-rate or max-connections: they need tcp or udp", name);
    }
    if (port.getProtocol() == Protocol.PROTOCOL_SCTP && options.getAllowCount() > 0) {
      throw invalid("port %s can't have allow: it needs tcp or udp", name);
    }
    SpecLimits.checkCount(options.getAllowCount(), "values of allow", RouteCheck.SUBNETS_MAX);
    Rejection.validate(
        "port " + name, () -> options.getAllowList().forEach(Cidr::parseAddressOrRange));
    if (!port.getHostAddr().isEmpty()) {
      checkAddress(port, name);
    }
    checkLimit("max-rate", options.getMaxRate(), name);
    checkLimit("max-connections", options.getMaxConnections(), name);
  }

  /// Warns if an update gives a service of the first release a port without an address.
  static List<String> keptAddresses(ClusterState state, Service service, ServiceSpec given) {
    var before = service.getSpec().getEndpointSpec().getPortsList();
    var isAdded =
        given.getEndpointSpec().getPortsList().stream()
            .filter(port -> ServicePorts.isOnAllAddresses(port))
            .anyMatch(port -> !before.contains(port));
    return isAdded && OldDefaults.isFromFirstRelease(state.cluster(), service)
        ? List.of(
            ("service %s comes from Skein's first release, so its ports answer only at each node's"
                    + " advertised address; to open them on all addresses, create the service anew")
                .formatted(service.getSpec().getName()))
        : List.of();
  }

  private static void checkAddress(PortConfig port, String name) throws Rejection {
    var address = Ports.address(port).filter(each -> !each.isMulticastAddress()).orElse(null);
    if (address == null) {
      throw invalid(
          "invalid address '%s' of port %s: write an IP address of a node, such as 127.0.0.1",
          port.getHostAddr(), name);
    }
    if (ServicePorts.isHostMode(port)) {
      if (address instanceof Inet6Address) {
        throw invalid("port %s can't have an IPv6 address with mode=host: use mode=ingress", name);
      }
    } else if (port.getProtocol() == Protocol.PROTOCOL_SCTP) {
      throw invalid("port %s can have an address only with mode=host", name);
    }
  }

  /// Returns a warning for each address of an ingress port that no node reports. Nodes may have
  /// unreported addresses.
  static List<String> warnings(ClusterState state, List<PortConfig> ports) {
    return ports.stream()
        .filter(port -> !ServicePorts.isHostMode(port))
        .flatMap(port -> Ports.address(port).stream())
        .distinct()
        .filter(address -> !address.isLoopbackAddress() && !address.isAnyLocalAddress())
        .filter(address ->
            !address.getHostAddress().equals(ClusterFloating.settings(state).getAddress()))
        .filter(address -> state.nodes().values().stream().noneMatch(node -> has(node, address)))
        .map(address ->
            "no node is known to have the address %s, and a port with that address answers only on nodes that have it"
                .formatted(address.getHostAddress()))
        .toList();
  }

  private static boolean has(Node node, InetAddress address) {
    return NetworkCatalog.addresses(node).anyMatch(address::equals);
  }

  private static void checkLimit(String option, int value, String port) throws Rejection {
    if (value < 0 || value > LIMIT_MAX) {
      throw invalid(
          "invalid %s %s of port %s: must be at most %d",
          option, Integer.toUnsignedString(value), port, LIMIT_MAX);
    }
  }
}
