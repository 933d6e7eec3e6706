package dev.skein.cli.framework;

import java.util.List;

/// Flags that the help lists under one heading. Only the help reads the names, so groups have no
/// effect on parsing.
///
/// @param names flag names, separated by spaces. `NAME` also matches `NAME-add` and `NAME-rm`, and
///   `PREFIX*` matches every name with that prefix.
public record FlagGroup(String heading, String names) {
  /// Returns the flags that belong to this group, in their given order.
  public List<Flag> select(List<Flag> flags) {
    List<String> patterns = List.of(names.split(" "));
    return flags.stream().filter(flag -> matches(patterns, flag.name())).toList();
  }

  private static boolean matches(List<String> patterns, String name) {
    boolean hasSuffix = name.endsWith("-add") || name.endsWith("-rm");
    String stem = hasSuffix ? name.substring(0, name.lastIndexOf('-')) : name;
    for (String pattern : patterns) {
      if (pattern.endsWith("*")
          ? name.regionMatches(0, pattern, 0, pattern.length() - 1)
          : pattern.equals(stem)) {
        return true;
      }
    }
    return false;
  }
}
