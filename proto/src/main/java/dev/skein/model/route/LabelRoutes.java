package dev.skein.model.route;

import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.ServiceSpec;
import java.util.List;

/// Which route a service's label stands for.
public final class LabelRoutes {
  private static final String KEY = "skein.route";

  private LabelRoutes() {}

  public static boolean isKey(String key) {
    return key.equals(KEY) || key.startsWith(KEY + ".");
  }

  /// Wrong text gets an [IllegalArgumentException].
  public static Route route(String text) {
    return RouteText.parse(text).toBuilder().setFromLabel(true).build();
  }

  public static boolean makesOneOf(List<Route> routes, String text) {
    try {
      return routes.contains(route(text));
    } catch (IllegalArgumentException noRoute) {
      return false;
    }
  }

  /// The spec without these routes. Their labels go too, so that setting one again has an effect.
  public static ServiceSpec without(ServiceSpec spec, List<Route> routes) {
    var rest = spec.toBuilder().clearRoutes();
    spec.getRoutesList().stream().filter(each -> !routes.contains(each)).forEach(rest::addRoutes);
    for (var label : spec.getLabelsMap().entrySet()) {
      if (isKey(label.getKey()) && makesOneOf(routes, label.getValue())) {
        rest.removeLabels(label.getKey());
      }
    }
    return rest.build();
  }
}
