package dev.skein.cli.compose.export;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonNull;
import com.google.gson.JsonObject;
import com.google.gson.JsonPrimitive;
import dev.skein.model.GoDuration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/// An object of Docker's API whose fields vanish as they are read, so that what a file does not
/// say is left over. It is JSON because a Swarm has fields that our messages lack.
record Fields(JsonObject json) {

  /// Whether the field is there and not null.
  boolean has(String name) {
    return json.has(name) && !json.get(name).isJsonNull();
  }

  /// For reading fields that others will read too.
  Fields copy() {
    return new Fields(json.deepCopy());
  }

  Fields at(String name) {
    return new Fields(json.get(name) instanceof JsonObject inner ? inner : new JsonObject());
  }

  List<Fields> each(String name) {
    return json.get(name) instanceof JsonArray list
        ? list.asList().stream().map(item -> new Fields(item.getAsJsonObject())).toList()
        : List.of();
  }

  /// JSON's null if it is absent.
  JsonElement take(String name) {
    var value = json.remove(name);
    return value == null ? JsonNull.INSTANCE : value;
  }

  /// Leaves the field in place.
  String peek(String name) {
    return json.get(name) instanceof JsonPrimitive value ? value.getAsString() : "";
  }

  /// Removes a field if it has this value, which needs no mention.
  Fields without(String name, Object usual) {
    if (peek(name).equals(usual.toString())) {
      json.remove(name);
    }
    return this;
  }

  String text(String name) {
    return take(name) instanceof JsonPrimitive value ? value.getAsString() : "";
  }

  boolean flag(String name) {
    return text(name).equals("true");
  }

  long number(String name) {
    return take(name) instanceof JsonPrimitive value ? value.getAsLong() : 0;
  }

  /// "" if it is absent.
  String duration(String name) {
    return has(name) ? GoDuration.format(number(name)) : "";
  }

  List<String> texts(String name) {
    var texts = new ArrayList<String>();
    if (take(name) instanceof JsonArray list) {
      list.forEach(item -> texts.add(item.getAsString()));
    }
    return texts;
  }

  Map<String, String> pairs(String name) {
    var pairs = new TreeMap<String, String>();
    if (take(name) instanceof JsonObject object) {
      object.asMap().forEach((key, value) -> pairs.put(key, value.getAsString()));
    }
    return pairs;
  }

  /// The paths of the fields that nobody has read, unless they are empty.
  List<String> leftovers() {
    var paths = new ArrayList<String>();
    json.asMap().forEach((name, value) -> addLeftovers(name, value, paths));
    return paths.stream().distinct().toList();
  }

  private static void addLeftovers(String path, JsonElement value, List<String> paths) {
    if (value instanceof JsonObject object) {
      object.asMap().forEach((name, inner) -> addLeftovers(path + "." + name, inner, paths));
    } else if (value instanceof JsonArray list) {
      list.forEach(item -> addLeftovers(path, item, paths));
    } else if (!Block.isEmpty(value)) {
      paths.add(path);
    }
  }
}
