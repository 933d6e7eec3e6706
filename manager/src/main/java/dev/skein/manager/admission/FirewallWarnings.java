package dev.skein.manager.admission;

import dev.skein.manager.plan.schedule.NodeRequirements;
import dev.skein.manager.route.state.ClosedRoutePorts;
import dev.skein.manager.route.state.ClusterRoutes;
import dev.skein.manager.service.state.ClosedPorts;
import dev.skein.manager.service.state.ServicePorts;
import dev.skein.manager.volume.admission.VolumeWarnings;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.Service;
import dev.skein.state.ClusterState;
import java.util.ArrayList;
import java.util.List;

/// Warns of the published ports that a change adds, or leaves without an exception, if a node's
/// firewall keeps them closed. The cluster's first route adds the ports of the proxy. Pure.
final class FirewallWarnings {
  private FirewallWarnings() {}

  static List<String> of(ClusterState before, List<Change> changes) {
    var warnings = new ArrayList<String>();
    var routes = new ArrayList<Route>();
    for (var change : changes) {
      var object = change.hasCreate() ? change.getCreate() : change.getUpdate();
      if (object.hasService() && !object.getService().getPendingDelete()) {
        var added = explain(before, object.getService());
        var old = before.service(object.getService().getId());
        if (old != null && !added.isEmpty()) {
          added.removeAll(explain(before, old));
        }
        warnings.addAll(added);
        routes.addAll(object.getService().getSpec().getRoutesList());
      }
    }
    // Only once, because a cluster behind a tunnel keeps these ports closed on purpose.
    if (ClusterRoutes.ownerIds(before).isEmpty()) {
      warnings.addAll(ClosedRoutePorts.explain(before, routes));
    }
    return VolumeWarnings.limited(
        warnings, "there are %d more such warnings, which \"skein doctor\" will list");
  }

  private static List<String> explain(ClusterState state, Service service) {
    var sentences = new ArrayList<String>();
    for (var port : service.getSpec().getEndpointSpec().getPortsList()) {
      sentences.addAll(explain(state, service, port));
    }
    return sentences;
  }

  private static List<String> explain(ClusterState state, Service service, PortConfig port) {
    var requirements = NodeRequirements.of(service);
    var nodes =
        state.nodes().values().stream()
            .filter(node -> node.getDescription().hasHostFirewall())
            .filter(node -> !ServicePorts.isHostMode(port) || requirements.constraintsHold(node))
            .filter(node -> !HostWarnings.isReserved(node, port))
            .toList();
    return ClosedPorts.explain(state, service, port, nodes);
  }
}
