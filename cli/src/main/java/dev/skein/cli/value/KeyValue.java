package dev.skein.cli.value;

import dev.skein.common.file.TextFile;
import dev.skein.common.text.LetterCase;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/// `KEY=VALUE` pairs: labels, environment variables, filters.
///
/// @param key never empty
/// @param value may be empty
public record KeyValue(String key, String value) {
  /// Parses `KEY[=VALUE]`; without `=` the value is empty.
  ///
  /// @throws IllegalArgumentException if the key is empty
  public static KeyValue parse(String text) {
    int equals = text.indexOf('=');
    String key = equals < 0 ? text : text.substring(0, equals);
    if (key.isBlank()) {
      throw new IllegalArgumentException("invalid pair \"" + text + "\": want KEY=VALUE");
    }
    return new KeyValue(key, equals < 0 ? "" : text.substring(equals + 1));
  }

  /// Parses a filter, which needs a key and a value.
  ///
  /// @throws IllegalArgumentException if there is no `=`
  public static KeyValue filter(String text) {
    if (text.indexOf('=') < 0) {
      throw new IllegalArgumentException("invalid filter '" + text + "': want KEY=VALUE");
    }
    KeyValue pair = parse(text);
    return new KeyValue(LetterCase.lower(pair.key.strip()), pair.value.strip());
  }

  /// An environment variable for a service: `KEY=VALUE` stays as it is, and a bare `KEY` takes its
  /// value from `here`, if set there.
  public static String environment(String text, Map<String, String> here) {
    if (text.isEmpty() || text.startsWith("=")) {
      throw new IllegalArgumentException("invalid environment variable: \"" + text + "\"");
    }
    String value = here.get(text);
    return text.indexOf('=') >= 0 || value == null ? text : text + "=" + value;
  }

  /// Reads an environment file: one variable per line, with `#` for comment lines.
  ///
  /// @throws IOException if the file is unreadable, too long or has an invalid line; the message
  ///   names the file and the line
  public static List<String> environmentFile(Path file, Map<String, String> here)
      throws IOException {
    List<String> variables = new ArrayList<>();
    int number = 0;
    for (String raw : TextFile.read(file).lines().toList()) {
      number++;
      String line = raw.stripLeading();
      if (line.isEmpty() || line.startsWith("#")) {
        continue;
      }
      int equals = line.indexOf('=');
      String key = equals < 0 ? line : line.substring(0, equals);
      if (key.isEmpty() || key.chars().anyMatch(Character::isWhitespace)) {
        throw new IOException(file + ":" + number + ": invalid variable name \"" + key + "\"");
      }
      if (equals >= 0 || here.containsKey(key)) {
        variables.add(environment(line, here));
      }
    }
    return variables;
  }
}
