package dev.skein.template;

import com.google.gson.JsonElement;
import java.util.Map;
import java.util.Set;
import java.util.function.UnaryOperator;

/// An immutable template in a subset of Go's language: fields, variables, pipelines, `if`, `range`,
/// `with`, comments, `{{-` and `-}}`, and the common functions of Go and Docker.
///
/// Nesting, output and work are bounded, so a template may come from anybody.
public final class Template {
  /// Maximum characters of the output and of each intermediate text.
  public static final int OUTPUT_MAX = 4 << 20;

  private final String source;
  private final boolean strict;
  private final TemplateParser.Statement body;
  private final Set<String> operations;

  private Template(String source, boolean strict, Map<String, UnaryOperator<String>> functions) {
    var parser = new TemplateParser(source, functions);
    this.source = source;
    this.strict = strict;
    body = parser.parse();
    operations = parser.operations();
  }

  /// Parses a template.
  ///
  /// @param strict whether an unknown field is an error; otherwise it prints `<no value>`
  /// @throws TemplateException if the template is invalid
  public static Template parse(String source, boolean strict) {
    return parse(source, strict, Map.of());
  }

  /// Parses a template that may also call `functions`. Each takes one text, and throws
  /// [IllegalArgumentException] to refuse it.
  public static Template parse(
      String source, boolean strict, Map<String, UnaryOperator<String>> functions) {
    return new Template(source, strict, functions);
  }

  /// The functions and keywords that the template uses, and `$` if it uses variables.
  public Set<String> operations() {
    return operations;
  }

  /// Applies the template to a value.
  ///
  /// @throws TemplateException if the template does not fit the value, or exceeds a limit
  public String apply(JsonElement value) {
    var run = new TemplateEvaluation(source, strict, value);
    body.execute(run, value);
    return run.output();
  }
}
