package dev.skein.cli.format;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonNull;
import com.google.gson.JsonObject;
import com.google.gson.JsonPrimitive;
import com.google.gson.stream.JsonReader;
import com.google.gson.stream.JsonToken;
import com.google.gson.stream.JsonWriter;
import com.google.gson.stream.MalformedJsonException;
import dev.skein.common.text.UserText;
import java.io.EOFException;
import java.io.IOException;
import java.io.Reader;
import java.io.StringReader;
import java.io.StringWriter;
import java.io.UncheckedIOException;
import java.math.BigDecimal;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Reads, writes and navigates JSON trees.
///
/// Bypasses Gson's type adapters, which take longer to load than a command to run.
public final class Json {
  /// Maximum nesting depth when reading.
  public static final int DEPTH_MAX = 200;

  /// The indentation of Docker's `inspect`.
  public static final String INDENT = "    ";

  private Json() {}

  /// The text is not JSON.
  public static final class SyntaxException extends Exception {
    SyntaxException(@Nullable String message) {
      super(message);
    }
  }

  /// Parses a text that contains a single value.
  public static JsonElement parse(String text) throws SyntaxException {
    try (JsonReader reader = new JsonReader(new StringReader(text))) {
      JsonElement value = read(reader, 0);
      if (reader.peek() != JsonToken.END_DOCUMENT) {
        throw new SyntaxException("there is more after the end of the value");
      }
      return value;
    } catch (IOException | IllegalStateException e) {
      throw new SyntaxException(e.getMessage());
    }
  }

  /// Takes a list's elements.
  @FunctionalInterface
  public interface Each<T> {
    void accept(T element) throws IOException;
  }

  /// Reads a list one element at a time. JSON null and an empty text count as empty lists.
  ///
  /// @return false if the text holds another kind of value
  /// @throws IOException if the source can't be read
  public static boolean elements(Reader source, Each<JsonElement> each)
      throws IOException, SyntaxException {
    JsonReader reader = new JsonReader(source);
    try {
      if (isEmpty(reader)) {
        return true;
      }
      switch (reader.peek()) {
        case NULL -> reader.nextNull();
        case BEGIN_ARRAY -> {
          reader.beginArray();
          while (reader.hasNext()) {
            each.accept(read(reader, 1));
          }
          reader.endArray();
        }
        default -> {
          return false;
        }
      }
      if (reader.peek() != JsonToken.END_DOCUMENT) {
        throw new SyntaxException("there is more after the end of the list");
      }
      return true;
    } catch (MalformedJsonException | IllegalStateException e) {
      throw new SyntaxException(e.getMessage());
    }
  }

  private static boolean isEmpty(JsonReader reader) throws IOException {
    try {
      var _ = reader.peek();
      return false;
    } catch (EOFException e) {
      return true;
    }
  }

  /// Reads consecutive objects, as sent by `/events`.
  public static final class Sequence {
    private final JsonReader reader;

    /// @param source may be read ahead into the parser's buffer
    public Sequence(Reader source) {
      reader = new JsonReader(source);
      // Only lenient readers allow several top-level values.
      reader.setStrictness(com.google.gson.Strictness.LENIENT);
    }

    /// The next value, or null at the end of the source, even within a value.
    public @Nullable JsonElement next() throws IOException, SyntaxException {
      try {
        if (reader.peek() == JsonToken.END_DOCUMENT) {
          return null;
        }
        return read(reader, 0);
      } catch (EOFException e) {
        return null;
      } catch (MalformedJsonException | IllegalStateException e) {
        throw new SyntaxException(e.getMessage());
      }
    }
  }

  private static JsonElement read(JsonReader reader, int depth)
      throws IOException, SyntaxException {
    if (depth > DEPTH_MAX) {
      throw new SyntaxException("nested deeper than " + DEPTH_MAX);
    }
    return switch (reader.peek()) {
      case BEGIN_OBJECT -> {
        JsonObject object = new JsonObject();
        reader.beginObject();
        while (reader.hasNext()) {
          object.add(reader.nextName(), read(reader, depth + 1));
        }
        reader.endObject();
        yield object;
      }
      case BEGIN_ARRAY -> {
        JsonArray array = new JsonArray();
        reader.beginArray();
        while (reader.hasNext()) {
          array.add(read(reader, depth + 1));
        }
        reader.endArray();
        yield array;
      }
      case STRING -> new JsonPrimitive(reader.nextString());
      case BOOLEAN -> new JsonPrimitive(reader.nextBoolean());
      case NUMBER -> new JsonPrimitive(number(reader.nextString()));
      case NULL -> {
        reader.nextNull();
        yield JsonNull.INSTANCE;
      }
      case END_ARRAY, END_OBJECT, NAME, END_DOCUMENT ->
          throw new SyntaxException("a value is missing");
    };
  }

