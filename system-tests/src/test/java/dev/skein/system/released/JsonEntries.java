package dev.skein.system.released;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonPrimitive;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/// Turns JSON into one entry for each field.
final class JsonEntries {
  private JsonEntries() {}

  /// Entries like `PATH.Ports[0].TargetPort = 80`. An object or a list may gain members.
  static Stream<String> values(String path, JsonElement json) {
    return switch (json) {
      case JsonObject object ->
          Stream.concat(
              Stream.of(path + " is an object"),
              object.keySet().stream().flatMap(key -> values(path + "." + key, object.get(key))));
      case JsonArray array ->
          IntStream.range(0, array.size())
              .boxed()
              .flatMap(i -> values(path + "[" + i + "]", array.get(i)));
      default -> Stream.of(path + " = " + json);
    };
  }

  /// Entries like `PATH.Ports[].TargetPort: number`.
  static Stream<String> types(String path, JsonElement json) {
    var members =
        switch (json) {
          case JsonObject object ->
              object.keySet().stream().flatMap(key -> types(path + "." + key, object.get(key)));
          case JsonArray array -> array.asList().stream().flatMap(each -> types(path + "[]", each));
          default -> Stream.<String>empty();
        };
    return json.isJsonNull()
        ? members
        : Stream.concat(Stream.of(path + ": " + type(json)), members);
  }

  static String type(JsonElement json) {
    return switch (json) {
      case JsonObject _ -> "object";
      case JsonArray _ -> "array";
      case JsonPrimitive value ->
          value.isString() ? "string" : value.isNumber() ? "number" : "boolean";
      default -> "null";
    };
  }
}
