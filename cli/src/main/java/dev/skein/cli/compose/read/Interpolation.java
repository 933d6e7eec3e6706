package dev.skein.cli.compose.read;

import static dev.skein.cli.compose.read.ValueAccess.text;

import dev.skein.common.file.TextFile;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// Replaces variables in a text: `$A`, `${A}`, `${A:-default}`, `${A:+instead}`, `${A:?error}`, the
/// last three also without the colon, and `$$`.
final class Interpolation {
  /// Maximum nesting of variables in defaults.
  static final int DEPTH_MAX = 32;

  /// Maximum length of the result.
  static final int LENGTH_MAX = TextFile.BYTES_MAX;

  private final Function<String, @Nullable String> variables;
  private final Consumer<String> unset;
  private final StringBuilder result = new StringBuilder();

  private Interpolation(Function<String, @Nullable String> variables, Consumer<String> unset) {
    this.variables = variables;
    this.unset = unset;
  }

  /// @param unset learns of each variable that has neither a value nor a default
  /// @throws IllegalArgumentException with a message that has no variable's value
  static String of(
      String text, Function<String, @Nullable String> variables, Consumer<String> unset) {
    if (text.indexOf('$') < 0) {
      return text;
    }
    var interpolation = new Interpolation(variables, unset);
    interpolation.expand(text, 0);
    return interpolation.result.toString();
  }

  private void expand(String text, int depth) {
    if (depth > DEPTH_MAX) {
      throw new IllegalArgumentException("variables are nested deeper than " + DEPTH_MAX);
    }
    var at = 0;
    while (at < text.length()) {
      if (text.startsWith("${", at)) {
        var end = closingBrace(text, at);
        braced(text.substring(at + 2, end), depth);
        at = end + 1;
      } else if (text.charAt(at) == '$' && nameEnd(text, at + 1) > at + 1) {
        var end = nameEnd(text, at + 1);
        braced(text.substring(at + 1, end), depth);
        at = end;
      } else {
        result.append(text.charAt(at));
        at += text.startsWith("$$", at) ? 2 : 1;
      }
      if (result.length() > LENGTH_MAX) {
        throw new IllegalArgumentException(
            "variables make the value longer than " + LENGTH_MAX + " characters");
      }
    }
  }

  private void braced(String inside, int depth) {
    var name = inside.substring(0, nameEnd(inside, 0));
    var value = name.isEmpty() ? null : variables.apply(name);
    if (!name.isEmpty() && name.equals(inside)) {
      if (value == null) {
        unset.accept(name);
      } else {
        result.append(value);
      }
      return;
    }
    var colon = inside.startsWith(":", name.length());
    var rest = inside.substring(name.length() + (colon ? 1 : 0));
    if (name.isEmpty() || rest.isEmpty() || "-+?".indexOf(rest.charAt(0)) < 0) {
      throw malformed();
    }
    var operator = rest.charAt(0);
    var present = value != null && !(colon && value.isEmpty());
    if (operator == '?' && !present) {
      throw new IllegalArgumentException(
          "the variable %s is %s%s: set it in the environment or in .env"
              .formatted(
                  name,
                  value == null ? "not set" : "empty",
                  rest.length() == 1 ? "" : " (" + rest.substring(1).strip() + ")"));
    } else if (operator == '+' ? present : !present) {
      expand(rest.substring(1), depth + 1);
    } else if (present) {
      result.append(value);
    }
  }

  /// A default may have braces of its own. If they don't match, the last brace ends it.
  private static int closingBrace(String text, int from) {
    var open = 0;
    for (var at = from; at < text.length(); at++) {
      if (text.charAt(at) == '{') {
        open++;
      } else if (text.charAt(at) == '}' && --open == 0) {
        return at;
      }
    }
    var last = text.lastIndexOf('}');
    if (last < from) {
      throw malformed();
    }
    return last;
  }

  private static int nameEnd(String text, int from) {
    var at = from;
    for (; at < text.length(); at++) {
      var c = text.charAt(at);
      if (c > 'z' || !(Character.isLetter(c) || c == '_' || (at > from && Character.isDigit(c)))) {
        break;
      }
    }
    return at;
  }

  private static IllegalArgumentException malformed() {
    return new IllegalArgumentException(
        "\"${\" begins no variable: write ${NAME} or ${NAME:-default}, or $$ for a dollar sign");
  }
}
