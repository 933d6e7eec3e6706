package dev.skein.cli.format;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonPrimitive;
import dev.skein.model.UserText;
import dev.skein.template.Template;
import dev.skein.template.TemplateException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// The output of a listing command: rows of named fields, as a table, as JSON lines, or through the
/// user's template.
public final class Listing {
  private final Map<String, String> headers = new LinkedHashMap<>();
  private final List<JsonObject> rows = new ArrayList<>();
  private final String tableTemplate;
  private final String idField;

  /// @param tableTemplate the template for a line of the default table, without the word `table`
  /// @param idField the field that `--quiet` prints
  public Listing(String tableTemplate, String idField) {
    this.tableTemplate = tableTemplate;
    this.idField = idField;
  }

  /// Declares a field of the rows, and its column header.
  public Listing field(String name, String header) {
    headers.put(name, header);
    return this;
  }

  /// Declares fields whose headers are their names in capitals.
  public Listing fields(String... names) {
    for (String name : names) {
      field(name, name.toUpperCase(Locale.ROOT));
    }
    return this;
  }

  /// Appends a row.
  public void add(JsonObject row) {
    rows.add(row);
  }

  /// The text to print.
  ///
  /// @param format value of `--format`, or null
  /// @param quiet whether to print only ids
  /// @throws TemplateException if the format is invalid
  public String render(@Nullable String format, boolean quiet) {
    if (format == null || format.isEmpty() || format.equals("table")) {
      return quiet ? lines("{{." + idField + "}}") : table(tableTemplate);
    }
    if (format.equals("raw")) {
      StringBuilder raw = new StringBuilder();
      headers.forEach(
          (name, header) -> raw.append(name).append(": {{.").append(name).append("}}\n"));
      return lines(raw.toString());
    }
    if (format.equals("json")) {
      StringBuilder out = new StringBuilder();
      for (JsonObject row : rows) {
        JsonObject sorted = new JsonObject();
        new TreeMap<>(row.asMap()).forEach(sorted::add);
        out.append(Json.write(sorted)).append('\n');
      }
      return out.toString();
    }
    String template = unescape(format);
    return template.startsWith("table ")
        ? table(template.substring("table ".length()).strip())
        : lines(template);
  }

  private String lines(String source) {
    Template template = Template.parse(source, true);
    StringBuilder out = new StringBuilder();
    for (JsonObject row : rows) {
      out.append(line(template, row)).append('\n');
    }
    return out.toString();
  }

  private String table(String source) {
    Template template = Template.parse(source, true);
    JsonObject header = new JsonObject();
    headers.forEach((name, text) -> header.add(name, new JsonPrimitive(text)));
    List<String> lines = new ArrayList<>(rows.size() + 1);
    lines.add(template.apply(header));
    for (JsonObject row : rows) {
      lines.add(line(template, row));
    }
    return Table.align(lines);
  }

  /// Applies a template to a row whose texts can't add lines or columns, or command the terminal.
  /// A template that writes JSON gets the texts as they are, because JSON has its own escapes.
  public static String line(Template template, JsonElement row) {
    return template.apply(template.operations().contains("json") ? row : escaped(row));
  }

  private static JsonElement escaped(JsonElement value) {
    if (value instanceof JsonObject object) {
      JsonObject copy = new JsonObject();
      for (var member : object.entrySet()) {
        copy.add(UserText.oneLine(member.getKey()), escaped(member.getValue()));
      }
      return copy;
    }
    if (value instanceof JsonArray array) {
      JsonArray copy = new JsonArray();
      for (JsonElement element : array) {
        copy.add(escaped(element));
      }
      return copy;
    }
    return value instanceof JsonPrimitive text && text.isString()
        ? new JsonPrimitive(UserText.oneLine(text.getAsString()))
        : value;
  }

  /// Replaces `\t` and `\n`, as typed in shells, with a tab and a newline.
  public static String unescape(String format) {
    return format.replace("\\t", "\t").replace("\\n", "\n");
  }
}
