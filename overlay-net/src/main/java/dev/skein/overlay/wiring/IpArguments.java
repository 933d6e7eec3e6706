package dev.skein.overlay.wiring;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import dev.skein.common.net.NumericAddress;
import dev.skein.model.network.Networks;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.nio.charset.StandardCharsets;
import java.util.HexFormat;
import java.util.List;
import java.util.UUID;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/// The words of `ip`, `bridge` and `nft`. Text from outside enters a command only through here;
/// invalid text gives an [IllegalArgumentException].
public final class IpArguments {

  private static final Pattern NAME = Pattern.compile("\\w[\\w.-]{0,63}");

  private IpArguments() {}

  /// An id that is safe in a command and as a file's name.
  static String name(String id) {
    if (!NAME.matcher(id).matches()) {
      throw new IllegalArgumentException("invalid id \"" + id + "\"");
    }
    return id;
  }

  /// Twelve hex digits that stand for a text in a link's name.
  public static String digest(String text) {
    var hash = UUID.nameUUIDFromBytes(text.getBytes(StandardCharsets.UTF_8));
    return HexFormat.of().toHexDigits(hash.getLeastSignificantBits(), 12);
  }

  /// Parses an address, ignoring its prefix length.
  public static InetAddress address(String text) {
    return NumericAddress.parse(Networks.bare(text))
        .orElseThrow(() -> new IllegalArgumentException("invalid address \"" + text + "\""));
  }

  public static String family(InetAddress address) {
    return address instanceof Inet4Address ? "ip" : "ip6";
  }

  /// An anonymous set or map, which must not be empty.
  public static String set(Stream<?> elements) {
    return elements.map(Object::toString).distinct().collect(Collectors.joining(", ", "{ ", " }"));
  }

  /// The rows of a listing made with `-json`.
  static List<JsonObject> rows(String json) {
    return json.isBlank()
        ? List.of()
        : JsonParser.parseString(json).getAsJsonArray().asList().stream()
            .map(JsonElement::getAsJsonObject)
            .toList();
  }

  /// A row's value; empty if it has none.
  static String text(JsonObject row, String member) {
    var value = row.get(member);
    return value == null ? "" : value.isJsonPrimitive() ? value.getAsString() : value.toString();
  }
}
