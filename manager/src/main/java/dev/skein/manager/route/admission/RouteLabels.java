package dev.skein.manager.route.admission;

import dev.skein.common.text.UserText;
import dev.skein.manager.route.state.RoutePorts;
import dev.skein.manager.rpc.Rejection;
import dev.skein.model.route.LabelRoutes;
import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.ServiceSpec;
import java.util.ArrayList;
import java.util.List;

/// Creates routes from the labels `skein.route` and `skein.route.NAME`, for clients that don't know
/// routes.
public final class RouteLabels {
  private RouteLabels() {}

  /// Returns the spec with the routes of its labels, and with the ports for all its routes. A label
  /// that made no route when it was set stays a plain label until it changes.
  ///
  /// @param before the default instance for a new service
  public static ServiceSpec applied(ServiceSpec before, ServiceSpec spec, List<String> warnings)
      throws Rejection {
    var routes = new ArrayList<>(spec.getRoutesList());
    routes.removeIf(Route::getFromLabel);
    var keys = spec.getLabelsMap().keySet().stream().filter(LabelRoutes::isKey).sorted().toList();
    for (var key : keys) {
      var text = spec.getLabelsOrThrow(key);
      var name = "label " + UserText.oneLine(key);
      if (text.equals(before.getLabelsMap().get(key))
          && !LabelRoutes.makesOneOf(before.getRoutesList(), text)) {
        warnings.add(name + " makes no route: if it should, remove it and add it again");
      } else {
        Rejection.validate(name, () -> routes.add(LabelRoutes.route(text)));
      }
    }
    return RoutePorts.assigned(before, spec.toBuilder().clearRoutes().addAllRoutes(routes).build());
  }

  /// Works like [#applied], for a spec that admission has yet to validate.
  public static ServiceSpec expected(ServiceSpec before, ServiceSpec spec) {
    try {
      return applied(before, spec, new ArrayList<>());
    } catch (Rejection wrongLabel) {
      return spec;
    }
  }
}
