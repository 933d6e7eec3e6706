package dev.skein.cli.option;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import dev.skein.cli.format.Json;
import dev.skein.cli.framework.Arguments;
import java.util.List;
import java.util.function.BiPredicate;
import java.util.function.Function;

/// Applies the flags of a list: `NAME` appends, `NAME-add` replaces the entry with the same
/// identity or else appends, and `NAME-rm` removes.
///
/// @param unique whether `NAME` also replaces
/// @param removal removes what a value of `NAME-rm` names, and returns whether there was any
public record ListOptionEditor(
    Function<JsonElement, String> identity,
    boolean unique,
    BiPredicate<List<JsonElement>, String> removal)
    implements OptionType.Editor {

  /// Returns an editor whose `-rm` flag names an entry by its identity.
  static ListOptionEditor of(Function<JsonElement, String> identity, boolean unique) {
    return new ListOptionEditor(
        identity,
        unique,
        (entries, gone) -> entries.removeIf(entry -> identity.apply(entry).equals(gone)));
  }

  @Override
  public void edit(JsonObject spec, String path, Arguments arguments, String flag) {
    JsonArray array = Json.array(spec, path);
    List<JsonElement> entries = array.asList();
    arguments.remove(flag + "-rm", gone -> removal.test(entries, gone));
    for (Object added : added(arguments, flag, Object.class)) {
      if (unique || !arguments.has(flag)) {
        put(entries, Json.of(added), identity);
      } else {
        entries.add(Json.of(added));
      }
    }
    if (!entries.isEmpty()) {
      Json.set(spec, path, array);
    }
  }

  /// Returns the values of `NAME` in `service create`, or of `NAME-add` in `service update`.
  public static <T> List<T> added(Arguments arguments, String flag, Class<T> type) {
    return arguments.all(arguments.has(flag) ? flag : flag + "-add", type);
  }

  /// Replaces the first entry with the same identity, or else appends.
  public static void put(
      List<JsonElement> entries, JsonElement added, Function<JsonElement, String> identity) {
    int at = entries.stream().map(identity).toList().indexOf(identity.apply(added));
    if (at < 0) {
      entries.add(added);
    } else {
      entries.set(at, added);
    }
  }
}
