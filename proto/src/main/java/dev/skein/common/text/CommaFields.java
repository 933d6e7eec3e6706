package dev.skein.common.text;

import java.util.ArrayList;
import java.util.List;

/// The fields of an option's value, such as a mount or a route.
public final class CommaFields {
  private CommaFields() {}

  /// Splits at commas. A field that begins with a double quote may hold them, as in CSV.
  public static List<String> split(String text) {
    List<String> fields = new ArrayList<>();
    StringBuilder field = new StringBuilder();
    long quotes = 0;
    for (String part : text.split(",", -1)) {
      field.append(field.isEmpty() && part.strip().startsWith("\"") ? part.stripLeading() : part);
      quotes += part.chars().filter(c -> c == '"').count();
      boolean quoted = !field.isEmpty() && field.charAt(0) == '"';
      // Two quotes before a comma stand for one, unless the second closes the field.
      boolean escaped = part.endsWith("\"\"") && quotes % 2 == 1;
      if (quoted && (field.length() == 1 || !part.endsWith("\"") || escaped)) {
        field.append(',');
        continue;
      }
      fields.add(
          quoted ? field.substring(1, field.length() - 1).replace("\"\"", "\"") : field.toString());
      field.setLength(0);
      quotes = 0;
    }
    if (!field.isEmpty()) {
      throw new IllegalArgumentException("a quote is not closed");
    }
    return fields;
  }

  /// The field as [#split] reads it back.
  public static String quoted(String field) {
    return field.contains(",") ? '"' + field.replace("\"", "\"\"") + '"' : field;
  }
}
