package dev.skein.cli.format;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonPrimitive;
import dev.skein.common.text.UserText;
import dev.skein.template.Template;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.StringJoiner;
import java.util.TreeMap;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// The output of a listing command: rows of named fields, as a table, as JSON lines, or through the
/// user's template.
///
/// @param <T> what a row shows
public final class Listing<T> {
  private final Map<String, String> headers = new LinkedHashMap<>();
  private final Map<String, Function<T, ?>> values = new LinkedHashMap<>();
  private final List<JsonObject> rows = new ArrayList<>();
  private final StringJoiner tableTemplate = new StringJoiner("\t");
  private final List<String> optionalColumns = new ArrayList<>();
  private final String idField;

  /// Starts a listing whose default table has its [#column]s.
  ///
  /// @param idField the field that `--quiet` prints
  public Listing(String idField) {
    this.idField = idField;
  }

  /// @param tableTemplate the template for a line of the default table, without the word `table`
  public Listing(String tableTemplate, String idField) {
    this(idField);
    this.tableTemplate.add(tableTemplate);
  }

  /// Declares a [#field] that is also the next column of the default table.
  public Listing<T> column(String name, String header, Function<T, ?> value) {
    tableTemplate.add("{{." + name + "}}");
    return field(name, header, value);
  }

  /// Declares a column whose header is its name in capitals.
  public Listing<T> column(String name, Function<T, ?> value) {
    return column(name, name.toUpperCase(Locale.ROOT), value);
  }

  /// Declares a field that the default table shows after its columns, if any row has a value.
  public Listing<T> optionalColumn(String name, Function<T, String> value) {
    optionalColumns.add(name);
    return field(name, value);
  }

  /// Declares a field of the rows, with its column header.
  ///
  /// @param value gives a text, a number or a boolean
  public Listing<T> field(String name, String header, Function<T, ?> value) {
    headers.put(name, header);
    values.put(name, value);
    return this;
  }

  /// Declares a field whose header is its name in capitals.
  public Listing<T> field(String name, Function<T, ?> value) {
    return field(name, name.toUpperCase(Locale.ROOT), value);
  }

  /// Appends an item's row.
  public void add(T item) {
    rows.add(row(item));
  }

  /// Appends a row for each item.
  public Listing<T> addAll(Iterable<? extends T> items) {
    items.forEach(this::add);
    return this;
  }

  /// An item's fields, for [#addRow].
  public JsonObject row(T item) {
    JsonObject row = new JsonObject();
    values.forEach((name, value) -> row.add(name, Json.of(value.apply(item))));
    return row;
  }

  /// Appends a finished row.
  public void addRow(JsonObject row) {
    rows.add(row);
  }

  /// Sorts the rows by a field, in [NaturalOrder].
  public Listing<T> sortBy(String name) {
    // Not Comparator.comparing: the startup cache can't hold its lambda.
    rows.sort((a, b) ->
        NaturalOrder.INSTANCE.compare(a.get(name).getAsString(), b.get(name).getAsString()));
    return this;
  }

  /// The text to print.
  ///
  /// @param format value of `--format`, or null
  /// @param quiet whether to print only ids
  /// @throws TemplateException if the format is invalid
  public String render(@Nullable String format, boolean quiet) {
    if (format == null || format.isEmpty() || format.equals("table")) {
      return quiet ? lines("{{." + idField + "}}") : table(defaultTemplate());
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

  private String defaultTemplate() {
    StringBuilder template = new StringBuilder(tableTemplate.toString());
    for (String name : optionalColumns) {
      if (rows.stream().anyMatch(row -> !row.get(name).getAsString().isEmpty())) {
        template.append("\t{{.").append(name).append("}}");
      }
    }
    return template.toString();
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

  /// Applies a template to a row whose texts can't add lines or columns, or command the terminal. A
  /// template that writes JSON gets the texts as they are, because JSON has its own escapes.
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
