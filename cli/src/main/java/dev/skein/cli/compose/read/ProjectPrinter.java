package dev.skein.cli.compose.read;

import static dev.skein.cli.compose.read.ValueAccess.items;
import static dev.skein.cli.compose.read.ValueAccess.text;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonNull;
import com.google.gson.JsonObject;
import com.google.gson.JsonPrimitive;
import dev.skein.cli.compose.model.ComposeProject;
import dev.skein.cli.compose.model.ComposeValue;
import dev.skein.cli.compose.model.ComposeValue.Empty;
import dev.skein.cli.compose.model.ComposeValue.Mapping;
import dev.skein.cli.compose.model.ComposeValue.Scalar;
import dev.skein.cli.compose.model.ComposeValue.Sequence;
import dev.skein.cli.compose.read.SchemaType.Kind;
import dev.skein.cli.format.Json;
import java.math.BigDecimal;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.TreeMap;
import java.util.regex.Pattern;

/// Prints a project as `docker compose config` does. The text can be read again.
public final class ProjectPrinter {
  /// Texts that YAML of any version reads as written. All others get quotes.
  private static final Pattern PLAIN =
      Pattern.compile(
          "(?!(?i:y|n|yes|no|on|off|true|false|null)$)"
              + "(?:[a-zA-Z_/$]|--?[a-zA-Z]|[0-9.]++[hms][0-9.hms]*+$)"
              + "[\\w ./:@$=+(){}-]*+(?<![ :])");

  /// What YAML allows only as an escape, beyond what JSON escapes.
  private static final Pattern UNPRINTABLE =
      Pattern.compile("[\\p{Cs}\\x{FEFF}\\x{FFFE}\\x{FFFF}]");

  /// YAML needs a question mark before a longer key.
  private static final int SIMPLE_KEY_MAX = 1000;

  private final boolean json;
  private final boolean interpolated;

  private ProjectPrinter(boolean json, boolean interpolated) {
    this.json = json;
    this.interpolated = interpolated;
  }

  /// The project as JSON.
  ///
  /// @param interpolated whether the project's variables are replaced, so that `$` needs an escape
  public static String json(ComposeProject project, boolean interpolated) {
    var tree = new ProjectPrinter(true, interpolated).tree(project);
    return escaped(Json.writeIndented(tree)) + "\n";
  }

  /// As [#json], in YAML.
  public static String yaml(ComposeProject project, boolean interpolated) {
    return yaml(new ProjectPrinter(false, interpolated).tree(project));
  }

  /// A tree in YAML, with its texts as they are.
  public static String yaml(JsonElement tree) {
    var out = new StringBuilder();
    write(tree, "", out);
    return out.toString();
  }

  private JsonElement tree(ComposeProject project) {
    return tree(JobSection.separated(project.root()), ComposeSchema.FILE);
  }

  private JsonElement tree(ComposeValue value, SchemaType type) {
    return switch (value) {
      case Empty _ -> JsonNull.INSTANCE;
      case Scalar scalar -> primitive(scalar.text(), type);
      case Sequence sequence -> {
        var items = new ArrayList<>(sequence.items());
        if (type.name().equals("hosts")) {
          items.sort(Comparator.comparing(item -> text(item)));
        }
        var array = new JsonArray();
        items.forEach(item -> array.add(tree(item, type.item())));
        yield array;
      }
      case Mapping mapping ->
          type.kind() == Kind.RECORD ? record(mapping, type) : map(mapping, type);
    };
  }

  private JsonElement primitive(String text, SchemaType type) {
    var kind = type.kind();
    if (kind == Kind.MODE && ScalarRules.isNumber(text)) {
      return new JsonPrimitive("0" + Integer.toOctalString(Integer.parseInt(text)));
    }
    var isText = List.of(Kind.TEXT, Kind.VALUE, Kind.BYTES).contains(kind);
    if (!isText && (text.equals("true") || text.equals("false"))) {
      return new JsonPrimitive(text.equals("true"));
    }
    if (!isText
        && ScalarRules.isNumber(text)
        && new BigDecimal(text).toString().equals(text)
        && ScalarRules.respelled(text).equals(text)) {
      return new JsonPrimitive(new BigDecimal(text));
    }
    return new JsonPrimitive(interpolated ? text.replace("$", "$$") : text);
  }

