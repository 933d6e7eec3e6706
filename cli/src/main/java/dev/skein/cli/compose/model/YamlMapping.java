package dev.skein.cli.compose.model;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonPrimitive;
import dev.skein.cli.format.Json;
import java.util.List;
import java.util.Map;

/// A mapping of an exported file. Its values are texts, numbers, booleans, lists, maps, blocks or
/// JSON.
public record YamlMapping(JsonObject json) {

  public YamlMapping() {
    this(new JsonObject());
  }

  /// Adds a value unless it is empty, false or 0.
  public YamlMapping put(String key, Object value) {
    var element = element(value);
    if (!isEmpty(element)) {
      json.add(key, element);
    }
    return this;
  }

  /// Adds a value even if it is empty.
  public YamlMapping set(String key, Object value) {
    json.add(key, element(value));
    return this;
  }

  /// Adds a field for which false and 0 differ from absent.
  public YamlMapping optional(String key, UnreadFields from, String name) {
    return from.has(name) ? set(key, from.take(name)) : this;
  }

  /// Adds all values of another block, in its order.
  public YamlMapping putAll(YamlMapping other) {
    other.json.asMap().forEach(json::add);
    return this;
  }

  /// Removes an inner block and returns it. An absent block is empty.
  public YamlMapping remove(String key) {
    return json.remove(key) instanceof JsonObject inner
        ? new YamlMapping(inner)
        : new YamlMapping();
  }

  public boolean isEmpty() {
    return json.isEmpty();
  }

  public static boolean isEmpty(JsonElement value) {
    return switch (value) {
      case JsonObject object -> object.isEmpty();
      case JsonArray list -> list.isEmpty();
      case JsonPrimitive text when text.isString() -> text.getAsString().isEmpty();
      case JsonPrimitive flag when flag.isBoolean() -> !flag.getAsBoolean();
      case JsonPrimitive number -> number.getAsDouble() == 0;
      default -> true;
    };
  }

  /// Returns a value as the file has it.
  public static JsonElement element(Object value) {
    return switch (value) {
      case YamlMapping block -> block.json;
      case JsonArray list -> element(list.asList());
      case JsonObject object -> element(object.asMap());
      case JsonPrimitive text when text.isString() -> element(text.getAsString());
      case JsonElement other -> other;
      // A single dollar sign would begin a variable.
      case String text -> new JsonPrimitive(text.replace("$", "$$"));
      case List<?> items -> {
        var list = new JsonArray();
        items.forEach(item -> list.add(element(item)));
        yield list;
      }
      case Map<?, ?> entries -> {
        var block = new YamlMapping();
        entries.forEach((key, item) -> block.set(key.toString(), item));
        yield block.json;
      }
      default -> Json.of(value);
    };
  }
}
