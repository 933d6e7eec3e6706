package dev.skein.model.route;

import dev.skein.model.network.AddressLists;
import dev.skein.proto.v1.LossType;
import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.RouteTls;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;

/// The options by which a route refuses clients. Pure.
public final class RouteGuards {
  /// A route that refuses nobody.
  public static final Route OPEN = Route.newBuilder().setTls(RouteTls.ROUTE_TLS_OFF).build();

  private RouteGuards() {}

  /// Returns the words for the route's guards, in the order in which a client meets them.
  public static List<String> names(Route route) {
    var names = new ArrayList<String>();
    if (AddressLists.limits(route.getAllowList())) {
      names.add("addresses");
    }
    if (!route.getBasicAuthSecret().isEmpty()) {
      names.add("password");
    }
    if (route.hasForwardAuth()) {
      names.add("login");
    }
    return names;
  }

  /// Returns the protections of one route that another route lacks, or has in a weaker form.
  public static Set<LossType> lost(Route was, Route is) {
    var lost = EnumSet.noneOf(LossType.class);
    if (!was.getBasicAuthSecret().isEmpty() && is.getBasicAuthSecret().isEmpty()) {
      lost.add(LossType.LOSS_TYPE_PASSWORD);
    }
    if (was.hasForwardAuth() && !is.hasForwardAuth()) {
      lost.add(LossType.LOSS_TYPE_LOGIN);
    }
    if (AddressLists.widens(was.getAllowList(), is.getAllowList())) {
      lost.add(LossType.LOSS_TYPE_ADDRESS_LIST);
    }
    if (!servesPlainHttp(was) && servesPlainHttp(is)) {
      lost.add(LossType.LOSS_TYPE_TLS);
    }
    return lost;
  }

  private static boolean servesPlainHttp(Route route) {
    return route.getTls() == RouteTls.ROUTE_TLS_OFF || route.getAllowHttp();
  }
}
