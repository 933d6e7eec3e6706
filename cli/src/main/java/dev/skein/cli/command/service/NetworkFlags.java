package dev.skein.cli.command.service;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.format.Json;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.PrettyFields;
import dev.skein.cli.option.ListOptionEditor;
import dev.skein.cli.option.ServiceOptions;
import dev.skein.cli.value.KeyValue;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/// The options by which services join networks.
final class NetworkFlags {
  private static final String SYNTAX = "NAME[,alias=ALIAS][,ip=IP][,ip6=IP][,mac-address=MAC]";

  /// The fields of an attachment, by the keys that Docker's `--network` has for them.
  private static final Map<String, String> FIELDS =
      Map.of(
          "name", "Target", "ip", "IPv4Address", "ip6", "IPv6Address", "mac-address", "MacAddress");

  static final Flag NETWORK =
      Flag.list("network", "network", "Attach to a network: " + SYNTAX)
          .reading(NetworkFlags::attachment);

  private NetworkFlags() {}

  static List<Flag> update() {
    return List.of(
        NETWORK.named("network-add", NETWORK.description()),
        Flag.list("network-rm", "list", "Detach from a network"));
  }

  private static JsonObject attachment(String text) {
    JsonObject attachment = new JsonObject();
    JsonArray aliases = new JsonArray();
    for (String field : text.split(",", -1)) {
      KeyValue pair = field.contains("=") ? KeyValue.parse(field) : new KeyValue("name", field);
      String name = FIELDS.get(pair.key());
      if (pair.key().equals("alias")) {
        aliases.add(pair.value());
      } else if (name != null && !attachment.has(name)) {
        attachment.addProperty(name, pair.value());
      } else {
        throw new IllegalArgumentException("unexpected \"" + field + "\": want " + SYNTAX);
      }
    }
    if (Json.text(attachment, "Target").isEmpty()) {
      throw new IllegalArgumentException("the network's name is missing");
    }
    attachment.add("Aliases", aliases);
    return attachment;
  }

  /// Applies all options but `--network-rm`. The daemon replaces names by ids.
  static void apply(JsonObject spec, Arguments arguments) {
    JsonArray networks = Json.array(spec, "TaskTemplate.Networks");
    ListOptionEditor.added(arguments, "network", JsonObject.class).forEach(networks::add);
    if (!networks.isEmpty()) {
      Json.make(spec, "TaskTemplate").add("Networks", networks);
    }
    ServiceOptions.NETWORK_ROWS.edit(spec, arguments);
  }

  /// Applies `--network-rm`. An id works even if the network no longer exists.
  static void remove(JsonObject spec, Arguments arguments, EngineClient client) throws IOException {
    Map<String, String> ids = new HashMap<>();
    for (String name : arguments.texts("network-rm")) {
      boolean isId =
          Json.array(spec, "TaskTemplate.Networks").asList().stream()
              .anyMatch(each -> Json.text(each, "Target").equals(name));
      ids.put(name, isId ? name : Json.text(client.object("/networks", name), "Id"));
    }
    arguments.remove("network-rm", name -> remove(spec, ids.getOrDefault(name, name)));
  }

  private static boolean remove(JsonObject spec, String id) {
    return Json.array(spec, "TaskTemplate.Networks")
        .asList()
        .removeIf(each -> Json.text(each, "Target").equals(id));
  }

  /// Gives the service's networks their names, for [#show].
  static JsonObject named(JsonObject service, EngineClient client) throws IOException {
    JsonArray joined = Json.array(service, "Spec.TaskTemplate.Networks");
    for (JsonElement network : joined.isEmpty() ? joined : client.list("/networks")) {
      for (JsonElement each : joined) {
        if (Json.text(each, "Target").equals(Json.text(network, "Id"))) {
          each.getAsJsonObject().addProperty("Name", Json.text(network, "Name"));
        }
      }
    }
    return service;
  }

  static void show(JsonObject service, PrettyFields sheet) {
    sheet.section("Networks");
    for (JsonElement each : Json.array(service, "Spec.TaskTemplate.Networks")) {
      String id = Json.text(each, "Target");
      StringBuilder line =
          new StringBuilder(Json.at(each, "Name") == null ? id : Json.text(each, "Name"));
      for (JsonElement ip : Json.array(service, "Endpoint.VirtualIPs")) {
        if (Json.text(ip, "NetworkID").equals(id)) {
          line.append(", virtual IP ").append(Json.text(ip, "Addr"));
        }
      }
      Stream.of(
              Json.text(each, "IPv4Address"),
              Json.text(each, "IPv6Address"),
              Json.text(each, "MacAddress"))
          .filter(address -> !address.isEmpty())
          .forEach(address -> line.append(", fixed address ").append(address));
      Json.texts(each, "Aliases").forEach(alias -> line.append(", alias ").append(alias));
      sheet.item(line.toString());
    }
    ServiceOptions.NETWORK_ROWS.show("Aliases", Json.object(service, "Spec"), sheet);
  }
}
