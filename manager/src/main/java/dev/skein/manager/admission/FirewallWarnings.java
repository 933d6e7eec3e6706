package dev.skein.manager.admission;

import dev.skein.common.text.UserText;
import dev.skein.manager.node.NodeNames;
import dev.skein.manager.service.state.ServicePorts;
import dev.skein.model.network.Ports;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeFirewall.PortSpan;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.Service;
import dev.skein.state.ClusterState;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Names the nodes whose firewalls would refuse a newly published port. Pure.
final class FirewallWarnings {

  private static final int NAMES_MAX = 5;

  /// Stands for a port that the cluster has yet to choose.
  private static final int CHOSEN_PORT = 30_000;

  /// What a node's firewall does to a port. A format takes the nodes, the ports and a port's
  /// number.
  private enum Effect {
    BYPASSED(
        "Skein opens the firewall of %s for port %s: to keep it closed, add a rule such as"
            + " \"ufw route deny %d\" there, or give the daemon the setting no-firewall-bypass"),
    FORBIDDEN(
        "the firewall of %s keeps port %s closed, because of the setting no-firewall-bypass:"
            + " open it there with a rule such as \"ufw allow %d\""),
    CLOSED_TO_PROXY(
        "the firewall of %s keeps port %s closed, because its options need the mesh's proxy, which"
            + " obeys the input rules: open it there with a rule such as \"ufw allow %d\"");

    private final String format;

    Effect(String format) {
      this.format = format;
    }
  }

  private FirewallWarnings() {}

  static List<String> of(ClusterState before, List<Change> changes) {
    var warnings = new ArrayList<String>();
    for (var change : changes) {
      var object = change.hasCreate() ? change.getCreate() : change.getUpdate();
      if (object.hasService() && !object.getService().getPendingDelete()) {
        var added = added(before, object.getService());
        if (!added.isEmpty()) {
          for (var effect : Effect.values()) {
            warnings.addAll(of(before, added, effect));
          }
        }
      }
    }
    return warnings;
  }

  private static List<PortConfig> added(ClusterState before, Service service) {
    var old = before.service(service.getId());
    var had =
        (old == null ? Service.getDefaultInstance() : old)
            .getSpec().getEndpointSpec().getPortsList().stream()
                .filter(ServicePorts::isRemote)
                .map(FirewallWarnings::asTheFirewallSees)
                .collect(Collectors.toSet());
    return service.getSpec().getEndpointSpec().getPortsList().stream()
        .filter(port -> ServicePorts.isRemote(port) && !had.contains(asTheFirewallSees(port)))
        .toList();
  }

  /// A port counts as new when it begins or ceases to need the proxy, because other rules then
  /// apply.
  private static String asTheFirewallSees(PortConfig port) {
    return text(port) + (Ports.needsProxy(port.getOptions()) ? " by the proxy" : "");
  }

  private static List<String> of(ClusterState state, List<PortConfig> ports, Effect effect) {
    var concerned = new ArrayList<PortConfig>();
    var nodes = new ArrayList<String>();
    for (var node : state.nodes().values()) {
      var some = ports.stream().filter(port -> effect(node, port) == effect).toList();
      if (!some.isEmpty()) {
        concerned.addAll(some);
        nodes.add(NodeNames.of(node));
      }
    }
    if (nodes.isEmpty()) {
      return List.of();
    }
    var texts = concerned.stream().map(FirewallWarnings::text).distinct().toList();
    var first = concerned.getFirst();
    var number = first.getPublishedPort() == 0 ? first.getTargetPort() : first.getPublishedPort();
    return List.of(
        effect.format.formatted(
            UserText.some(nodes.stream().sorted().toList(), NAMES_MAX),
            UserText.some(texts, NAMES_MAX),
            number));
  }

  private static @Nullable Effect effect(Node node, PortConfig port) {
    if (HostWarnings.isReserved(node, port)) {
      return null;
    }
    var firewall = node.getDescription().getFirewall();
    var published = port.getPublishedPort() == 0 ? CHOSEN_PORT : port.getPublishedPort();
    if (Ports.needsProxy(port.getOptions())
        && has(firewall.getClosedToProxyList(), port, published)) {
      return Effect.CLOSED_TO_PROXY;
    }
    if (!has(firewall.getBypassedList(), port, published)
        || has(firewall.getDecidedTargetsList(), port, port.getTargetPort())) {
      return null;
    }
    return firewall.getForbidden() ? Effect.FORBIDDEN : Effect.BYPASSED;
  }

  private static boolean has(List<PortSpan> spans, PortConfig port, int number) {
    var protocol = Ports.name(Ports.protocol(port));
    return spans.stream()
        .anyMatch(span ->
            span.getProtocol().equals(protocol)
                && span.getFirst() <= number
                && number <= span.getLast());
  }

  private static String text(PortConfig port) {
    return (port.getPublishedPort() == 0 ? "" : port.getPublishedPort() + ":")
        + Ports.text(Ports.protocol(port), port.getTargetPort());
  }
}
