package dev.skein.cli.command.service;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import dev.skein.api.json.ProtoJson;
import dev.skein.cli.client.ApiException;
import dev.skein.cli.format.Json;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.ClientAction;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.PrettyFields;
import dev.skein.cli.framework.UsageException;
import dev.skein.cli.option.ListOptionEditor;
import dev.skein.common.time.Times;
import dev.skein.model.route.RouteCheck;
import dev.skein.model.route.RouteText;
import dev.skein.model.route.Routes;
import dev.skein.proto.v1.Route;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/// The options for a service's routes. The JSON of plain routes is written by hand, because
/// protobuf's descriptors would add 0.4 s to the command.
final class RouteFlags {
  static final Flag ROUTE =
      Flag.list(
              "route",
              "route",
              "Route HTTPS requests to the service: HOST[/PATH]:PORT, or"
                  + " host=,path=,port=; both also take tls=acme|internal|passthrough|off,"
                  + " certificate=SECRET, strip-prefix, allow-http, h2c, sticky[=COOKIE],"
                  + " max-body=SIZE, max-rate=N, response-timeout=, idle-timeout=, allow=CIDR,"
                  + " basic-auth=SECRET, access-log[=false], redirect=TARGET, redirect-status=,"
                  + " request-header=NAME:VALUE, response-header=NAME:VALUE, hsts[=AGE],"
                  + " cors[=ORIGIN], compress, https, maintenance[=SECRET],"
                  + " maintenance-allow=CIDR, forward-auth=HOST[/PATH], auth-header=NAME,"
                  + " auth-sign-in=URL, prefer-local, user-header=NAME, add-slash")
          .reading(RouteText::parse);

  static final Flag SET =
      Flag.list(
          "route-set",
          "route",
          "Update individual route options: HOST[/PATH][:PORT],OPTION,...; no-OPTION"
              + " removes an option");

  private RouteFlags() {}

  /// A wildcard in an option that can get no certificate is a wrong command line, although only the
  /// leader knows whether the cluster has a DNS zone.
  static ClientAction blamingWildcards(ClientAction action) {
    return (context, arguments, client) -> {
      try {
        return action.run(context, arguments, client);
      } catch (ApiException refusal) {
        String message = String.valueOf(refusal.getMessage());
        if (message.contains(RouteCheck.NO_WILDCARD)
            && !ListOptionEditor.added(arguments, "route", Route.class).isEmpty()) {
          throw new UsageException(message);
        }
        throw refusal;
      }
    };
  }

  /// Removes and adds routes. Each replaces the service's route with the same host and path.
  static void apply(JsonObject spec, Arguments arguments) {
    JsonArray routes = spec.get("Routes") instanceof JsonArray given ? given : new JsonArray();
    arguments.remove(
        "route-rm",
        text -> {
          int index = find(routes, address(text));
          return index >= 0 && routes.remove(index) != null;
        });
    Set<String> added = new HashSet<>();
    for (Route route : ListOptionEditor.added(arguments, "route", Route.class)) {
      String address = Routes.address(route);
      if (!added.add(address)) {
        throw new UsageException("route " + address + " is given twice");
      }
      int index = find(routes, address);
      if (index < 0) {
        routes.add(json(route));
      } else {
        routes.set(index, json(route));
      }
      spec.add("Routes", routes);
    }
    for (String text :
        arguments.has("route-set") ? arguments.texts("route-set") : List.<String>of()) {
      change(routes, text);
    }
  }

  private static void change(JsonArray routes, String text) {
    try {
      String address = RouteText.addressOfChange(text);
      int index = find(routes, address);
      if (index < 0) {
        throw new UsageException(
            "the service has no route " + address + ": add it with --route-add");
      }
      JsonObject present = routes.get(index).getAsJsonObject();
      routes.set(
          index,
          json(RouteText.changed(ProtoJson.fromAnswer(present, Route.getDefaultInstance()), text)));
    } catch (IllegalArgumentException e) {
      throw new UsageException("invalid --route-set: " + e.getMessage());
    }
  }

  private static String address(String text) {
    try {
      return RouteText.address(text);
    } catch (IllegalArgumentException e) {
      throw UsageException.invalid(text, "--route-rm", e.getMessage());
    }
  }

  /// The index of the route with this host and path, or -1.
  static int find(JsonArray routes, String address) {
    for (int i = 0; i < routes.size(); i++) {
      JsonObject route = routes.get(i).getAsJsonObject();
      if (address.equals(address(route))) {
        if (route.has("FromLabel")) {
          throw new UsageException(
              "route "
                  + address
                  + " comes from a label: change that with --label-add or --label-rm");
        }
        return i;
      }
    }
    return -1;
  }

  /// The host and path of a route in the API's JSON.
  static String address(JsonElement route) {
    JsonObject fields = route.getAsJsonObject();
    return fields.get("Host").getAsString()
        + (fields.has("Path") ? fields.get("Path").getAsString() : "");
  }

  static JsonObject json(Route route) {
    if (Routes.hasAdvancedOptions(route) || route.getNoRequestLog()) {
      return ProtoJson.toJson(route);
    }
    JsonObject json = new JsonObject();
    json.addProperty("Host", route.getHost());
    json.addProperty("Path", route.getPath());
    json.addProperty("TargetPort", route.getTargetPort());
    json.addProperty("StripPrefix", route.getStripPrefix());
    json.addProperty("TLS", RouteText.name(route.getTls()));
    json.addProperty("CertificateSecret", route.getCertificateSecret());
    json.addProperty("AllowHTTP", route.getAllowHttp());
    json.addProperty("H2C", route.getH2C());
    json.addProperty("StickyCookie", route.getStickyCookie());
    json.addProperty("MaxBodyBytes", route.getMaxBodyBytes());
    json.addProperty("MaxRate", route.getMaxRate());
    if (route.hasResponseTimeout()) {
      json.addProperty("ResponseTimeout", Times.duration(route.getResponseTimeout()).toNanos());
    }
    if (route.hasIdleTimeout()) {
      json.addProperty("IdleTimeout", Times.duration(route.getIdleTimeout()).toNanos());
    }
    json.add("Allow", Json.strings(route.getAllowList()));
    json.addProperty("BasicAuthSecret", route.getBasicAuthSecret());
    json.addProperty("AccessLog", route.getAccessLog());
    return json;
  }

  static void show(JsonArray routes, PrettyFields sheet) {
    sheet.section("Routes");
    for (JsonElement each : routes) {
      Route route = ProtoJson.fromAnswer(each.getAsJsonObject(), Route.getDefaultInstance());
      sheet.item(RouteText.format(route) + (route.getFromLabel() ? " (from a label)" : ""));
    }
  }
}
