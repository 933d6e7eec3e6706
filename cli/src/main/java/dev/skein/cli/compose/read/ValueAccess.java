package dev.skein.cli.compose.read;

import dev.skein.cli.compose.model.ComposeValue;
import dev.skein.cli.compose.model.ComposeValue.Mapping;
import dev.skein.cli.compose.model.ComposeValue.Scalar;
import dev.skein.cli.compose.model.ComposeValue.Sequence;
import dev.skein.cli.compose.model.SourceLocation;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.SequencedMap;
import org.jspecify.annotations.Nullable;

/// Looks into values. A value of another shape counts as empty: its error has been reported.
final class ValueAccess {
  private ValueAccess() {}

  static SequencedMap<String, ComposeValue> entries(@Nullable ComposeValue value) {
    return value instanceof Mapping mapping ? mapping.entries() : new LinkedHashMap<>();
  }

  static List<ComposeValue> items(@Nullable ComposeValue value) {
    return value instanceof Sequence sequence ? sequence.items() : List.of();
  }

  /// The value below these keys.
  static @Nullable ComposeValue child(@Nullable ComposeValue value, String... keys) {
    for (var key : keys) {
      value = value instanceof Mapping mapping ? mapping.entries().get(key) : null;
    }
    return value;
  }

  /// The text below these keys; "" if there is none.
  static String text(@Nullable ComposeValue value, String... keys) {
    return child(value, keys) instanceof Scalar scalar ? scalar.text() : "";
  }

  /// Sets a text in a mapping, at the mapping's place.
  static void put(ComposeValue mapping, String key, String text) {
    entries(mapping).put(key, new Scalar(mapping.place(), text));
  }

  /// A new mapping of keys and texts that alternate. Empty texts are left out.
  static Mapping mapping(SourceLocation place, String... pairs) {
    var mapping = new Mapping(place, new LinkedHashMap<>());
    for (var i = 0; i < pairs.length; i += 2) {
      if (!pairs[i + 1].isEmpty()) {
        put(mapping, pairs[i], pairs[i + 1]);
      }
    }
    return mapping;
  }

  static Sequence texts(SourceLocation place, List<String> texts) {
    var items = new ArrayList<ComposeValue>();
    for (var text : texts) {
      items.add(new Scalar(place, text));
    }
    return new Sequence(place, items);
  }

  /// The path of a key in the mapping at `parent`.
  static String below(String parent, String key) {
    return parent.isEmpty() ? key : parent + "." + key;
  }
}
