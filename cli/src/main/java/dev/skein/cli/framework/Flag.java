package dev.skein.cli.framework;

import dev.skein.cli.value.KeyValue;
import dev.skein.common.time.GoDuration;
import java.util.List;
import java.util.function.Function;

/// An option of a command.
///
/// @param name the long name, without dashes
/// @param shorthand its letter; 0 for none
/// @param type the value's name in the help; empty for a switch
/// @param description one sentence for the help
/// @param repeatable whether each use adds a value; otherwise the last one counts
/// @param fallback the default as shown in the help; empty if obvious
/// @param choices all possible values; empty if they can't be listed
/// @param reader parses the value; throws IllegalArgumentException if it is invalid
public record Flag(
    String name,
    char shorthand,
    String type,
    String description,
    boolean repeatable,
    String fallback,
    List<String> choices,
    Function<String, ?> reader) {

  /// An option without a value (`--name` or `--name=false`).
  public static Flag bool(String name, char shorthand, String description) {
    return new Flag(name, shorthand, "", description, false, "", List.of(), Flag::readBoolean);
  }

  /// The same without a shorthand.
  public static Flag bool(String name, String description) {
    return bool(name, (char) 0, description);
  }

  /// An option with a text value.
  public static Flag string(String name, char shorthand, String type, String description) {
    return new Flag(name, shorthand, type, description, false, "", List.of(), text -> text);
  }

  /// The same without a shorthand.
  public static Flag string(String name, String type, String description) {
    return string(name, (char) 0, type, description);
  }

  /// An option whose value `reader` parses.
  public static Flag of(String name, String type, String description, Function<String, ?> reader) {
    return new Flag(name, (char) 0, type, description, false, "", List.of(), reader);
  }

  /// An option with a duration, read as nanoseconds.
  public static Flag duration(String name, String description) {
    return of(name, "duration", description, GoDuration::parse);
  }

  /// An option with a whole number from 0.
  public static Flag uint(String name, String description) {
    return of(name, "uint", description, Flag::readUnsigned);
  }

  /// An option that can be repeated.
  public static Flag list(String name, char shorthand, String type, String description) {
    return new Flag(name, shorthand, type, description, true, "", List.of(), text -> text);
  }

  /// The same without a shorthand.
  public static Flag list(String name, String type, String description) {
    return list(name, (char) 0, type, description);
  }

  /// Returns a repeatable option whose values are [KeyValue]s.
  public static Flag pairs(String name, char shorthand, String description) {
    return list(name, shorthand, "list", description).reading(KeyValue::parse);
  }

  /// Returns the same without a shorthand.
  public static Flag pairs(String name, String description) {
    return pairs(name, (char) 0, description);
  }

  /// An option with a fixed set of values.
  public static Flag choice(String name, String description, String... choices) {
    List<String> all = List.of(choices);
    return new Flag(
        name,
        (char) 0,
        "string",
        description,
        false,
        "",
        all,
        text -> {
          if (!all.contains(text)) {
            throw new IllegalArgumentException("must be one of " + String.join(", ", all));
          }
          return text;
        });
  }

  /// This option with another reader.
  public Flag reading(Function<String, ?> other) {
    return new Flag(name, shorthand, type, description, repeatable, fallback, choices, other);
  }

  /// This option with a default for the help.
  public Flag byDefault(String text) {
    return new Flag(name, shorthand, type, description, repeatable, text, choices, reader);
  }

  /// This option under another name, for the `-add` and `-rm` forms.
  public Flag named(String other, String otherDescription) {
    return new Flag(other, (char) 0, type, otherDescription, repeatable, "", choices, reader);
  }

  /// Whether the option takes no value.
  public boolean isSwitch() {
    return type.isEmpty();
  }

  /// The option's name in messages: `-q, --quiet`.
  public String label() {
    return shorthand == 0 ? "--" + name : "-" + shorthand + ", --" + name;
  }

  /// Parses a whole number from 0.
  public static Long readUnsigned(String text) {
    try {
      long value = Long.parseLong(text);
      if (value >= 0) {
        return value;
      }
    } catch (NumberFormatException e) {
      // Reported below.
    }
    throw new IllegalArgumentException("must be a whole number, 0 or more");
  }

  /// Parses a whole number from 1.
  public static Long readPositive(String text) {
    long value = readUnsigned(text);
    if (value == 0) {
      throw new IllegalArgumentException("must be 1 or more");
    }
    return value;
  }

  /// Parses a ratio from 0 to 1.
  public static Double readRatio(String text) {
    return readDecimal(text, 0, 1, "from 0 to 1");
  }

  /// Parses a number from `min` to `max`; `range` describes them in the error.
  public static Double readDecimal(String text, double min, double max, String range) {
    try {
      double value = Double.parseDouble(text);
      if (value >= min && value <= max) {
        return value;
      }
    } catch (NumberFormatException e) {
      // Reported below.
    }
    throw new IllegalArgumentException("must be a number " + range);
  }

  /// Parses a boolean as Go does.
  public static Boolean readBoolean(String text) {
    return switch (text) {
      case "1", "t", "T", "true", "TRUE", "True" -> true;
      case "0", "f", "F", "false", "FALSE", "False" -> false;
      default -> throw new IllegalArgumentException("must be true or false");
    };
  }
}
