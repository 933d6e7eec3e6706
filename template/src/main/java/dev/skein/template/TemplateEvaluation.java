package dev.skein.template;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonNull;
import com.google.gson.JsonObject;
import com.google.gson.JsonPrimitive;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.StringJoiner;
import java.util.TreeMap;

/// One application of a template: its variables, its output, and the work that it may still do.
final class TemplateEvaluation {
  /// The cost of a step. Handling one character costs 1.
  static final int STEP = 32;

  private final String source;
  private final boolean strict;
  private final Map<String, JsonElement> variables = new HashMap<>();
  private final StringBuilder output = new StringBuilder();
  private long budget = 8L * Template.OUTPUT_MAX;
  private int position;

  TemplateEvaluation(String source, boolean strict, JsonElement input) {
    this.source = source;
    this.strict = strict;
    variables.put("$", input);
  }

  /// Counts a step. Errors from now on point at this offset in the source.
  TemplateEvaluation at(int offset) {
    position = offset;
    spend(STEP);
    return this;
  }

  void spend(long work) {
    budget -= work;
    if (budget < 0) {
      throw error("it takes too many steps");
    }
  }

  void checkLength(long characters) {
    if (characters > Template.OUTPUT_MAX) {
      throw error("a text is longer than " + Template.OUTPUT_MAX + " characters");
    }
  }

  void write(String text) {
    checkLength((long) output.length() + text.length());
    output.append(text);
  }

  String output() {
    return output.toString();
  }

  void assign(String name, JsonElement value) {
    spend(name.length());
    variables.put(name, value);
  }

  JsonElement variable(String name) {
    spend(name.length());
    JsonElement value = variables.get(name);
    if (value == null) {
      throw error("undefined variable \"" + name + "\"");
    }
    return value;
  }

  JsonElement field(JsonElement parent, String name) {
    if (parent instanceof JsonObject object) {
      if (strict && !object.has(name)) {
        throw error(
            "there is no field \"" + name + "\"; there are " + String.join(", ", object.keySet()));
      }
      return object.asMap().getOrDefault(name, JsonNull.INSTANCE);
    }
    if (parent.isJsonNull() && !strict) {
      return parent;
    }
    throw error("can't take field \"" + name + "\" of " + print(parent));
  }

  /// The keys and elements that `range` visits, in order.
  Map<JsonElement, JsonElement> entries(JsonElement value) {
    Map<JsonElement, JsonElement> entries = new LinkedHashMap<>();
    if (value instanceof JsonArray array) {
      array.forEach(each -> entries.put(new JsonPrimitive(entries.size()), each));
    } else if (value instanceof JsonObject object) {
      new TreeMap<>(object.asMap())
          .forEach((key, each) -> entries.put(new JsonPrimitive(key), each));
    } else if (isTrue(value)) {
      throw error("can't range over " + print(value));
    }
    spend(8L * STEP * entries.size());
    return entries;
  }

  /// A value as Go prints it: `[a b]`, `map[k:v]`, `<no value>`.
  String print(JsonElement value) {
    if (value instanceof JsonArray array) {
      return "[" + join(array, " ") + "]";
    }
    if (value instanceof JsonObject object) {
      var members = new StringJoiner(" ", "map[", "]");
      object.asMap().forEach((key, each) -> members.add(key + ":" + print(each)));
      spend(members.length());
      return members.toString();
    }
    String text = value.isJsonNull() ? "<no value>" : value.getAsString();
    spend(STEP + (long) text.length());
    return text;
  }

  String join(Iterable<JsonElement> values, String separator) {
    var joined = new StringJoiner(separator);
    for (JsonElement value : values) {
      checkLength(joined.add(print(value)).length());
    }
    return joined.toString();
  }

  /// Whether a value is not false, zero, empty or absent.
  static boolean isTrue(JsonElement value) {
    if (value instanceof JsonPrimitive primitive && !primitive.isString()) {
      return primitive.isBoolean() ? value.getAsBoolean() : value.getAsDouble() != 0;
    }
    return length(value) > 0;
  }

  static int length(JsonElement value) {
    if (value instanceof JsonArray array) {
      return array.size();
    }
    if (value instanceof JsonObject object) {
      return object.size();
    }
    return value.isJsonNull() ? 0 : value.getAsString().length();
  }

  TemplateException error(String problem) {
    return new TemplateException(problem, source, position);
  }
}
