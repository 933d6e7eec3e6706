package dev.skein.manager.session.log;

import dev.skein.common.text.TypoSuggestion;
import dev.skein.common.text.UserText;
import dev.skein.common.time.Times;
import dev.skein.manager.access.read.ReadScope;
import dev.skein.manager.route.state.ClusterRoutes;
import dev.skein.manager.rpc.Rejection;
import dev.skein.model.log.RequestFilters;
import dev.skein.model.route.Routes;
import dev.skein.proto.v1.LogLine;
import dev.skein.proto.v1.LogOptions;
import dev.skein.proto.v1.RequestFilter;
import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.RouteTls;
import dev.skein.state.ClusterState;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeSet;

/// The requests that a call asks for, and which of them the caller may read. Nodes are searched
/// even if no route has the address, because a removed route's requests stay in their logs.
/// Thread-safe.
final class RouteLogTarget {
  private static final int LOG_ID_CHARS_MAX = 256;
  private static final int ROUTES_NAMED = 5;

  /// Lets `--since 7d` pass without a notice.
  private static final Duration GRACE = Duration.ofMinutes(1);

  private final ReadScope scope;
  private final RequestFilter filter;

  /// All routes that the caller sees.
  private final List<Route> routes = new ArrayList<>();

  /// Those of them that get requests for the address.
  private final List<Route> matching = new ArrayList<>();

  /// Has the tasks and services that appear while a client follows.
  private volatile ClusterState latest;

  private RouteLogTarget(ReadScope scope, RequestFilter asked) {
    this.scope = scope;
    latest = scope.state();
    var limited = asked.toBuilder().clearStacks().clearServiceIds();
    if (!scope.seesAll()) {
      limited.addAllStacks(scope.stacks());
    }
    var serviceIds = new TreeSet<String>();
    for (var each : ClusterRoutes.all(scope.state())) {
      if (scope.sees(each.service())) {
        routes.add(each.route());
        if (RequestFilters.mayMatch(asked, Routes.address(each.route()))) {
          matching.add(each.route());
          serviceIds.add(each.service().getId());
        }
      }
    }
    filter = limited.addAllServiceIds(serviceIds).build();
  }

  /// @throws Rejection if the caller has no stack, because nodes would read that as all stacks
  static RouteLogTarget of(ReadScope scope, RequestFilter asked) throws Rejection {
    var target = new RouteLogTarget(scope, asked);
    if (!scope.seesAll() && scope.stacks().isEmpty()) {
      throw Rejection.notFound("%s", target.notFoundMessage());
    }
    return target;
  }

  /// What the nodes are to look for.
  RequestFilter filter() {
    return filter;
  }

  void update(ClusterState state) {
    latest = state;
  }

  boolean hasRoute() {
    return !matching.isEmpty();
  }

  /// Explains which of the requests no node can have.
  List<String> notices(LogOptions options, Instant now) {
    var notices = new ArrayList<String>();
    var oldest = now.minus(RequestFilters.RETENTION);
    if ((options.hasSince() && Times.instant(options.getSince()).isBefore(oldest.minus(GRACE)))
        || (options.hasUntil() && Times.instant(options.getUntil()).isBefore(oldest))) {
      notices.add(
          "nodes keep requests for only %d days".formatted(RequestFilters.RETENTION.toDays()));
    }
    for (var route : matching) {
      var isPassedThrough = route.getTls() == RouteTls.ROUTE_TLS_PASSTHROUGH;
      if (isPassedThrough || route.getNoRequestLog()) {
        notices.add(
            "route %s logs no requests, because it has %s"
                .formatted(
                    Routes.address(route),
                    isPassedThrough ? "tls=passthrough" : "access-log=false"));
      }
    }
    return notices;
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
    var node = latest.node(nodeId);
    return node == null || ClusterRoutes.isChosen(latest, node);
  }

  /// Whether an ID names one of the node's request logs.
  static boolean isLogOf(String nodeId, String logId) {
    return logId.length() <= LOG_ID_CHARS_MAX && logId.startsWith(nodeId + "/");
  }

  /// Whether the caller may read a request. It belongs to the stack that its service was in at that
  /// time, and a service that still exists must be visible too.
  boolean admits(LogLine line) {
    var service = latest.service(line.getServiceId());
    return scope.seesStack(line.getRequest().getStack())
        && (service == null || scope.sees(service));
  }

  /// Adds the names that only the leader knows.
  LogLine withNames(LogLine line, String nodeName) {
    var request = line.getRequest().toBuilder().setTime(line.getTimestamp()).setNode(nodeName);
    var task = latest.task(request.getTask());
    if (task != null && task.getServiceId().equals(line.getServiceId()) && task.getSlot() != 0) {
      request.setReplica(request.getService() + "." + task.getSlot());
    } else {
      request.setReplica(request.getTask().isEmpty() ? "" : request.getService());
    }
    return line.toBuilder().setRequest(request).build();
  }
}
