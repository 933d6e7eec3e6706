package dev.skein.template;

import static dev.skein.common.text.InputChecks.require;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonPrimitive;
import dev.skein.common.text.LetterCase;
import java.math.BigDecimal;
import java.util.IllegalFormatException;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.function.UnaryOperator;
import java.util.regex.Pattern;
import java.util.stream.IntStream;

/// A function call with its evaluated arguments. Methods throw [IllegalArgumentException] for
/// invalid arguments.
record FunctionCall(TemplateEvaluation run, List<JsonElement> arguments) {
  static final Set<String> BUILT_IN =
      Set.of(
          "json",
          "len",
          "index",
          "upper",
          "lower",
          "title",
          "join",
          "split",
          "pad",
          "truncate",
          "print",
          "println",
          "printf",
          "eq",
          "ne",
          "lt",
          "le",
          "gt",
          "ge",
          "and",
          "or",
          "not",
          "slice",
          "contains",
          "replace");

  /// Maximum padding on each side.
  private static final int PAD_MAX = 1000;

  /// A verb of `printf`; width and precision have at most three digits.
  private static final Pattern VERB =
      Pattern.compile("%[-+ #0]{0,2}\\d{0,3}(\\.\\d{1,3})?[a-zA-Z%]");

  JsonElement builtIn(String name) {
    return switch (name) {
      case "json" -> result(only().toString());
      case "len" -> new JsonPrimitive(TemplateEvaluation.length(only()));
      case "index" -> index();
      case "slice" -> slice();
      case "upper" -> map(LetterCase::upper);
      case "lower" -> map(LetterCase::lower);
      case "title" ->
          map(text ->
              text.isEmpty() ? "" : Character.toUpperCase(text.charAt(0)) + text.substring(1));
      case "join" -> join();
      case "split" -> split();
      case "contains" -> new JsonPrimitive(searched().contains(text(1)));
      case "replace" -> replace();
      case "pad" -> pad();
      case "truncate" ->
          result(
              integer(1) < 0
                  ? text(0)
                  : text(0).substring(0, Math.min(integer(1), text(0).length())));
      case "print" -> result(run.join(arguments, ""));
      case "println" -> result(run.join(arguments, " ") + "\n");
      case "printf" -> printf();
      case "eq" ->
          new JsonPrimitive(IntStream.range(1, arguments.size()).anyMatch(i -> compare(i) == 0));
      case "ne" -> new JsonPrimitive(compare(1) != 0);
      case "lt" -> new JsonPrimitive(compare(1) < 0);
      case "le" -> new JsonPrimitive(compare(1) <= 0);
      case "gt" -> new JsonPrimitive(compare(1) > 0);
      case "ge" -> new JsonPrimitive(compare(1) >= 0);
      case "not" -> new JsonPrimitive(!TemplateEvaluation.isTrue(only()));
      case "and" -> firstOrLast(false);
      case "or" -> firstOrLast(true);
      default -> throw new IllegalArgumentException("unknown function");
    };
  }

  /// Applies a function to the only argument.
  JsonElement map(UnaryOperator<String> function) {
    return result(function.apply(run.print(only())));
  }

  private JsonElement firstOrLast(boolean truth) {
    return arguments.stream()
        .filter(each -> TemplateEvaluation.isTrue(each) == truth)
        .findFirst()
        .orElse(arguments.getLast());
  }

  private JsonElement index() {
    JsonElement value = argument(0);
    for (int i = 1; i < arguments.size(); i++) {
      if (value instanceof JsonArray array) {
        int at = integer(i);
        require(
            at >= 0 && at < array.size(),
            "index " + argument(i) + " is out of range: there are " + array.size());
        value = array.get(at);
      } else if (value instanceof JsonObject object) {
        value = object.asMap().getOrDefault(text(i), new JsonPrimitive(""));
      } else {
        throw new IllegalArgumentException("can't index " + run.print(value));
      }
    }
    return value;
  }

  private JsonElement slice() {
    String value = text(0);
    int from = arguments.size() > 1 ? integer(1) : 0;
    int to = arguments.size() > 2 ? integer(2) : value.length();
    require(
        0 <= from && from <= to && to <= value.length(),
        "slice out of range: the length is " + value.length());
    return result(value.substring(from, to));
  }

