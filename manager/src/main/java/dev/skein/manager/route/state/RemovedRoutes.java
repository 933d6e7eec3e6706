package dev.skein.manager.route.state;

import dev.skein.common.text.UserText;
import dev.skein.manager.rpc.Rejection;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.route.RouteGuards;
import dev.skein.model.route.Routes;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.Feature;
import dev.skein.proto.v1.Route;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.util.ArrayList;
import java.util.List;

/// Keeps the protected paths of removed services closed, where a less protected route would serve
/// them. A removal can't ask for consent instead: Docker's client has no way to give it, and
/// removes a stack's services one by one. Pure.
///
/// @param changes to commit no later than the removal
/// @param notes tell the user what stays closed
public record RemovedRoutes(List<Change> changes, List<String> notes) {
  /// The size of all held routes. A removal that would exceed it is refused.
  static final int BYTES_MAX = 64 << 10;

  private static final int ADDRESSES_NAMED = 3;
  private static final RemovedRoutes NONE = new RemovedRoutes(List.of(), List.of());

  /// Compares the states around a removal.
  ///
  /// @param stackId the stack that is removed too; empty if there is none
  /// @throws Rejection if there is no room for the paths that must stay closed
  public static RemovedRoutes of(ClusterState before, ClusterState after, String stackId)
      throws Rejection {
    var cluster = before.cluster();
    if (cluster == null || FeatureLevels.level(cluster) < Feature.FEATURE_SAFE_DEFAULTS_VALUE) {
      return NONE;
    }
    var old = RouteTable.of(before);
    var held = new ArrayList<>(cluster.getHeldRoutesList());
    held.removeIf(route -> ClusterRoutes.isTaken(before, route));
    var added = hold(old, RouteTable.withoutHeld(after, stackId, held));
    held.addAll(added);
    if (held.equals(cluster.getHeldRoutesList())) {
      return NONE;
    }
    var addresses = UserText.some(added.stream().map(Routes::address).toList(), ADDRESSES_NAMED);
    if (!added.isEmpty() && held.stream().mapToInt(Route::getSerializedSize).sum() > BYTES_MAX) {
      throw Rejection.exhausted(
          "the cluster's limit of %d KiB of closed routes is reached, so the removal would open %s"
              + " to a less protected route: to accept that, first run \"skein service update"
              + " --route-rm ADDRESS SERVICE\"; to keep the protection, scale the service to 0"
              + " instead, or first remove the less protected route",
          BYTES_MAX >> 10, addresses);
    }
    var changed = cluster.toBuilder().clearHeldRoutes().addAllHeldRoutes(held).build();
    var note =
        "%s stays closed, because a less protected route would serve it: to open it, give a service a route with that address"
            .formatted(addresses);
    return new RemovedRoutes(
        List.of(ChangeSets.update(Kinds.CLUSTER, changed)),
        added.isEmpty() ? List.of() : List.of(note));
  }

  /// Returns what a review compares and a proxy needs of a held route.
  private static Route protections(Route route) {
    var kept = Routes.closed(route).toBuilder().clearMaintenance().clearAllow();
    kept.addAllAllow(route.getAllowList())
        .setBasicAuthSecret(route.getBasicAuthSecret())
        .setUserHeader(route.getUserHeader());
    return (route.hasForwardAuth() ? kept.setForwardAuth(route.getForwardAuth()) : kept).build();
  }

  /// Returns the held routes whose requests a less protected route would still get.
  public static List<Route> stillNeeded(ClusterState state) {
    return hold(RouteTable.of(state), RouteTable.withoutHeld(state, "", List.of()));
  }

  /// Holds the addresses that `next` protects less than `old`, and returns their routes.
  private static List<Route> hold(RouteTable old, RouteTable next) {
    var held = new ArrayList<Route>();
    // An address comes after those above it.
    for (var address : RouteTable.addresses(List.of(old, next))) {
      var was = old.serving(address);
      var now = next.serving(address);
      if (was != null
          && now != null
          && !now.route().hasRedirect()
          && !RouteGuards.lost(was.route(), now.route()).isEmpty()) {
        held.add(RouteTable.moved(protections(was.route()), address, now));
        next.hold(held.getLast());
      }
    }
    return held;
  }
}
