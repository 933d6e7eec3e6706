package dev.skein.cli.command.stackimport;

import dev.skein.model.network.HostFirewalls;
import dev.skein.model.network.Networks;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/// Finds the imported ports that a node's firewall would close. Docker's published ports bypass its
/// input rules, and Skein's don't. Pure.
final class ClosingPorts {
  private ClosingPorts() {}

  /// Returns a sentence for each such port, with the command that opens it.
  static List<String> explain(Node node, ServiceSpec spec) {
    var name = node.getDescription().getHostname();
    var exceptions = spec.getTaskFirewallAllowList();
    var sentences = new ArrayList<String>();
    for (var port : spec.getEndpointSpec().getPortsList()) {
      whyClosed(node, spec, exceptions, port)
          .ifPresent(why -> sentences.add(HostFirewalls.sentence(name, port, why)));
    }
    return sentences;
  }

  /// Returns the exceptions that make a running service's ports as reachable as Docker's were.
  static List<String> exceptions(Node node, Service service) {
    var spec = service.getSpec();
    var exceptions = new ArrayList<String>();
    for (var port : service.getEndpoint().getPortsList()) {
      var exception = HostFirewalls.exceptionFor(port);
      if (whyClosed(node, spec, spec.getTaskFirewallAllowList(), port).isPresent()
          && whyClosed(node, spec, List.of(exception), port).isEmpty()) {
        exceptions.add(exception);
      }
    }
    return exceptions.stream().distinct().toList();
  }

  private static Optional<String> whyClosed(
      Node node, ServiceSpec spec, List<String> exceptions, PortConfig port) {
    // A file may omit the protocol. The leader reports invalid exceptions.
    var complete = exceptions.stream().map(it -> it.contains("/") ? it : it + "/tcp").toList();
    return HostFirewalls.explainClosed(
        node.getDescription().getHostFirewall(),
        HostFirewalls.policy(complete),
        port,
        Networks.joins(spec.getTaskTemplate(), Networks.HOST));
  }
}
