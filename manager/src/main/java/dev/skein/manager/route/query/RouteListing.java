package dev.skein.manager.route.query;

import dev.skein.manager.access.read.ReadScope;
import dev.skein.manager.route.state.CertificateStatus;
import dev.skein.manager.route.state.ClusterRoutes;
import dev.skein.manager.route.state.RouteFault;
import dev.skein.manager.route.state.RouteProxies;
import dev.skein.manager.route.state.RouteReferences;
import dev.skein.manager.route.state.RouteReplicas;
import dev.skein.manager.service.query.ServiceExplanation;
import dev.skein.model.node.NodeStates;
import dev.skein.model.route.RouteGuards;
import dev.skein.model.route.Routes;
import dev.skein.proto.v1.ExplainServiceResponse;
import dev.skein.proto.v1.NodeStats;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.ProblemType;
import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.RouteList;
import dev.skein.proto.v1.RouteSummary;
import dev.skein.proto.v1.Service;
import dev.skein.state.ClusterState;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Collectors;
import java.util.stream.Gatherers;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Lists the routes with their replicas, certificates and problems. Pure.
public final class RouteListing {
  /// The routes per page. Even with the longest names and problems, a page stays below 1 MiB.
  private static final int PAGE_ROUTES = 25;

  private static final int PROBLEMS_MAX = 3;

  private final ReadScope scope;
  private final ClusterState state;
  private final Instant now;
  private final RouteFailures failures;
  private final Map<String, List<Problem>> byService;
  private final List<Problem> ofProxies;
  private final @Nullable RouteFault unserved;

  /// @param stats the nodes' fresh reports, by node id
  /// @param problems as the caller may see them
  public RouteListing(
      ReadScope scope, Map<String, NodeStats> stats, List<Problem> problems, Instant now) {
    this.scope = scope;
    this.state = scope.state();
    this.now = now;
    this.failures = new RouteFailures(state, stats, now);
    this.byService = problems.stream().collect(Collectors.groupingBy(Problem::getService));
    this.ofProxies =
        problems.stream()
            .filter(it -> it.getType() == ProblemType.PROBLEM_TYPE_PROXY_DOWN)
            .toList();
    this.unserved = RouteProxies.ofAll(state);
  }

  /// All routes that the caller may see.
  public List<RouteList> pages() {
    var ofServices =
        ClusterRoutes.ownerIds(state).stream()
            .distinct()
            .map(id -> Objects.requireNonNull(state.service(id)))
            .filter(scope::sees)
            .flatMap(this::of);
    return Stream.concat(
            scope.seesAll() ? Stream.concat(ofApi(), held()) : Stream.empty(), ofServices)
        .gather(Gatherers.windowFixed(PAGE_ROUTES))
        .map(page -> RouteList.newBuilder().addAllRoutes(page).build())
        .toList();
  }

  private Stream<RouteSummary> held() {
    var nobody = ExplainServiceResponse.newBuilder().setServiceName("(closed)").build();
    return ClusterRoutes.held(state).stream()
        .map(route ->
            summary(nobody, route)
                .setMaintenance(true)
                .clearCertificate()
                .clearProblem()
                .setUnanswered(
                    "It has lost its service, and stays closed until a service gets a route with"
                        + " this address.")
                .build());
  }

  /// The managers are the replicas of the API's route.
  private Stream<RouteSummary> ofApi() {
    var managers = ExplainServiceResponse.newBuilder().setServiceName(Routes.API_SERVICE);
    var all = state.managers();
    var ready = all.stream().filter(NodeStates::isReady);
    managers.setWantedTasks(all.size()).setAchievedTasks(ready.count());
    return RouteReferences.of(state.cluster()).stream()
        .map(route -> summary(managers.build(), route).addAllProblems(problems("", route)).build());
  }

  /// The routes of one service.
  public Stream<RouteSummary> of(Service service) {
    if (service.getSpec().getRoutesCount() == 0) {
      return Stream.empty();
    }
    var explained = ServiceExplanation.withoutRefusals(state, service, now);
    var replicas = RouteReplicas.of(state, service, now);
    return service.getSpec().getRoutesList().stream()
        .map(route -> withVisits(summary(explained, route), replicas, route));
  }

  private RouteSummary withVisits(
      RouteSummary.Builder summary, RouteReplicas replicas, Route route) {
    var service = replicas.service();
    var fault = replicas.fault(route);
    if (fault != null) {
      var answering = replicas.tasks().size() - replicas.silent(route).size();
      summary.setHealthyReplicas(Math.min(summary.getHealthyReplicas(), answering));
      summary.setUnanswered(fault.text());
    } else if (unserved != null) {
      summary.setUnanswered(scope.sentence(service, unserved.text()));
    } else if (route.hasMaintenance()) {
      summary.setUnanswered("It is in maintenance, so its visitors get the status 503.");
    } else if (!route.hasRedirect()
        && summary.getHealthyReplicas() == 0
        && summary.getWantedReplicas() > 0) {
      summary.setUnanswered("No replica runs.");
    }
    summary.setRedirect(route.getRedirect().getTo()).setMaintenance(route.hasMaintenance());
    for (var failure : failures.of(service.getId(), route)) {
      summary.addFailures(
          failure.toBuilder().setDetail(scope.sentence(service, failure.getDetail())));
    }
    return summary.addAllProblems(problems(service.getSpec().getName(), route)).build();
  }

  /// The route's own problems come first. A certificate's problem names one route of its host.
  private List<Problem> problems(String service, Route route) {
    var all = byService.getOrDefault(service, List.of());
    var own =
        all.stream()
            .filter(each -> each.getKind().equals("route"))
            .filter(each ->
                each.getType() == ProblemType.PROBLEM_TYPE_ROUTE_CERTIFICATE
                    ? each.getName().split("/", 2)[0].equals(route.getHost())
                    : each.getName().equals(Routes.address(route)));
    var ofReplicas =
        all.stream()
            .filter(it ->
                it.getType() == ProblemType.PROBLEM_TYPE_REPLICAS_FAILING && !route.hasRedirect());
    return Stream.concat(Stream.concat(own, ofReplicas), ofProxies.stream())
        .limit(PROBLEMS_MAX)
        .toList();
  }

  private RouteSummary.Builder summary(ExplainServiceResponse service, Route route) {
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
            .addAllGuards(RouteGuards.names(route))
            .setNoRequestLog(route.getNoRequestLog())
            .setCertificate(status.brief())
            .setOrderAwaits(CertificateStatus.orderAwaits(state, route, now))
            .setProblem(status.problem());
    if (status.issued() != null) {
      summary.setNotAfter(status.issued().getNotAfter());
    }
    return summary;
  }
}
