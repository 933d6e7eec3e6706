package dev.skein.cli.compose.read;

import static dev.skein.cli.compose.read.ValueAccess.text;

import dev.skein.common.text.LetterCase;
import dev.skein.common.text.Quantity;
import dev.skein.common.time.GoDuration;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;

/// Checks single values, and spells them in one way.
///
/// A value may come from a secret variable, so errors only say what to write.
final class ScalarRules {
  /// No number needs more, and arithmetic on long texts is slow.
  private static final int NUMBER_LENGTH_MAX = 64;

  private static final Pattern WHOLE =
      Pattern.compile("([-+]?)(?:0x([0-9a-fA-F]+)|0o?([0-7]+)|([0-9]+))");
  private static final Pattern DECIMAL =
      Pattern.compile("[-+]?([0-9]+\\.?[0-9]*|\\.[0-9]+)([eE][-+]?[0-9]{1,2})?");

  private ScalarRules() {}

  /// A number or a boolean without quotes, as Docker's programs read it: `0440` is octal, `1.10` is
  /// `1.1`, and `yes` and `22:22` are texts. Any other text is returned as it is.
  static String respelled(String plain) {
    if (List.of("True", "TRUE", "False", "FALSE").contains(plain)) {
      return LetterCase.lower(plain);
    }
    if (plain.length() > NUMBER_LENGTH_MAX || plain.startsWith("_")) {
      return plain;
    }
    var digits = plain.replace("_", "");
    var whole = WHOLE.matcher(digits);
    if (whole.matches()) {
      var group = whole.group(2) != null ? 2 : whole.group(3) != null ? 3 : 4;
      var radix = group == 2 ? 16 : group == 3 ? 8 : 10;
      var number = new BigInteger(whole.group(1) + whole.group(group), radix);
      return number.bitLength() > Long.SIZE ? plain : number.toString();
    }
    return DECIMAL.matcher(digits).matches() ? decimal(digits) : plain;
  }

  static boolean isNumber(String text) {
    return text.length() <= NUMBER_LENGTH_MAX && DECIMAL.matcher(text).matches();
  }

  /// @throws IllegalArgumentException if the text is not of the type
  static String checked(SchemaType type, String text) {
    var brief = text.length() > NUMBER_LENGTH_MAX ? "" : text.strip();
    try {
      return switch (type.kind()) {
        case BOOLEAN -> bool(brief);
        case INTEGER -> Long.toString(Long.parseLong(brief));
        case COUNT -> count(brief);
        case SOME -> brief.equalsIgnoreCase("all") || brief.equals("-1") ? "-1" : count(brief);
        case NUMBER -> number(brief);
        case BYTES -> brief.equals("-1") ? brief : Long.toString(Quantity.bytes(brief));
        case DURATION -> GoDuration.format(GoDuration.parse(brief));
        case MODE -> mode(Integer.parseInt(brief.replace("0o", ""), 8));
        case CHOICE -> required(type.choices().contains(text), text);
        case TEXT, VALUE, ANY, PATH, CONTEXT -> text;
        case LIST, MAP, RECORD -> required(false, text);
      };
    } catch (IllegalArgumentException e) {
      throw new IllegalArgumentException("write " + expected(type));
    }
  }

  /// Describes a valid value of the type.
  static String expected(SchemaType type) {
    return switch (type.kind()) {
      case TEXT, VALUE, ANY -> "a text, in quotes if it has \": \" or begins with { or [";
      case PATH, CONTEXT -> "a path";
      case CHOICE -> "one of " + String.join(", ", type.choices());
      case BOOLEAN -> "true or false";
      case INTEGER -> "a whole number";
      case COUNT -> "a whole number, 0 or more";
      case SOME -> "a whole number, or all";
      case NUMBER -> "a number such as 0.5 or 2";
      case BYTES -> "a size such as 512m or 1.5g";
      case DURATION -> "a duration such as 10s or 1m30s";
      case MODE -> "permissions in octal, such as 0440";
      case LIST -> "a list, with \"- \" before each item";
      case MAP, RECORD ->
          ShortForms.isListed(type)
              ? "lines of \"key: value\", or a list with \"- \" before each item"
              : "indented lines of \"key: value\"";
    };
  }

  /// The absolute form of a path. Paths of Windows stay as they are.
  static String path(String text, Path directory, Map<String, String> variables) {
    var home = variables.getOrDefault("HOME", System.getProperty("user.home", "/"));
    var path = text.equals("~") || text.startsWith("~/") ? home + text.substring(1) : text;
    try {
      var resolved = directory.resolve(required(!text.isEmpty(), path)).normalize();
      return isAbsolute(text) ? text : resolved.toString();
    } catch (IllegalArgumentException e) {
      throw new IllegalArgumentException("write a path");
    }
  }

  /// An absolute path in a container, without `.`, `..` and needless slashes.
  static String cleaned(String path) {
    var names = new ArrayDeque<String>();
    for (var name : path.split("/", 0)) {
      if (name.equals("..")) {
        names.pollLast();
      } else if (!name.isEmpty() && !name.equals(".")) {
        names.add(name);
      }
    }
    return "/" + String.join("/", names);
  }

  static boolean isAbsolute(String path) {
    return path.startsWith("/")
        || path.startsWith("\\\\")
        || path.startsWith(":\\", 1)
        || path.startsWith(":/", 1);
  }

  /// Whether a builder fetches this context itself.
  static boolean isRemote(String context) {
    return context.contains("://")
        || context.startsWith("service:")
        || context.startsWith("github.com/")
        || context.startsWith("git@");
  }

  private static String bool(String text) {
    return switch (LetterCase.lower(text)) {
      case "true", "yes", "y", "on" -> "true";
      case "false", "no", "n", "off" -> "false";
      default -> throw new IllegalArgumentException();
    };
  }

  private static String count(String text) {
    var count = Long.parseLong(text);
    return required(count >= 0, Long.toString(count));
  }

  private static String number(String text) {
    var number = decimal(required(isNumber(text), text));
    return required(isNumber(number) && !number.startsWith("-"), number);
  }

  private static String mode(int bits) {
    return required(bits >= 0 && bits <= 07777, Integer.toString(bits));
  }

  private static String decimal(String text) {
    return new BigDecimal(text).stripTrailingZeros().toPlainString();
  }

  private static String required(boolean valid, String text) {
    if (!valid) {
      throw new IllegalArgumentException();
    }
    return text;
  }
}