  private static Number number(String text) throws SyntaxException {
    try {
      return Long.valueOf(text);
    } catch (NumberFormatException notLong) {
      try {
        return new BigDecimal(text);
      } catch (NumberFormatException e) {
        throw new SyntaxException("bad number " + text);
      }
    }
  }

  /// An array of texts.
  public static JsonArray strings(List<?> texts) {
    JsonArray array = new JsonArray();
    texts.forEach(text -> array.add(text.toString()));
    return array;
  }

  /// A text, a number, a boolean or a list of texts as JSON. A tree stays as it is.
  public static JsonElement of(Object value) {
    // Not a type switch: linking one takes several milliseconds at each start.
    if (value instanceof JsonElement tree) {
      return tree;
    }
    if (value instanceof List<?> texts) {
      return strings(texts);
    }
    if (value instanceof Number number) {
      return new JsonPrimitive(number);
    }
    return value instanceof Boolean on ? new JsonPrimitive(on) : new JsonPrimitive((String) value);
  }

  /// The value on one line.
  public static String write(JsonElement value) {
    return write(value, "");
  }

  /// The value on several lines, indented by four spaces per level.
  public static String writeIndented(JsonElement value) {
    return write(value, INDENT);
  }

  private static String write(JsonElement value, String indent) {
    StringWriter text = new StringWriter();
    try (JsonWriter out = new JsonWriter(text)) {
      out.setIndent(indent);
      write(value, out);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    // Gson leaves the control characters above ASCII as they are.
    return UserText.lines(text.toString());
  }

  private static void write(JsonElement value, JsonWriter out) throws IOException {
    if (value instanceof JsonObject object) {
      out.beginObject();
      for (var member : object.entrySet()) {
        write(member.getValue(), out.name(member.getKey()));
      }
      out.endObject();
    } else if (value instanceof JsonArray array) {
      out.beginArray();
      for (JsonElement element : array) {
        write(element, out);
      }
      out.endArray();
    } else if (value instanceof JsonPrimitive text && text.isString()) {
      out.value(text.getAsString());
    } else {
      out.jsonValue(value.isJsonNull() ? "null" : value.getAsString());
    }
  }

  /// The value at a path of member names (`Spec.Mode.Global`); null if any of them is absent or
  /// null.
  public static @Nullable JsonElement at(@Nullable JsonElement root, String path) {
    JsonElement current = root;
    for (String name : path.split("\\.", -1)) {
      current = current instanceof JsonObject object ? object.get(name) : null;
    }
    return current instanceof JsonNull ? null : current;
  }

  /// The text or number at a path, as text; empty if there is none.
  public static String text(@Nullable JsonElement root, String path) {
    JsonElement found = at(root, path);
    return found != null && found.isJsonPrimitive() ? found.getAsString() : "";
  }

  /// The number at a path, or `fallback` if there is none.
  public static long number(@Nullable JsonElement root, String path, long fallback) {
    return at(root, path) instanceof JsonPrimitive found && found.isNumber()
        ? found.getAsLong()
        : fallback;
  }

  /// Whether the value at a path is true.
  public static boolean flag(@Nullable JsonElement root, String path) {
    return new JsonPrimitive(true).equals(at(root, path));
  }

  /// The array at a path, or a new empty one outside the tree.
  public static JsonArray array(@Nullable JsonElement root, String path) {
    return at(root, path) instanceof JsonArray found ? found : new JsonArray();
  }

  /// The texts in the array at a path.
  public static List<String> texts(@Nullable JsonElement root, String path) {
    List<String> texts = new ArrayList<>();
    array(root, path).forEach(text -> texts.add(text.getAsString()));
    return texts;
  }

  /// The members of the object at a path, as `KEY=VALUE`.
  public static List<String> pairs(@Nullable JsonElement root, String path) {
    List<String> pairs = new ArrayList<>();
    object(root, path).asMap().forEach((key, value) -> pairs.add(key + "=" + value.getAsString()));
    return pairs;
  }

  /// The object at a path, or a new empty one outside the tree.
  public static JsonObject object(@Nullable JsonElement root, String path) {
    return at(root, path) instanceof JsonObject found ? found : new JsonObject();
  }

  /// The object at a path, created with its parents where absent.
  public static JsonObject make(JsonObject root, String path) {
    JsonObject current = root;
    for (String name : path.split("\\.", -1)) {
      JsonElement next = current.get(name);
      if (next == null || !next.isJsonObject()) {
        next = new JsonObject();
        current.add(name, next);
      }
      current = next.getAsJsonObject();
    }
    return current;
  }

  /// Sets the value at a path, and creates its parents where absent.
  ///
  /// @param value see [#of]
  public static void set(JsonObject root, String path, Object value) {
    int dot = path.lastIndexOf('.');
    (dot < 0 ? root : make(root, path.substring(0, dot))).add(path.substring(dot + 1), of(value));
  }
}
