package dev.skein.cli.compose.read;

import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// The long form of a value, as [ComposeSchema] declares it.
///
/// @param name selects short forms and rules for merging
/// @param element the type of the values in a list or a map
/// @param fields the keys of a record
record SchemaType(String name, Kind kind, @Nullable SchemaType element, Map<String, Field> fields) {
  static final SchemaType ANY = of(Kind.ANY);

  enum Kind {
    TEXT,
    /// A text that may be written as a number or a boolean, which YAML then spells anew.
    VALUE,
    /// One of the words that `|` separates in the type's name.
    CHOICE,
    BOOLEAN,
    INTEGER,
    /// A whole number from 0.
    COUNT,
    /// A count, or -1 for `all`.
    SOME,
    NUMBER,
    BYTES,
    DURATION,
    /// A file's permissions.
    MODE,
    /// A path on the client's computer.
    PATH,
    /// A path, or the address of something that a builder fetches.
    CONTEXT,
    /// Unchecked YAML.
    ANY,
    LIST,
    /// A mapping whose keys the user chooses.
    MAP,
    /// A mapping with fixed keys, and with extensions whose keys begin with `x-`.
    RECORD
  }

  /// A key of a record.
  ///
  /// @param printsZero whether false, 0 or an empty value is printed
  /// @param fallback the default; "" for none
  record Field(SchemaType type, boolean required, boolean printsZero, String fallback) {}

  /// The type of a single value.
  static SchemaType of(Kind kind) {
    return new SchemaType(kind.name().toLowerCase(Locale.ROOT), kind, null, Map.of());
  }

  /// The type of a list's items.
  SchemaType item() {
    return Objects.requireNonNullElse(element, ANY);
  }

  /// The type of the value under a key.
  SchemaType child(String key) {
    var field = fields.get(key);
    return field == null ? item() : field.type();
  }

  List<String> choices() {
    return List.of(name.split("\\|"));
  }
}
