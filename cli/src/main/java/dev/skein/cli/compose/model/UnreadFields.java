package dev.skein.cli.compose.model;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonNull;
import com.google.gson.JsonObject;
import com.google.gson.JsonPrimitive;
import dev.skein.common.time.GoDuration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/// An object of Docker's API whose fields vanish as they are read, so that the fields which the
/// file lacks are left over. It is JSON because a Swarm has fields that our messages lack.
public record UnreadFields(JsonObject json) {

  /// Whether the field is there and not null.
  public boolean has(String name) {
    return json.has(name) && !json.get(name).isJsonNull();
  }

  /// Returns a copy, for reading fields that others will read too.
  public UnreadFields copy() {
    return new UnreadFields(json.deepCopy());
  }

  public UnreadFields at(String name) {
    return new UnreadFields(json.get(name) instanceof JsonObject inner ? inner : new JsonObject());
  }

  public List<UnreadFields> each(String name) {
    return json.get(name) instanceof JsonArray list
        ? list.asList().stream().map(item -> new UnreadFields(item.getAsJsonObject())).toList()
        : List.of();
  }

  /// Removes and returns a field, or JSON's null if the field is absent.
  public JsonElement take(String name) {
    var value = json.remove(name);
    return value == null ? JsonNull.INSTANCE : value;
  }

  /// Leaves the field in place.
  public String peek(String name) {
    return json.get(name) instanceof JsonPrimitive value ? value.getAsString() : "";
  }

  /// Removes a field if it has this value, which needs no mention.
  public UnreadFields without(String name, Object usual) {
    if (peek(name).equals(usual.toString())) {
      json.remove(name);
    }
    return this;
  }

  public String text(String name) {
    return take(name) instanceof JsonPrimitive value ? value.getAsString() : "";
  }

  public boolean flag(String name) {
    return text(name).equals("true");
  }

  public long number(String name) {
    return take(name) instanceof JsonPrimitive value ? value.getAsLong() : 0;
  }

  /// Removes and returns a duration, or "" if the field is absent.
  public String duration(String name) {
    return has(name) ? GoDuration.format(number(name)) : "";
  }

  /// A number of bytes, with the largest unit that keeps it exact; "" for 0.
  public String size(String name) {
    var bytes = number(name);
    var unit = Math.min(Long.numberOfTrailingZeros(bytes) / 10, 3);
    return bytes == 0 ? "" : (bytes >> (10 * unit)) + List.of("", "k", "m", "g").get(unit);
  }

  public List<String> texts(String name) {
    var texts = new ArrayList<String>();
    if (take(name) instanceof JsonArray list) {
      list.forEach(item -> texts.add(item.getAsString()));
    }
    return texts;
  }

  public Map<String, String> pairs(String name) {
    var pairs = new TreeMap<String, String>();
    if (take(name) instanceof JsonObject object) {
      object.asMap().forEach((key, value) -> pairs.put(key, value.getAsString()));
    }
    return pairs;
  }

  /// The paths of the fields that nobody has read, unless they are empty.
  public List<String> leftovers() {
    var paths = new ArrayList<String>();
    json.asMap().forEach((name, value) -> addLeftovers(name, value, paths));
    return paths.stream().distinct().toList();
  }

  private static void addLeftovers(String path, JsonElement value, List<String> paths) {
    if (value instanceof JsonObject object) {
      object.asMap().forEach((name, inner) -> addLeftovers(path + "." + name, inner, paths));
    } else if (value instanceof JsonArray list) {
      list.forEach(item -> addLeftovers(path, item, paths));
    } else if (!YamlMapping.isEmpty(value)) {
      paths.add(path);
    }
  }
}
