package dev.skein.manager.route.query;

import dev.skein.manager.access.read.ReadScope;
import dev.skein.manager.route.state.ApiPortSettings;
import dev.skein.manager.route.state.CertificateStatus;
import dev.skein.manager.route.state.ClusterRoutes;
import dev.skein.manager.route.state.RouteReferences;
import dev.skein.manager.service.query.ServiceExplanation;
import dev.skein.model.NodeStates;
import dev.skein.model.Routes;
import dev.skein.proto.v1.ExplainServiceResponse;
import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.RouteList;
import dev.skein.proto.v1.RouteSummary;
import dev.skein.proto.v1.Service;
import dev.skein.state.ClusterState;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.stream.Gatherers;
import java.util.stream.Stream;

/// Lists the routes with their replicas and certificates. Pure.
public final class RouteListing {
  /// The routes per page. Even with the longest names and problems, a page stays below 1 MiB.
  private static final int PAGE_ROUTES = 100;

  private RouteListing() {}

  public static List<RouteList> pages(ReadScope scope, Instant now) {
    var state = scope.state();
    var services = new HashMap<String, ExplainServiceResponse>();
    var ofServices =
        ClusterRoutes.all(state).stream()
            .filter(entry -> scope.sees(entry.service()))
            .map(
                entry -> {
                  var service =
                      services.computeIfAbsent(
                          entry.service().getId(),
                          _ -> ServiceExplanation.withoutRefusals(state, entry.service(), now));
                  return summary(state, service, entry.route(), now);
                });
    return Stream.concat(scope.seesAll() ? ofApi(state, now) : Stream.empty(), ofServices)
        .gather(Gatherers.windowFixed(PAGE_ROUTES))
        .map(page -> RouteList.newBuilder().addAllRoutes(page).build())
        .toList();
  }

  /// The managers are the replicas of the API's route.
  private static Stream<RouteSummary> ofApi(ClusterState state, Instant now) {
    var managers = ExplainServiceResponse.newBuilder().setServiceName(Routes.API_SERVICE);
    var all = ApiPortSettings.managers(state);
    var ready = all.stream().filter(NodeStates::isReady);
    managers.setWantedTasks(all.size()).setAchievedTasks(ready.count());
    return RouteReferences.of(state.cluster()).stream()
        .map(route -> summary(state, managers.build(), route, now));
  }

  /// The routes of one service.
  public static Stream<RouteSummary> of(ClusterState state, Service service, Instant now) {
    var explained = ServiceExplanation.withoutRefusals(state, service, now);
    return service.getSpec().getRoutesList().stream()
        .map(route -> summary(state, explained, route, now));
  }

  private static RouteSummary summary(
      ClusterState state, ExplainServiceResponse service, Route route, Instant now) {
    var status = CertificateStatus.of(state, route, now);
    var summary =
        RouteSummary.newBuilder()
            .setHost(route.getHost())
            .setPath(route.getPath())
            .setUrl(Routes.url(ClusterRoutes.config(state), route))
            .setServiceId(service.getServiceId())
            .setServiceName(service.getServiceName())
            .setHealthyReplicas(service.getAchievedTasks())
            .setWantedReplicas(service.getWantedTasks())
            .setTls(Routes.tls(route))
            .setCertificate(status.brief())
            .setProblem(status.problem());
    if (status.issued() != null) {
      summary.setNotAfter(status.issued().getNotAfter());
    }
    return summary.build();
  }
}
