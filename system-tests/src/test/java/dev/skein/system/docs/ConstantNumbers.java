package dev.skein.system.docs;

import static java.util.Map.entry;

import java.lang.reflect.Field;
import java.math.BigDecimal;
import java.math.MathContext;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.regex.MatchResult;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/// Updates the numbers that name their constant, as `64 KiB<!--SpecLimits.SPEC_BYTES-->` and
/// `32<!--ApiLimits.MONITORING.maxConnections-->` do. The page chooses the unit.
///
/// @param sources the program's Java files
record ConstantNumbers(List<Path> sources) {
  private static final Pattern NUMBER =
      Pattern.compile("(?:(\\d[\\d,.]*)( \\w+)?)?<!--([\\w$]+)\\.(\\w+)(?:\\.(\\w+))?-->");

  /// In bytes, milliseconds or billionths of a processor.
  private static final Map<String, Long> UNITS =
      Map.ofEntries(
          entry("KiB", 1L << 10),
          entry("MiB", 1L << 20),
          entry("GiB", 1L << 30),
          entry("TiB", 1L << 40),
          entry("MB", 1_000_000L),
          entry("GB", 1_000_000_000L),
          entry("second", 1_000L),
          entry("minute", 60_000L),
          entry("hour", 3_600_000L),
          entry("day", 86_400_000L),
          entry("processor", 1_000_000_000L));

  String update(String page) {
    return NUMBER.matcher(page).replaceAll(found -> Matcher.quoteReplacement(current(found)));
  }

  private String current(MatchResult found) {
    var written = found.group(1);
    if (written == null) {
      throw new AssertionError("no number stands before " + found.group());
    }
    var unit = found.group(2) == null ? "" : found.group(2).strip().replaceFirst("s$", "");
    var number =
        BigDecimal.valueOf(value(found))
            .divide(BigDecimal.valueOf(UNITS.getOrDefault(unit, 1L)), MathContext.DECIMAL64);
    // Ports are written without commas.
    var text =
        number.scale() > 0 || written.matches("\\d{4,}")
            ? number.toPlainString()
            : String.format(Locale.ROOT, "%,d", number.longValue());
    return text + found.group().substring(written.length());
  }

  private long value(MatchResult found) {
    try {
      var value = constant(found.group(3), found.group(4)).get(null);
      if (found.group(5) != null) {
        value = value.getClass().getMethod(found.group(5)).invoke(value);
      }
      return value instanceof Duration time ? time.toMillis() : ((Number) value).longValue();
    } catch (ReflectiveOperationException e) {
      throw new IllegalArgumentException("mend the constant's name in " + found.group(), e);
    }
  }

  /// Finds the class by its simple name, so that moving it changes no page.
  private Field constant(String type, String name) throws ReflectiveOperationException {
    var file = Path.of(type.replaceFirst("\\$.*", "") + ".java");
    var fields = new ArrayList<Field>();
    for (var source : sources) {
      if (source.endsWith(file)) {
        var path = source.resolveSibling(type).toString().replaceFirst(".*/src/main/java/", "");
        fields.addAll(List.of(Class.forName(path.replace('/', '.')).getDeclaredFields()));
      }
    }
    fields.removeIf(field -> !field.getName().equals(name));
    if (fields.size() != 1) {
      throw new NoSuchFieldException(fields.size() + " constants have this name");
    }
    fields.getFirst().setAccessible(true);
    return fields.getFirst();
  }
}
