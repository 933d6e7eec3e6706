package dev.skein.template;

import com.google.gson.JsonElement;
import com.google.gson.JsonNull;
import com.google.gson.JsonPrimitive;
import java.math.BigDecimal;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.UnaryOperator;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// Compiles a template to closures, by recursive descent.
final class TemplateParser {
  /// Maximum nesting of blocks.
  private static final int DEPTH_MAX = 100;

  /// Maximum calls and fields between `{{` and `}}`; it bounds their nesting too.
  private static final int TERMS_MAX = 100;

  private static final Pattern WORD = Pattern.compile("[\\p{L}_][\\p{L}\\w]*");
  private static final Pattern FIELD = Pattern.compile("\\.[\\p{L}\\w]+");
  private static final Pattern VARIABLE = Pattern.compile("\\$\\w*");
  private static final Pattern DECLARATION = Pattern.compile("\\$\\w+(\\s*,\\s*\\$\\w+)?\\s*:?=");
  private static final Pattern NUMBER = Pattern.compile("-?\\d{1,30}(\\.\\d{1,30})?\\b");

  /// A part of a template that writes output.
  interface Statement {
    void execute(TemplateEvaluation run, JsonElement dot);
  }

  private interface Expression {
    JsonElement evaluate(TemplateEvaluation run, JsonElement dot);
  }

  /// Statements, and the keyword that ended them: `end`, `else`, or none at the end of the source.
  private record Block(List<Statement> statements, String end) implements Statement {
    @Override
    public void execute(TemplateEvaluation run, JsonElement dot) {
      statements.forEach(statement -> statement.execute(run, dot));
    }
  }

  private final String source;
  private final Map<String, UnaryOperator<String>> functions;
  private final Set<String> operations = new HashSet<>();
  private int at;
  private int terms;

  TemplateParser(String source, Map<String, UnaryOperator<String>> functions) {
    this.source = source;
    this.functions = functions;
  }

  Statement parse() {
    Block all = block(0);
    if (!all.end().isEmpty()) {
      close();
      throw error("unexpected {{" + all.end() + "}}", at);
    }
    return all;
  }

  Set<String> operations() {
    return Set.copyOf(operations);
  }

  private Block block(int depth) {
    List<Statement> statements = new ArrayList<>();
    while (true) {
      int open = source.indexOf("{{", at);
      String raw = source.substring(at, open < 0 ? source.length() : open);
      at += raw.length();
      boolean trim = take("{{") && take("- ");
      String text = trim ? raw.stripTrailing() : raw;
      int start = skipBlanks();
      statements.add((run, _) -> run.at(start).write(text));
      if (open < 0) {
        return new Block(statements, "");
      }
      String word = take("/*") ? "/*" : take(WORD);
      switch (word) {
        case "end", "else" -> {
          return new Block(statements, word);
        }
        case "/*" -> comment(open);
        case "if", "with", "range" -> statements.add(control(word, start, depth + 1));
        default -> {
          at = start;
          statements.add(action());
        }
      }
    }
  }

  private void comment(int start) {
    int end = source.indexOf("*/", at);
    if (end < 0) {
      throw error("the comment is not closed", start);
    }
    at = end + 2;
    close();
  }

  private Statement action() {
    List<String> variables = declared(1);
    Expression value = pipeline();
    close();
    return variables.isEmpty()
        ? (run, dot) -> run.write(run.print(value.evaluate(run, dot)))
        : (run, dot) -> run.assign(variables.getFirst(), value.evaluate(run, dot));
  }

  private Statement control(String keyword, int start, int depth) {
    if (depth > DEPTH_MAX) {
      throw error("nested deeper than " + DEPTH_MAX, start);
    }
    operations.add(keyword);
    List<String> variables = declared(keyword.equals("range") ? 2 : 1);
    Expression subject = pipeline();
    close();
    Block body = block(depth);
    Statement otherwise = otherwise(body, keyword, start, depth);
    return (run, dot) -> {
      JsonElement value = subject.evaluate(run, dot);
      variables.forEach(name -> run.assign(name, value));
      if (!TemplateEvaluation.isTrue(value)) {
        otherwise.execute(run, dot);
      } else if (keyword.equals("range")) {
        for (var entry : run.at(start).entries(value).entrySet()) {
          if (!variables.isEmpty()) {
            run.assign(variables.getFirst(), entry.getKey());
            run.assign(variables.getLast(), entry.getValue());
          }
          body.execute(run, entry.getValue());
        }
      } else {
        body.execute(run, keyword.equals("with") ? value : dot);
      }
    };
  }

  /// Reads the `else` part after a body, if any, and the `end`.
  private Statement otherwise(Block body, String keyword, int start, int depth) {
    Block rest = new Block(List.of(), body.end());
    if (body.end().equals("else")) {
      skipBlanks();
      if (take("if")) {
        return control("if", start, depth + 1);
      }
      close();
      rest = block(depth);
    }
    if (!rest.end().equals("end")) {
      throw error("{{" + keyword + "}} has no {{end}}", start);
    }
    close();
    return rest;
  }

