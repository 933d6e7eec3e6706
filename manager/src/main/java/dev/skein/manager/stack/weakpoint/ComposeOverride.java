package dev.skein.manager.stack.weakpoint;

import java.util.List;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;

/// Writes the settings of a weak point as a YAML document. At the end of a Compose file, the
/// document overrides these settings and keeps all others. Pure.
final class ComposeOverride {
  private static final Pattern KEY = Pattern.compile("\"[^\"]*\"|[^.\"]+");

  private ComposeOverride() {}

  /// Returns the document, or an empty text if there are no settings.
  ///
  /// @param settings each as `DOTTED.PATH: VALUE`; those with a common parent must be adjacent
  static String toYaml(List<String> settings) {
    if (settings.isEmpty()) {
      return "";
    }
    var yaml = new StringBuilder("---\n");
    var previous = List.<String>of();
    for (var setting : settings) {
      var parts = setting.split(": ", 2);
      var path = KEY.matcher(parts[0]).results().map(MatchResult::group).toList();
      var depth = 0;
      while (depth < previous.size() - 1 && path.get(depth).equals(previous.get(depth))) {
        depth++;
      }
      for (; depth < path.size() - 1; depth++) {
        yaml.append("  ".repeat(depth)).append(path.get(depth)).append(":\n");
      }
      // Compose would merge a list or a mapping with the file's, and so keep what must go.
      var isCollection = parts[1].startsWith("[") || parts[1].startsWith("{");
      yaml.append("  ".repeat(depth))
          .append(path.getLast())
          .append(isCollection ? ": !override " : ": ")
          .append(parts[1])
          .append('\n');
      previous = path;
    }
    return yaml.toString();
  }
}
