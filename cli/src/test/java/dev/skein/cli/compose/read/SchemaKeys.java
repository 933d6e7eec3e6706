package dev.skein.cli.compose.read;

import java.util.ArrayList;
import java.util.List;

/// The keys that the reader knows.
public final class SchemaKeys {
  private SchemaKeys() {}

  /// Every key, as a path such as `services.*.deploy` or `services.*.ports.*.target`. A `*` stands
  /// for a name or for an item of a list.
  public static List<String> all() {
    var keys = new ArrayList<String>();
    collect(ComposeSchema.FILE, "", keys);
    return keys;
  }

  private static void collect(SchemaType type, String prefix, List<String> keys) {
    if (type.element() != null) {
      collect(type.item(), prefix + "*.", keys);
    }
    for (var field : type.fields().entrySet()) {
      keys.add(prefix + field.getKey());
      collect(field.getValue().type(), prefix + field.getKey() + ".", keys);
    }
  }
}