  /// Reads `$x :=` or `$key, $x :=` if it follows, and returns the variables.
  private List<String> declared(int most) {
    int start = skipBlanks();
    List<String> names =
        VARIABLE.matcher(take(DECLARATION)).results().map(MatchResult::group).toList();
    if (names.size() > most) {
      throw error("too many variables", start);
    }
    return names;
  }

  private Expression pipeline() {
    Expression value = command(null);
    while (take("|")) {
      value = command(value);
    }
    return value;
  }

  private Expression command(@Nullable Expression piped) {
    int start = skipBlanks();
    countTerm();
    String name = take(WORD);
    if (FunctionCall.BUILT_IN.contains(name) || functions.containsKey(name)) {
      List<Expression> arguments = new ArrayList<>();
      while (operandFollows()) {
        arguments.add(operand());
      }
      if (piped != null) {
        arguments.add(piped);
      }
      return call(name, arguments, start);
    }
    at = start;
    Expression value = operand();
    if (piped != null) {
      throw error("only a function can follow |", start);
    }
    skipBlanks();
    return value;
  }

  private Expression call(String name, List<Expression> arguments, int start) {
    if (arguments.isEmpty()) {
      throw error(name + " wants an argument", start);
    }
    operations.add(name);
    UnaryOperator<String> custom = functions.get(name);
    return (run, dot) -> {
      var values = arguments.stream().map(each -> each.evaluate(run.at(start), dot)).toList();
      var call = new FunctionCall(run.at(start), values);
      try {
        return custom == null ? call.builtIn(name) : call.map(custom);
      } catch (IllegalArgumentException e) {
        throw run.error(name + ": " + e.getMessage());
      }
    };
  }

  private boolean operandFollows() {
    return skipBlanks() < source.length()
        && "}|)".indexOf(source.charAt(at)) < 0
        && !source.startsWith("-}}", at);
  }

  private Expression operand() {
    if (!operandFollows()) {
      throw expected("a value");
    }
    int start = at;
    return switch (source.charAt(at)) {
      case '.' -> {
        Expression value = fields((_, dot) -> dot);
        at = Math.max(at, start + 1);
        yield value;
      }
      case '$' -> {
        String name = take(VARIABLE);
        operations.add("$");
        yield fields((run, _) -> run.at(start).variable(name));
      }
      case '(' -> {
        at++;
        Expression inner = pipeline();
        if (!take(")")) {
          throw expected(")");
        }
        yield fields(inner);
      }
      default -> {
        JsonElement value = literal();
        yield (_, _) -> value;
      }
    };
  }

  private Expression fields(Expression base) {
    int start = at;
    String field = take(FIELD);
    if (field.isEmpty()) {
      return base;
    }
    countTerm();
    String name = field.substring(1);
    return fields((run, dot) -> {
      JsonElement parent = base.evaluate(run, dot);
      return run.at(start).field(parent, name);
    });
  }

  private JsonElement literal() {
    int start = at;
    char first = source.charAt(at);
    if (first == '"' || first == '`') {
      return new JsonPrimitive(string(first));
    }
    String number = take(NUMBER);
    if (!number.isEmpty()) {
      return new JsonPrimitive(new BigDecimal(number));
    }
    String word = take(WORD);
    return switch (word) {
      case "true", "false" -> new JsonPrimitive(word.equals("true"));
      case "nil" -> JsonNull.INSTANCE;
      case "" -> throw error("unexpected '" + first + "'", start);
      default ->
          throw error(
              FunctionCall.BUILT_IN.contains(word)
                  ? word + " wants an argument"
                  : "unknown function \"" + word + "\"",
              start);
    };
  }

  private String string(char quote) {
    int start = at++;
    var text = new StringBuilder();
    while (at < source.length()) {
      char c = source.charAt(at++);
      if (c == quote) {
        return text.toString();
      }
      if (c == '\\' && quote == '"' && at < source.length()) {
        c = source.charAt(at++);
        int escape = "ntr\\\"".indexOf(c);
        if (escape < 0) {
          throw error("unknown escape \\" + c, at - 2);
        }
        c = "\n\t\r\\\"".charAt(escape);
      }
      text.append(c);
    }
    throw error("the string is not closed", start);
  }

  private void close() {
    terms = 0;
    skipBlanks();
    if (take("-}}")) {
      skipBlanks();
    } else if (!take("}}")) {
      throw expected("}}");
    }
  }

  private int skipBlanks() {
    while (at < source.length() && Character.isWhitespace(source.charAt(at))) {
      at++;
    }
    return at;
  }

  private boolean take(String token) {
    boolean follows = source.startsWith(token, at);
    at += follows ? token.length() : 0;
    return follows;
  }

  /// Reads the token if it follows; otherwise returns an empty text.
  private String take(Pattern token) {
    var matcher = token.matcher(source).region(at, source.length());
    String found = matcher.lookingAt() ? matcher.group() : "";
    at += found.length();
    return found;
  }

  private void countTerm() {
    if (++terms > TERMS_MAX) {
      throw error("more than " + TERMS_MAX + " calls and fields in one action", at);
    }
  }

  private TemplateException expected(String what) {
    return error(at >= source.length() ? "{{ is not closed" : "want " + what, at);
  }

  private TemplateException error(String problem, int position) {
    return new TemplateException(problem, source, position);
  }
}
