package dev.skein.cli.compose.read;

import static dev.skein.cli.compose.read.ValueAccess.child;
import static dev.skein.cli.compose.read.ValueAccess.entries;
import static dev.skein.cli.compose.read.ValueAccess.items;
import static dev.skein.cli.compose.read.ValueAccess.text;

import dev.skein.cli.compose.model.ComposeValue;
import dev.skein.cli.compose.model.ComposeValue.Empty;
import dev.skein.cli.compose.model.ComposeValue.Mapping;
import dev.skein.cli.compose.model.ComposeValue.Scalar;
import dev.skein.cli.compose.model.ComposeValue.Sequence;
import dev.skein.cli.compose.model.SourceLocation;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// Lays one value over another, as a later file or an extending service does.
///
/// A value with `!reset` or `!override` stays in the result, so that it also replaces what comes
/// before both values.
final class ValueMerger {
  private ValueMerger() {}

  static ComposeValue of(
      LoadContext context, SchemaType type, @Nullable ComposeValue base, ComposeValue over) {
    if (base == null || context.replaces(over) || isReplaced(type, base, over)) {
      return over;
    }
    ComposeValue merged;
    if (base instanceof Mapping first && over instanceof Mapping second) {
      var entries = new LinkedHashMap<>(first.entries());
      for (var entry : second.entries().entrySet()) {
        var name = entry.getKey();
        var earlier = entries.get(name);
        // A name alone, as in a list of networks, keeps its earlier settings.
        var bare = entry.getValue() instanceof Empty && !context.replaces(entry.getValue());
        if (!bare || !(earlier instanceof Mapping)) {
          entries.put(name, of(context, type.child(name), earlier, entry.getValue()));
        }
      }
      context.spend(over.place(), entries.size());
      merged = new Mapping(base.place(), entries);
    } else if (base instanceof Sequence first && over instanceof Sequence second) {
      var items = new ArrayList<>(first.items());
      items.addAll(second.items());
      context.spend(over.place(), (long) LoadContext.VALUE_SIZE * items.size());
      merged = unique(context, type, items, "", base.place(), false);
    } else {
      return over;
    }
    return context.replaces(base) ? context.replacing(merged) : merged;
  }

  private static boolean isReplaced(SchemaType type, ComposeValue base, ComposeValue over) {
    return switch (type.name()) {
      case "command", "test", "ulimit" -> true;
      // One driver's options mean nothing to another.
      case "logging" ->
          child(base, "driver") != null
              && child(over, "driver") != null
              && !text(base, "driver").equals(text(over, "driver"));
      default -> false;
    };
  }

  /// A list in which a later item takes the place of an earlier one for the same thing.
  ///
  /// @param oneFile whether all items are from one list, where that is rarely meant
  static Sequence unique(
      LoadContext context,
      SchemaType list,
      List<ComposeValue> items,
      String key,
      SourceLocation place,
      boolean oneFile) {
    var unique = new LinkedHashMap<Object, ComposeValue>();
    for (var item : items) {
      var identity = Objects.<Object>requireNonNullElse(identity(list, item), unique.size());
      var earlier = unique.get(identity);
      if (oneFile
          && earlier != null
          && !(text(earlier, "source") + text(item, "source")).isEmpty()) {
        var other = earlier.place().line();
        if (text(earlier, "source").equals(text(item, "source"))) {
          context.warn(
              item.place(), key, "replaces the item on line " + other + ", of the same target");
        } else {
          context.error(
              item.place(), key, "has the target of the item on line " + other + ": keep one");
        }
      }
      var isPool = list.item().name().equals("pool");
      unique.put(identity, isPool ? of(context, list.item(), earlier, item) : item);
    }
    return new Sequence(place, List.copyOf(unique.values()));
  }

  /// Returns the key that identifies an item, or null if the list may repeat its items.
  private static @Nullable String identity(SchemaType list, ComposeValue item) {
    if (item instanceof Scalar scalar) {
      var repeats = List.of("command", "test", "[text]", "any").contains(list.name());
      return repeats ? null : scalar.text();
    }
    var target = text(item, "target");
    return switch (list.item().name()) {
      case "mount", "device" -> target.isEmpty() ? null : target;
      case "grant" -> {
        var path = target.isEmpty() ? text(item, "source") : target;
        yield path.startsWith("/")
            ? path
            : (list.name().equals("secrets") ? "/run/secrets/" : "/") + path;
      }
      case "env_file" -> text(item, "path");
      case "pool" -> text(item, "subnet");
      case "port" ->
          String.join(
              " ",
              text(item, "host_ip").replaceFirst("^0\\.0\\.0\\.0$", ""),
              text(item, "published"),
              target,
              text(item, "protocol").replace("tcp", ""));
      default -> null;
    };
  }
}
