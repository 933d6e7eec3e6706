package dev.skein.model.service;

import java.util.regex.Pattern;

/// Keeps the value of a variable from being read as a template. Pure.
public final class LiteralText {
  /// A template that names a field of a task, or writes braces.
  private static final String OUR_TEMPLATE =
      "\\{\\{[^}]{0,200}(\\.(Service|Node|Task)\\b|[\"`]\\{\\{)";

  private static final String ESCAPED = "{{\"{{\"}}";

  private LiteralText() {}

  /// Many programs take templates of their own in variables, which managers would refuse.
  public static String of(String text) {
    return !text.contains("{{") || Pattern.compile(OUR_TEMPLATE).matcher(text).find()
        ? text
        : text.replace("{{", ESCAPED);
  }
}