  /// `join LIST SEPARATOR` as in Docker's `--format`, or `join SEPARATOR A B...` as in its configs.
  private JsonElement join() {
    if (arguments.size() > 2 && !argument(0).isJsonArray()) {
      return result(run.join(arguments.subList(1, arguments.size()), text(0)));
    }
    require(argument(0).isJsonArray(), "can't join " + text(0) + ": it is not a list");
    return result(run.join(argument(0).getAsJsonArray(), text(1)));
  }

  private JsonElement split() {
    require(!text(1).isEmpty(), "can't split at an empty text");
    var parts = new JsonArray();
    String value = searched();
    String separator = text(1);
    int from = 0;
    for (int at = value.indexOf(separator); at >= 0; at = value.indexOf(separator, from)) {
      parts.add(result(value.substring(from, at)));
      from = at + separator.length();
    }
    parts.add(result(value.substring(from)));
    return parts;
  }

  private JsonElement replace() {
    String value = searched();
    long matches =
        text(1).isEmpty()
            ? value.length() + 1
            : (value.length() - value.replace(text(1), "").length()) / text(1).length();
    run.checkLength(matches * text(2).length());
    return result(value.replace(text(1), text(2)));
  }

  /// The first argument, after paying for the slowest search for the second in it.
  private String searched() {
    run.spend((long) text(0).length() * text(1).length() / TemplateEvaluation.STEP);
    return text(0);
  }

  private JsonElement pad() {
    int before = integer(1);
    int after = integer(2);
    require(
        Math.min(before, after) >= 0 && Math.max(before, after) <= PAD_MAX,
        "wants numbers from 0 to " + PAD_MAX);
    return result(text(0).isEmpty() ? "" : " ".repeat(before) + text(0) + " ".repeat(after));
  }

  private JsonElement printf() {
    String format =
        VERB.matcher(text(0)).replaceAll(verb -> verb.group().equals("%v") ? "%s" : "$0");
    require(!VERB.matcher(format).replaceAll("").contains("%"), "bad format");
    run.checkLength(VERB.matcher(format).results().count() * PAD_MAX);
    Object[] values = IntStream.range(1, arguments.size()).mapToObj(this::formattable).toArray();
    if (VERB.matcher(format).results().anyMatch(verb -> verb.group().endsWith("S"))) {
      // The formatter copies its result for each letter that grows in upper case.
      for (Object value : values) {
        String text = value.toString();
        run.spend((long) text.length() * (LetterCase.upper(text).length() - text.length()));
      }
    }
    try {
      return result(String.format(Locale.ROOT, format, values));
    } catch (IllegalFormatException e) {
      throw new IllegalArgumentException("bad format: " + e.getMessage(), e);
    }
  }

  private Object formattable(int index) {
    if (!isNumber(index)) {
      return text(index);
    }
    BigDecimal value = argument(index).getAsBigDecimal();
    return value.stripTrailingZeros().scale() <= 0 ? value.toBigInteger() : value;
  }

  /// Compares the first argument with another.
  private int compare(int other) {
    return isNumber(0) && isNumber(other)
        ? argument(0).getAsBigDecimal().compareTo(argument(other).getAsBigDecimal())
        : text(0).compareTo(text(other));
  }

  private JsonElement only() {
    require(arguments.size() == 1, "wants one argument, has " + arguments.size());
    return arguments.getFirst();
  }

  private JsonElement argument(int index) {
    require(index < arguments.size(), "wants more than " + arguments.size() + " arguments");
    return arguments.get(index);
  }

  private String text(int index) {
    return run.print(argument(index));
  }

  private boolean isNumber(int index) {
    return argument(index) instanceof JsonPrimitive primitive && primitive.isNumber();
  }

  private int integer(int index) {
    require(isNumber(index), "wants a number, not " + text(index));
    // A double makes a larger number the largest int, where a cast would wrap.
    return (int) argument(index).getAsDouble();
  }

  private JsonElement result(String text) {
    run.checkLength(text.length());
    run.spend(4L * TemplateEvaluation.STEP + text.length());
    return new JsonPrimitive(text);
  }
}
