package dev.skein.manager.stack;

import dev.skein.manager.route.admission.RouteLabels;
import dev.skein.manager.route.state.RouteTable;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.model.route.RouteGuards;
import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.Stack;
import dev.skein.state.ClusterState;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// Keeps paths closed that a step of a deployment would open until a later step guards them again,
/// as when a guarded path moves to another service. The stack holds their former routes, in the
/// same commit as the step, and the proxies answer those with the maintenance page. Pure.
final class HeldRoutes {
  private HeldRoutes() {}

  /// Returns the routes that the stack holds after a step of its latest revision.
  ///
  /// @param isDone whether the step has completed the deployment
  static List<Route> after(ClusterState before, ClusterState after, Stack stack, boolean isDone) {
    var revision = Stacks.latest(stack);
    // An edit takes no steps, and leaves what a failed deployment has left.
    if (revision.getEdited() && revision.getRestores() == 0) {
      return stack.getHeldRoutesList();
    }
    var old = RouteTable.of(before);
    var next = RouteTable.withoutHeld(after, stack.getId());
    var goal = RouteTable.withoutHeld(after, stack.getId());
    var specs = new ArrayList<ServiceSpec>();
    for (var wanted : Stacks.deployed(Stacks.definition(before, revision), revision)) {
      // A service that has had its step stays as it is, also if a user has changed it since.
      var running = after.serviceByName(wanted.getSpec().getName());
      if (!isDone && (running == null || !ServiceDeployStep.isTaken(stack, running))) {
        goal.remove(wanted.getSpec().getName());
        specs.add(RouteLabels.expected(ServiceSpec.getDefaultInstance(), wanted.getSpec()));
      }
    }
    revision.getRemovalsList().forEach(goal::remove);
    specs.forEach(goal::add);
    var goesOn = !isDone && Stacks.hasStepsLeft(after, stack);
    var held = new ArrayList<Route>();
    var closed = RouteTable.withoutHeld(after, stack.getId());
    // An address comes after those above it.
    for (var address : RouteTable.addresses(List.of(old, next, goal))) {
      var was = old.serving(address);
      var now = next.serving(address);
      var last = goal.serving(address);
      // A wildcard gets the paths of a host that is without routes for a moment.
      var mayOpen = goesOn && (next.hasWildcardFor(address) || goal.hasWildcardFor(address));
      // What another held route closes must keep its own guards in mind too.
      if (was != null
          && (((now != null || last != null || mayOpen) && mustHold(was, now, last))
              || !Objects.equals(now, closed.serving(address)))) {
        held.add(RouteTable.moved(was.route(), address, now));
        closed.hold(held.getLast());
      }
    }
    return held;
  }

  /// A path without a route must be held too, because a later step may add a route above it.
  private static boolean mustHold(
      RouteTable.Entry was, RouteTable.@Nullable Entry now, RouteTable.@Nullable Entry goal) {
    if (goal != null && goal.equals(now)) {
      return false;
    }
    var interim = (now == null || now.route().hasRedirect()) ? RouteGuards.OPEN : now.route();
    var lost = RouteGuards.lost(was.route(), interim);
    return (goal == null || goal.route().hasRedirect())
        ? !lost.isEmpty()
        : !Collections.disjoint(lost, RouteGuards.lost(goal.route(), interim));
  }
}
