package dev.skein.cli.command.service;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import dev.skein.cli.format.Json;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.PrettyFields;
import dev.skein.cli.framework.UsageException;
import dev.skein.cli.option.ListOptionEditor;
import dev.skein.cli.value.PortOption;
import dev.skein.cli.value.PublishedPort;
import java.util.ArrayList;
import java.util.List;

/// The flags that publish a service's ports, and the ports' display.
final class PortFlags {
  static final Flag PUBLISH =
      Flag.list(
              "publish",
              'p',
              "port",
              "Publish a port: [[ADDRESS:]PUBLISHED:]TARGET[/tcp|udp|sctp], or"
                  + " published=,target=,protocol=,mode=ingress|host; the long form also takes"
                  + " address=IP, proxy-protocol=v1|v2, policy=local, affinity=client, app=http,"
                  + " max-rate=N, max-connections=N, allow=CIDR")
          .reading(PublishedPort::parse);

  private PortFlags() {}

  /// Removes ports by target, or by any form that `--publish` accepts, and then adds ports.
  static void apply(JsonObject spec, Arguments arguments) {
    arguments.remove("publish-rm", text -> unpublish(spec, text));
    publish(spec, arguments);
  }

  /// Publishes ports. Each replaces those with the same target, protocol and published port;
  /// without a published port, all with the same target and protocol. Those with an address leave
  /// each other alone, so that one command can give a port several.
  private static void publish(JsonObject spec, Arguments arguments) {
    List<JsonElement> added = new ArrayList<>();
    for (List<?> group : ListOptionEditor.added(arguments, "publish", List.class)) {
      for (Object each : group) {
        PublishedPort port = (PublishedPort) each;
        JsonArray ports = Json.array(spec, "EndpointSpec.Ports");
        ports
            .asList()
            .removeIf(
                old -> names(port, false, old) && !(added.contains(old) && isElsewhere(port, old)));
        added.add(port.toJson());
        ports.add(added.getLast());
        Json.set(spec, "EndpointSpec.Ports", ports);
      }
    }
  }

  private static boolean isElsewhere(PublishedPort port, JsonElement other) {
    return !port.address().isEmpty() && !port.address().equals(Json.text(other, "HostAddr"));
  }

  private static boolean unpublish(JsonObject spec, String text) {
    List<PublishedPort> named;
    try {
      named = PublishedPort.parse(text);
    } catch (IllegalArgumentException e) {
      throw UsageException.invalid(text, "--publish-rm", e.getMessage());
    }
    boolean anyProtocol = text.indexOf('/') < 0 && text.indexOf('=') < 0;
    boolean removed = false;
    for (PublishedPort port : named) {
      removed |=
          Json.array(spec, "EndpointSpec.Ports")
              .asList()
              .removeIf(old -> names(port, anyProtocol, old) && !isElsewhere(port, old));
    }
    return removed;
  }

  private static boolean names(PublishedPort port, boolean anyProtocol, JsonElement old) {
    return Json.number(old, "TargetPort", 0) == port.target()
        && (anyProtocol || protocol(old).equals(port.protocol()))
        && (port.published() == 0 || Json.number(old, "PublishedPort", 0) == port.published());
  }

  private static String protocol(JsonElement port) {
    String protocol = Json.text(port, "Protocol");
    return protocol.isEmpty() ? "tcp" : protocol;
  }

  static void show(JsonArray ports, PrettyFields sheet) {
    sheet.section("Ports");
    for (JsonElement port : ports) {
      String target = Json.text(port, "TargetPort") + "/" + Json.text(port, "Protocol");
      String how = Json.text(port, "PublishMode") + portOptions(port);
      sheet.item(
          "published " + Json.text(port, "PublishedPort") + ", target " + target + ", " + how);
    }
  }

  private static String portOptions(JsonElement port) {
    String address = Json.text(port, "HostAddr");
    StringBuilder text = new StringBuilder(address.isEmpty() ? "" : ", address=" + address);
    for (PortOption option : PortOption.values()) {
      String path = "Options." + option.field();
      for (String value :
          option == PortOption.ALLOW ? Json.texts(port, path) : List.of(Json.text(port, path))) {
        if (!value.isEmpty()) {
          text.append(", ").append(option.key()).append('=').append(value);
        }
      }
    }
    return text.toString();
  }
}
