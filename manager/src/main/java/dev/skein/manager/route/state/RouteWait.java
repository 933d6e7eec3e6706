package dev.skein.manager.route.state;

import dev.skein.common.text.UserText;
import dev.skein.common.time.Times;
import dev.skein.model.route.Routes;
import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.Task;
import dev.skein.state.ClusterState;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// How a deployment waits for a route of a service whose tasks run. Pure.
///
/// @param left zero once the wait is over, although the route does not answer
public record RouteWait(String message, Duration left) {
  /// How long a node may take to report its first probe.
  static final Duration FIRST_PROBE = Duration.ofSeconds(10);

  /// Returns the longest wait, or null if every route answers as far as the nodes tell.
  public static @Nullable RouteWait of(ClusterState state, RouteReplicas replicas) {
    var routes = RouteReferences.of(replicas.service());
    if (routes.isEmpty() || replicas.tasks().isEmpty()) {
      return null;
    }
    var changed = Times.instant(replicas.service().getUpdatedAt());
    var left = left(changed, RouteReplicas.PATIENCE, replicas.now());
    return Stream.concat(
            Stream.of(of(routes.getFirst(), RouteProxies.ofAll(state), left)),
            routes.stream().map(route -> of(replicas, route, changed)))
        .filter(Objects::nonNull)
        .max(Comparator.comparing(RouteWait::left))
        .orElse(null);
  }

  private static @Nullable RouteWait of(RouteReplicas replicas, Route route, Instant changed) {
    var fault = replicas.fault(route);
    if (fault != null) {
      var started = lastStart(replicas.silent(route).stream(), Instant.EPOCH);
      return of(route, fault, left(started, RouteReplicas.PATIENCE, replicas.now()));
    }
    var unprobed =
        replicas.tasks().stream().filter(task -> RouteReplicas.probe(task, route) == null).toList();
    // A route can be newer than its tasks.
    var left = left(lastStart(unprobed.stream(), changed), FIRST_PROBE, replicas.now());
    return route.hasRedirect() || unprobed.isEmpty() || left.isZero()
        ? null
        : new RouteWait("waits for the first probe of route " + Routes.address(route), left);
  }

  private static @Nullable RouteWait of(Route route, @Nullable RouteFault fault, Duration left) {
    if (fault == null) {
      return null;
    }
    var waits = fault.isStarting() && left.isPositive();
    var message =
        waits
            ? "waits for route %s: %s".formatted(Routes.address(route), fault.cause())
            : "route %s does not answer: %s".formatted(Routes.address(route), fault.text());
    return new RouteWait(UserText.oneLine(message), waits ? left : Duration.ZERO);
  }

  private static Instant lastStart(Stream<Task> tasks, Instant earliest) {
    return tasks
        .map(task -> Times.instant(task.getRunningSince()))
        .reduce(earliest, (one, other) -> one.isAfter(other) ? one : other);
  }

  /// A beginning that is far ahead comes from a wrong clock, and delays nothing.
  static Duration left(Instant begin, Duration length, Instant now) {
    var passed = begin.until(now);
    return passed.abs().compareTo(length) < 0 ? length.minus(passed) : Duration.ZERO;
  }
}