  private JsonElement map(Mapping mapping, SchemaType type) {
    var sorted = new TreeMap<>(mapping.entries());
    // Variables count only in values, so a name that has one stays in a list.
    var listed =
        !interpolated
            && ShortForms.isListed(type)
            && String.join("", sorted.keySet()).contains("$");
    var list = new JsonArray();
    var object = new JsonObject();
    for (var entry : sorted.entrySet()) {
      var value = entry.getValue();
      if (listed || type.name().equals("ssh")) {
        var pair = entry.getKey() + (value instanceof Scalar ? "=" + text(value) : "");
        list.add(primitive(pair, SchemaType.of(Kind.TEXT)));
      } else {
        object.add(entry.getKey(), tree(value, type.item()));
      }
    }
    return list.isEmpty() ? object : list;
  }

  private JsonObject record(Mapping mapping, SchemaType type) {
    var object = new JsonObject();
    // In a step, null would end the inheritance of an entrypoint.
    var isStep = type.name().equals(ComposeSchema.STEP.name());
    for (var entry : type.fields().entrySet()) {
      var name = entry.getKey();
      var value = mapping.entries().get(name);
      var printed = value == null ? null : tree(value, entry.getValue().type());
      if (value != null && type.name().equals("tmpfs") && name.equals("mode")) {
        printed = primitive(text(value), SchemaType.of(Kind.COUNT));
      }
      if (value != null
          && (entry.getValue().printsZero() || !isZero(value, entry.getValue().type()))) {
        object.add(name, printed);
      } else if (json && entry.getValue().type().name().equals("command") && !isStep) {
        object.add(name, JsonNull.INSTANCE);
      } else if (json && List.of("resources", "placement", "ipam").contains(name)) {
        object.add(name, new JsonObject());
      }
    }
    for (var entry : mapping.entries().entrySet()) {
      if (entry.getKey().startsWith("x-")) {
        object.add(entry.getKey(), tree(entry.getValue(), SchemaType.ANY));
      } else if (entry.getKey().equals(ComposeProject.RELATIVE) && !json) {
        object.addProperty(ComposeEntryRules.PRINTED_RELATIVE, true);
      }
    }
    if (type.name().equals("bind") && text(mapping, "create_host_path").equals("true")) {
      object.remove("create_host_path");
    }
    return object;
  }

  private static boolean isZero(ComposeValue value, SchemaType type) {
    return switch (value) {
      case Empty _ -> true;
      case Sequence sequence -> sequence.items().isEmpty();
      case Mapping mapping -> mapping.entries().isEmpty();
      case Scalar(var _, var text) ->
          text.isEmpty()
              || (type.kind() != Kind.TEXT
                  && type.kind() != Kind.VALUE
                  && List.of("false", "0", "0s").contains(text));
    };
  }

  /// Writes a collection as a block whose first line is indented already.
  private static void write(JsonElement value, String indent, StringBuilder out) {
    var margin = "";
    if (value instanceof JsonPrimitive text && isLiteral(text.getAsString())) {
      out.append("|\n");
      text.getAsString()
          .lines()
          .forEach(line -> out.append(line.isEmpty() ? "" : indent).append(line).append('\n'));
    } else if (!isBlock(value)) {
      var isText = value instanceof JsonPrimitive primitive && primitive.isString();
      out.append(isText ? scalar(value.getAsString()) : Json.write(value)).append('\n');
    } else if (value instanceof JsonArray array) {
      for (var item : array) {
        write(item, indent + "  ", out.append(margin).append("- "));
        margin = indent;
      }
    } else {
      for (var entry : value.getAsJsonObject().entrySet()) {
        var key = scalar(entry.getKey());
        out.append(margin).append(key.length() > SIMPLE_KEY_MAX ? "? " + key + "\n" + indent : key);
        out.append(isBlock(entry.getValue()) ? ":\n" + indent + "  " : ": ");
        write(entry.getValue(), indent + "  ", out);
        margin = indent;
      }
    }
  }

  /// Whether a text, such as a config's content, can stand as its own lines.
  private static boolean isLiteral(String text) {
    return text.matches("[!-~][\\t\\n -~]*+") && text.endsWith("\n") && !text.endsWith("\n\n");
  }

  private static boolean isBlock(JsonElement value) {
    return (value instanceof JsonArray array && !array.isEmpty())
        || (value instanceof JsonObject object && !object.isEmpty());
  }

  private static String scalar(String text) {
    return PLAIN.matcher(text).matches() && !text.contains(": ")
        ? text
        : escaped(Json.write(new JsonPrimitive(text)));
  }

  private static String escaped(String json) {
    return UNPRINTABLE
        .matcher(json)
        .replaceAll(match -> "\\\\u%04x".formatted((int) match.group().charAt(0)));
  }
}
