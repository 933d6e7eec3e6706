package dev.skein.cli.format;

import dev.skein.common.text.UserText;
import java.math.BigDecimal;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.function.ToDoubleFunction;
import java.util.regex.Pattern;

/// A table for spreadsheets, as RFC 4180 describes it.
///
/// @param <T> what a row shows
public final class Csv<T> {
  /// What a spreadsheet may take for a formula, a number, a truth value or a date.
  private static final Pattern NO_PLAIN_TEXT =
      Pattern.compile(
          "\\P{L}.*|true|false|(jan(uary)?|feb(ruary)?|mar(ch)?|apr(il)?|may|june?|july?|aug(ust)?"
              + "|sept?(ember)?|oct(ober)?|nov(ember)?|dec(ember)?)[-./, \\d]+",
          Pattern.CASE_INSENSITIVE);

  private final Map<String, Function<T, String>> columns = new LinkedHashMap<>();

  /// A column of texts. An apostrophe precedes those that would not stay text.
  public Csv<T> text(String header, Function<T, String> value) {
    columns.put(header, row -> quoted(UserText.oneLine(value.apply(row))));
    return this;
  }

  private static String quoted(String text) {
    var mark = NO_PLAIN_TEXT.matcher(text).matches() ? "'" : "";
    return "\"" + mark + text.replace("\"", "\"\"") + "\"";
  }

  /// A column of numbers. A negative value is unknown, and leaves its cell empty.
  public Csv<T> number(String header, ToDoubleFunction<T> value) {
    columns.put(header, row -> value.applyAsDouble(row) < 0 ? "" : plain(value.applyAsDouble(row)));
    return this;
  }

  /// With a point and without an exponent, in every locale.
  public static String plain(double value) {
    return BigDecimal.valueOf(value).stripTrailingZeros().toPlainString();
  }

  public String render(List<T> rows) {
    var out = new StringBuilder(String.join(",", columns.keySet())).append("\r\n");
    for (var row : rows) {
      var cells = columns.values().stream().map(column -> column.apply(row)).toList();
      out.append(String.join(",", cells)).append("\r\n");
    }
    return out.toString();
  }
}
