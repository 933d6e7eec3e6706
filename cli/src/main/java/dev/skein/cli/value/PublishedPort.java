package dev.skein.cli.value;

import com.google.gson.JsonObject;
import dev.skein.common.net.NumericAddress;
import dev.skein.common.text.LetterCase;
import java.util.ArrayList;
import java.util.List;

/// A service's published port.
///
/// @param published the port on the nodes, 1-65535; 0 lets the cluster choose
/// @param target the task's port, 1-65535
/// @param protocol `tcp`, `udp` or `sctp`
/// @param mode `ingress` (every node, balanced) or `host` (the task's node only)
/// @param address the only one of the nodes at which the port answers; "" for all
/// @param options the [PortOption]s in the API's format
public record PublishedPort(
    int published, int target, String protocol, String mode, String address, JsonObject options) {
  /// Maximum number of ports in a range.
  public static final int RANGE_MAX = 1024;

  private static final List<String> PROTOCOLS = List.of("tcp", "udp", "sctp");

  /// Parses the short form (`8080:80/udp`, `80`, `8000-8002:80-82`, `[::1]:8080:80`) or the long
  /// form (`published=8080,target=80,protocol=tcp,mode=ingress`).
  ///
  /// @return one port, or all ports of a range
  /// @throws IllegalArgumentException naming the offending part
  public static List<PublishedPort> parse(String text) {
    return text.indexOf('=') >= 0 ? parseLong(text) : parseShort(text);
  }

  private static List<PublishedPort> parseLong(String text) {
    String published = "";
    String target = "";
    String protocol = "tcp";
    String mode = "ingress";
    String address = "";
    JsonObject options = new JsonObject();
    for (String field : text.split(",", -1)) {
      int equals = field.indexOf('=');
      if (equals < 0) {
        throw new IllegalArgumentException("invalid field " + field + ": want key=value");
      }
      String value = LetterCase.lower(field.substring(equals + 1).strip());
      switch (LetterCase.lower(field.substring(0, equals).strip())) {
        case "published", "published_port" -> published = value;
        case "target", "target_port" -> target = value;
        case "protocol" -> protocol = oneOf("protocol", value, PROTOCOLS);
        case "mode" -> mode = oneOf("publish mode", value, List.of("ingress", "host"));
        case "address", "host_ip" -> address = parseAddress(value);
        default -> PortOption.of(field.substring(0, equals).strip()).set(options, value);
      }
    }
    if (target.isEmpty()) {
      throw new IllegalArgumentException("missing mandatory field \"target\" in " + text);
    }
    return expand(text, published, target, protocol, mode, address, options);
  }

  private static List<PublishedPort> parseShort(String text) {
    String ports = text;
    String protocol = "tcp";
    int slash = text.indexOf('/');
    if (slash >= 0) {
      protocol = oneOf("protocol", LetterCase.lower(text.substring(slash + 1)), PROTOCOLS);
      ports = text.substring(0, slash);
    }
    int colon = ports.lastIndexOf(':');
    int before = ports.lastIndexOf(':', colon - 1);
    return expand(
        text,
        colon < 0 ? "" : ports.substring(before + 1, colon),
        ports.substring(colon + 1),
        protocol,
        "ingress",
        before < 0 ? "" : parseAddress(ports.substring(0, before)),
        new JsonObject());
  }

  private static String parseAddress(String text) {
    if (NumericAddress.parse(text).isEmpty()) {
      throw new IllegalArgumentException(
          "invalid address \"" + text + "\": want an IP address, such as 127.0.0.1 or [::1]");
    }
    return LetterCase.lower(text).replace("[", "").replace("]", "");
  }

  private static List<PublishedPort> expand(
      String text,
      String published,
      String target,
      String protocol,
      String mode,
      String address,
      JsonObject options) {
    int[] targets = range(target, "target");
    int[] outside = published.isEmpty() ? new int[] {0, 0} : range(published, "published");
    int count = targets[1] - targets[0] + 1;
    if (!published.isEmpty() && outside[1] - outside[0] + 1 != count) {
      throw new IllegalArgumentException(
          "invalid ranges in " + text + ": published and target must have the same length");
    }
    List<PublishedPort> all = new ArrayList<>(count);
    for (int i = 0; i < count; i++) {
      int port = published.isEmpty() || outside[0] == 0 ? 0 : outside[0] + i;
      all.add(new PublishedPort(port, targets[0] + i, protocol, mode, address, options));
    }
    return all;
  }

  /// The first and the last port of `PORT[-PORT]`.
  ///
  /// @param which `published` or `target`
  public static int[] range(String text, String which) {
    int dash = text.indexOf('-');
    int from = port(dash < 0 ? text : text.substring(0, dash), which);
    int to = dash < 0 ? from : port(text.substring(dash + 1), which);
    if (to < from) {
      throw new IllegalArgumentException(
          "invalid " + which + " port range: " + text + " (it ends before it begins)");
    }
    if (to - from >= RANGE_MAX) {
      throw new IllegalArgumentException(
          "invalid " + which + " port range: " + text + " (at most " + RANGE_MAX + " ports)");
    }
    return new int[] {from, to};
  }

  private static int port(String text, String which) {
    try {
      int port = Integer.parseInt(text);
      if (port >= (which.equals("published") ? 0 : 1) && port <= 65535) {
        return port;
      }
    } catch (NumberFormatException e) {
      // Reported below.
    }
    throw new IllegalArgumentException(
        "invalid " + which + " port: \"" + text + "\" (a number from 1 to 65535)");
  }

  private static String oneOf(String what, String value, List<String> choices) {
    if (!choices.contains(value)) {
      throw new IllegalArgumentException(
          "invalid %s value '%s': one of %s".formatted(what, value, String.join(", ", choices)));
    }
    return value;
  }

  /// The port in the API's format.
  public JsonObject toJson() {
    JsonObject json = new JsonObject();
    json.addProperty("Protocol", protocol);
    json.addProperty("TargetPort", target);
    if (published != 0) {
      json.addProperty("PublishedPort", published);
    }
    json.addProperty("PublishMode", mode);
    if (!address.isEmpty()) {
      json.addProperty("HostAddr", address);
    }
    if (!options.isEmpty()) {
      json.add("Options", options.deepCopy());
    }
    return json;
  }
}
