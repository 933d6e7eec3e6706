package dev.skein.manager.route.query;

import dev.skein.manager.problem.state.Observation;
import dev.skein.manager.problem.state.Problems;
import dev.skein.manager.route.state.RouteReferences;
import dev.skein.model.route.AuthAddress;
import dev.skein.model.route.Routes;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.ProblemType;
import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.Service;
import java.util.List;
import java.util.stream.Stream;

/// Finds the guards of routes that keep nobody out. Pure.
public final class GuardProblems {
  private GuardProblems() {}

  public static List<Problem> of(Observation seen) {
    return seen.state().services().values().stream()
        .filter(service -> service.getSpec().getRoutesCount() > 0)
        .flatMap(service -> unguarded(seen, service))
        .toList();
  }

  private static Stream<Problem> unguarded(Observation seen, Service service) {
    return RouteReferences.of(service).stream()
        .filter(Route::hasForwardAuth)
        .filter(route -> seen.answers().unguarded().contains(Routes.address(route)))
        .map(route ->
            Problems.degraded(
                    ProblemType.PROBLEM_TYPE_AUTHENTICATOR_OPEN,
                    "route",
                    Routes.address(route),
                    "The authenticator of route %s lets a stranger in: %s answers a request without a login with success."
                        .formatted(
                            Routes.address(route),
                            AuthAddress.of(route).host() + AuthAddress.of(route).path()),
                    "Check the path in forward-auth and the authenticator's rules. If the route"
                        + " is meant to be public, mute this with \"skein alert mute\".")
                .setService(service.getSpec().getName())
                .build());
  }
}
