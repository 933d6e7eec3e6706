package dev.skein.cli.compose.convert;

import dev.skein.cli.compose.model.ComposeKey;
import dev.skein.cli.compose.model.ComposeValue;
import dev.skein.model.route.RouteText;
import dev.skein.model.route.Routes;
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
      given.check(() -> {
        var route = read(given);
        var address = Routes.address(route);
        var earlier = givenBy.put(address, given);
        ComposeKey.require(
            earlier == null || !earlier.place().file().equals(given.place().file()),
            "route " + address + " is given twice");
        routes.put(address, Routes.withSecrets(route, secrets::use));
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
      if (option.name().matches("(request|response)[-_]headers?")
          && option.value() instanceof ComposeValue.Mapping) {
        var key = option.name().replaceFirst("s$", "");
        option
            .entries()
            .forEach(each -> options.add(Map.entry(key, each.name() + ":" + each.text())));
        continue;
      }
      // An unset variable must neither turn a switch on nor a check off.
      var values = option.texts();
      ComposeKey.require(
          !values.isEmpty() && !values.contains(""), option.name() + " needs a value");
      values.forEach(value -> options.add(Map.entry(option.name(), value)));
    }
    return RouteText.parse(options);
  }
}
