package dev.skein.cli.command.swarm;

import com.google.gson.JsonObject;
import dev.skein.cli.format.Json;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Flag;
import dev.skein.model.LetterCase;
import dev.skein.model.RouteCheck;
import java.util.List;
import java.util.stream.Stream;

/// The options for the managers' API port.
final class ApiFlags {
  private ApiFlags() {}

  static List<Flag> all() {
    return List.of(
        Flag.uint(
            "api-port",
            "Port on which managers serve the API and the dashboard over TLS; 0 for none"),
        Flag.list(
            "api-name",
            "name",
            "Further names or addresses in the managers' certificates; replaces the list, '' for"
                + " none"),
        Flag.of(
            "api-route",
            "host",
            "Also serve the API and the dashboard as a route of this host; '' for none",
            text -> text.isBlank() ? "" : RouteCheck.host(text.strip())));
  }

  /// Applies the options to the swarm's spec.
  static void apply(JsonObject spec, Arguments arguments) {
    arguments.copy("api-port", spec, "API.Port");
    if (arguments.has("api-port")
        && Json.number(spec, "API.Port", 0) == 0
        && spec.getAsJsonObject("API").remove("Route") != null) {
      arguments.warn("without the API port, its route is removed too");
    }
    arguments.copy("api-route", spec, "API.Route");
    if (arguments.has("api-name")) {
      List<String> names =
          Stream.of(String.join(",", arguments.texts("api-name")).split(","))
              .map(each -> LetterCase.lower(each.strip()))
              .filter(each -> !each.isEmpty())
              .toList();
      Json.make(spec, "API").add("Names", Json.strings(names));
    }
  }
}
