package dev.skein.manager.session.log;

import dev.skein.common.text.TypoSuggestion;
import dev.skein.common.text.UserText;
import dev.skein.manager.access.read.ReadScope;
import dev.skein.manager.route.state.ClusterRoutes;
import dev.skein.manager.rpc.Rejection;
import dev.skein.model.log.RequestFilters;
import dev.skein.model.route.Routes;
import dev.skein.proto.v1.LogLine;
import dev.skein.proto.v1.LogsRequest;
import dev.skein.proto.v1.RequestFilter;
import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.RouteTls;
import java.util.List;
import java.util.TreeSet;

/// The requests that a call asks for, and which of them the caller may read. Nodes are searched
/// even if no route has the address, because a removed route's requests stay in their logs.
/// Thread-safe.
final class RouteLogTarget {
  private static final int LOG_ID_CHARS_MAX = 256;
  private static final int ROUTES_NAMED = 5;

  private final ReadScope scope;
  private final RequestFilter filter;

  /// All routes that the caller sees.
  private final List<Route> routes;

  private RouteLogTarget(ReadScope scope, RequestFilter filter) {
    this.scope = scope;
    this.filter = filter;
    routes =
        ClusterRoutes.all(scope.state()).stream()
            .filter(each -> scope.sees(each.service()))
            .map(ClusterRoutes.Entry::route)
            .toList();
  }

  /// @throws Rejection if the caller has no stack, or if the proxies never see these requests
  static RouteLogTarget of(ReadScope scope, LogsRequest asked) throws Rejection {
    var filter = asked.getRequests().toBuilder().clearStacks();
    if (!scope.seesAll()) {
      filter.addAllStacks(scope.stacks());
    }
    var target = new RouteLogTarget(scope, filter.build());
    if (!scope.seesAll() && scope.stacks().isEmpty()) {
      throw Rejection.notFound("%s", target.notFoundMessage());
    }
    var matching = target.matchingRoutes();
    if (!asked.getResumed()
        && !matching.isEmpty()
        && matching.stream().allMatch(it -> it.getTls() == RouteTls.ROUTE_TLS_PASSTHROUGH)) {
      throw Rejection.invalid(
          "%s has tls=passthrough, so the proxy can't see its requests: use \"skein service logs\"",
          filter.getHost());
    }
    return target;
  }

  /// What the nodes are to look for.
  RequestFilter filter() {
    return filter;
  }

  boolean hasRoute() {
    return !matchingRoutes().isEmpty();
  }

  private List<Route> matchingRoutes() {
    return routes.stream()
        .filter(route -> RequestFilters.mayMatch(filter, Routes.address(route)))
        .toList();
  }

  /// Names the routes of the same or a similar host, or else any routes.
  String notFoundMessage() {
    var hosts = new TreeSet<>(routes.stream().map(Route::getHost).toList());
    var host =
        hosts.contains(filter.getHost())
            ? filter.getHost()
            : TypoSuggestion.nearest(filter.getHost(), hosts);
    var near =
        routes.stream()
            .filter(route -> host == null || route.getHost().equals(host))
            .map(Routes::address)
            .sorted()
            .toList();
    var message = "no such route: " + filter.getHost() + filter.getPath();
    return near.isEmpty()
        ? message
        : "%s (%s: %s)"
            .formatted(
                message, host == null ? "routes" : "similar", UserText.some(near, ROUTES_NAMED));
  }

  /// Whether the node should serve routes, so that a result without it is incomplete.
  boolean isServedBy(String nodeId) {
    var node = scope.state().node(nodeId);
    return node == null || ClusterRoutes.isChosen(scope.state(), node);
  }

  /// Whether an ID names one of the node's request logs.
  static boolean isLogOf(String nodeId, String logId) {
    return logId.length() <= LOG_ID_CHARS_MAX && logId.startsWith(nodeId + "/");
  }

  /// Whether the caller may read a request. It belongs to the stack that its service was in at that
  /// time, and a service that is now in another stack takes its requests along.
  boolean admits(LogLine line) {
    var service = scope.state().service(line.getServiceId());
    return scope.seesStack(line.getRequest().getStack())
        && (service == null || scope.sees(service));
  }

  /// Adds the names that only the leader knows.
  LogLine withNames(LogLine line, String nodeName) {
    var request = line.getRequest().toBuilder().setTime(line.getTimestamp()).setNode(nodeName);
    var task = scope.state().task(request.getTask());
    if (task != null && task.getServiceId().equals(line.getServiceId()) && task.getSlot() != 0) {
      request.setReplica(request.getService() + "." + task.getSlot());
    } else {
      request.setReplica(request.getTask().isEmpty() ? "" : request.getService());
    }
    return line.toBuilder().setRequest(request).build();
  }
}
