package dev.skein.cli.image;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import java.util.regex.PatternSyntaxException;

/// The patterns of a `.dockerignore` file. Paths are relative to the build context.
final class IgnoreRules {
  private record Rule(Pattern pattern, boolean exception) {}

  private final List<Rule> rules = new ArrayList<>();

  /// A malformed pattern ignores nothing: the builder will report it.
  IgnoreRules(String text) {
    for (var line :
        text.lines().filter(line -> !line.startsWith("#")).map(String::strip).toList()) {
      var exception = line.startsWith("!");
      var path = clean(exception ? line.substring(1).strip() : line);
      try {
        if (!path.isEmpty()) {
          // A pattern also matches all below the directories that it matches.
          var pattern = Pattern.compile(regex(path) + "(?:/.*)?", Pattern.DOTALL);
          rules.add(new Rule(pattern, exception));
        }
      } catch (PatternSyntaxException _) {
        // See above.
      }
    }
  }

  private static String clean(String path) {
    var parts = new ArrayDeque<String>();
    for (var part : path.split("/", -1)) {
      if (part.equals("..") && !parts.isEmpty() && !parts.getLast().equals("..")) {
        parts.removeLast();
      } else if (!part.isEmpty() && !part.equals(".")) {
        parts.add(part);
      }
    }
    return String.join("/", parts);
  }

  private static String regex(String glob) {
    var regex = new StringBuilder();
    var inClass = false;
    for (var i = 0; i < glob.length(); i++) {
      var c = glob.charAt(i);
      if (c == '\\' && i + 1 < glob.length()) {
        regex.append(literal(glob.charAt(++i)));
      } else if (inClass) {
        inClass = c != ']';
        regex.append(c == ']' || c == '-' || c == '^' ? String.valueOf(c) : literal(c));
      } else if (glob.startsWith("**", i)) {
        i += glob.startsWith("**/", i) ? 2 : 1;
        regex.append(i == glob.length() - 1 ? ".*" : "(?:.*/)?");
      } else {
        inClass = c == '[';
        regex.append(
            switch (c) {
              case '*' -> "[^/]*";
              case '?' -> "[^/]";
              case '[' -> "[";
              default -> literal(c);
            });
      }
    }
    return regex.toString();
  }

  private static String literal(char c) {
    return c < 128 && !Character.isLetterOrDigit(c) ? "\\" + c : String.valueOf(c);
  }

  /// The last pattern that matches decides.
  boolean ignores(String path) {
    for (var rule : rules.reversed()) {
      if (rule.pattern.matcher(path).matches()) {
        return !rule.exception;
      }
    }
    return false;
  }

  /// Whether a directory is ignored, and no exception can match anything in it.
  @SuppressWarnings("JdkObsolete") // Only `hitEnd` tells whether a longer text could match.
  boolean ignoresAllOf(String directory) {
    var below = directory + "/";
    for (var rule : rules.reversed()) {
      var matcher = rule.pattern.matcher(rule.exception ? below : directory);
      // A match that ran into the end of the text may succeed with a longer path.
      if (matcher.matches() || (rule.exception && matcher.hitEnd())) {
        return !rule.exception;
      }
    }
    return false;
  }
}
