package dev.skein.template;

/// A template is invalid or doesn't fit its value. The message marks the error in the template's
/// line and may quote values: for a secret, show only [#line].
public final class TemplateException extends RuntimeException {
  private final int line;

  /// @param position the error's offset in `source`, from 0
  public TemplateException(String problem, String source, int position) {
    super("template: " + problem + "\n  " + marked(source, position));
    line = 1 + (int) source.chars().limit(position).filter(c -> c == '\n').count();
  }

  /// The error's line, from 1.
  public int line() {
    return line;
  }

  private static String marked(String source, int at) {
    int start = Math.max(source.lastIndexOf('\n', at - 1) + 1, at - 200);
    String rest = source.substring(start, Math.min(source.length(), at + 200));
    return rest.split("\n", 2)[0].replace('\t', ' ') + "\n  " + " ".repeat(at - start) + "^";
  }
}
