package dev.skein.cli.compose.convert;

import dev.skein.cli.compose.model.ComposeKey;
import dev.skein.cli.compose.model.ComposeValue;
import dev.skein.model.RouteText;
import dev.skein.model.Routes;
import dev.skein.proto.v1.Route;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/// Maps `x-skein.routes`: texts as for `--route`, or mappings of the same options.
final class RouteKeys {
  private RouteKeys() {}

  /// A route of a later file replaces the one with its host and path.
  static List<Route> map(ComposeKey service, StackFiles secrets) {
    var routes = new LinkedHashMap<String, Route>();
    var givenBy = new HashMap<String, ComposeKey>();
    for (var given : service.get(SkeinKeys.KEY).get("routes").items()) {
      given.check(
          () -> {
            var route = read(given).toBuilder();
            var address = Routes.address(route.build());
            var earlier = givenBy.put(address, given);
            ComposeKey.require(
                earlier == null || !earlier.place().file().equals(given.place().file()),
                "route " + address + " is given twice");
            if (!route.getCertificateSecret().isEmpty()) {
              route.setCertificateSecret(secrets.use(route.getCertificateSecret()));
            }
            if (!route.getBasicAuthSecret().isEmpty()) {
              route.setBasicAuthSecret(secrets.use(route.getBasicAuthSecret()));
            }
            routes.put(address, route.build());
          });
    }
    return List.copyOf(routes.values());
  }

  private static Route read(ComposeKey given) {
    if (!(given.value() instanceof ComposeValue.Mapping)) {
      return RouteText.parse(given.text());
    }
    var options = new ArrayList<Map.Entry<String, String>>();
    for (var option : given.entries()) {
      // An unset variable must neither turn a switch on nor a check off.
      var values = option.texts();
      ComposeKey.require(
          !values.isEmpty() && !values.contains(""), option.name() + " needs a value");
      values.forEach(value -> options.add(Map.entry(option.name(), value)));
    }
    return RouteText.parse(options);
  }
}
