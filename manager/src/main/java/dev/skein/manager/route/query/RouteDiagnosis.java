package dev.skein.manager.route.query;

import dev.skein.manager.node.NodeNames;
import dev.skein.manager.route.state.CertificateStatus;
import dev.skein.manager.route.state.CertificateStatus.Health;
import dev.skein.manager.route.state.ClusterRoutes;
import dev.skein.manager.route.state.RouteReferences;
import dev.skein.model.NodeStates;
import dev.skein.model.Ports;
import dev.skein.model.Routes;
import dev.skein.model.UserText;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Protocol;
import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.Service;
import dev.skein.state.ClusterState;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.stream.Stream;

/// Says why routes are not served, or have no certificate that lasts. Pure.
public final class RouteDiagnosis {
  /// The maximum number of nodes, and of certificates, that are explained. The rest are only
  /// counted.
  private static final int SHOWN_MAX = 10;

  private RouteDiagnosis() {}

  /// A problem, in one line without a final period.
  public record Problem(Health health, String text) {}

  /// The service's problems as further sentences of its explanation.
  public static List<String> sentences(ClusterState state, Service service, Instant now) {
    return of(state, RouteReferences.of(service), now).stream()
        .map(problem -> "Routes: " + problem.text() + ".")
        .toList();
  }

  /// Returns the nodes' problems, which may cause the others, and then the certificates' problems.
  public static List<Problem> of(ClusterState state, List<Route> routes, Instant now) {
    if (routes.isEmpty()) {
      return List.of();
    }
    return Stream.concat(
            some(ofNodes(state), "%d more ports are not served; see \"skein doctor\""),
            some(
                ofCertificates(state, routes, now),
                "%d more certificates have problems; see \"skein route ls\""))
        .toList();
  }

  private static Stream<Problem> some(List<Problem> all, String more) {
    var sorted = all.stream().sorted(Comparator.comparing(Problem::health)).toList();
    if (all.size() <= SHOWN_MAX) {
      return sorted.stream();
    }
    var rest = new Problem(sorted.get(SHOWN_MAX).health(), more.formatted(all.size() - SHOWN_MAX));
    return Stream.concat(sorted.stream().limit(SHOWN_MAX), Stream.of(rest));
  }

  private static List<Problem> ofCertificates(ClusterState state, List<Route> routes, Instant now) {
    var seen = new HashSet<String>();
    var problems = new ArrayList<Problem>();
    for (var route : routes) {
      var name = Routes.certificateName(route);
      if (name != null && seen.add(name)) {
        var status = CertificateStatus.of(state, route, now);
        if (status.health() != Health.WELL) {
          problems.add(new Problem(status.health(), status.problem()));
        }
      }
    }
    return problems;
  }

  private static List<Problem> ofNodes(ClusterState state) {
    var config = ClusterRoutes.config(state);
    var serving =
        state.nodes().values().stream()
            .filter(NodeStates::isReady)
            .filter(node -> ClusterRoutes.serves(state, node))
            .toList();
    if (serving.isEmpty()) {
      var advice =
          config.getNodeLabel().isEmpty()
              ? "each is down or too old; see \"skein node ls\""
              : "give a ready node the label: \"skein node update --label-add %s NODE\""
                  .formatted(UserText.oneLine(config.getNodeLabel()));
      return List.of(new Problem(Health.FAILED, "no node serves routes; " + advice));
    }
    var ports = List.of(Routes.httpPort(config), Routes.httpsPort(config));
    return serving.stream()
        .flatMap(node -> ports.stream().flatMap(port -> unbound(node, port)))
        .toList();
  }

  private static Stream<Problem> unbound(Node node, int port) {
    var name = "published port " + Ports.text(Protocol.PROTOCOL_TCP, port);
    return node.getDescription().getCapabilitiesList().stream()
        .filter(capability -> !capability.getAvailable() && capability.getName().equals(name))
        .map(
            capability ->
                "node %s can't listen on port %d: %s"
                    .formatted(NodeNames.of(node), port, capability.getReason()))
        .map(text -> new Problem(Health.FAILED, UserText.oneLine(text)));
  }
}
