package dev.skein.api.json;

import com.google.gson.JsonElement;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.StringJoiner;
import java.util.function.Function;

/// Writes a list that clients poll. It keeps the text of each item of the last whole list, and
/// writes only the items that have changed since. Thread-safe.
///
/// @param <T> an immutable item; equal items have the same JSON
public final class JsonListing<T> {
  /// The most characters that are kept. The items behind them are written each time.
  static final int KEPT_CHARS_MAX = 2 << 20;

  private final Function<T, JsonElement> view;
  private volatile Map<T, String> kept = Map.of();

  /// @param view a pure function
  public JsonListing(Function<T, JsonElement> view) {
    this.view = view;
  }

  /// The items as a JSON array on one line.
  ///
  /// @param isWhole false for a filtered list, which must not displace the other items
  public String text(List<T> items, boolean isWhole) {
    var before = kept;
    var after = new HashMap<T, String>();
    var array = new StringJoiner(",", "[", "]\n");
    for (var item : items) {
      var text = before.get(item);
      if (text == null) {
        text = view.apply(item).toString();
      }
      if (array.add(text).length() <= KEPT_CHARS_MAX) {
        after.put(item, text);
      }
    }
    if (isWhole) {
      kept = after;
    }
    return array.toString();
  }
}
