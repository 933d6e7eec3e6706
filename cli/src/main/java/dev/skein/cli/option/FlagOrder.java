package dev.skein.cli.option;

import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import java.util.function.Function;

/// The order of names in an output, where that order differs from the table's. An unlisted name
/// goes to the place of `*`, so a new option needs no entry. `NAME` also stands for `NAME-add` and
/// `NAME-rm`.
public record FlagOrder(List<String> names) {
  /// Returns the order of names that spaces or line breaks separate.
  public static FlagOrder of(String names) {
    return new FlagOrder(List.of(names.replace('\n', ' ').split(" ")));
  }

  /// Returns the items in this order. Items of the same place keep their order.
  public <T> List<T> sort(List<T> items, Function<T, String> name) {
    var byPlace = new TreeMap<Integer, List<T>>();
    for (T item : items) {
      byPlace.computeIfAbsent(place(name.apply(item)), _ -> new ArrayList<>()).add(item);
    }
    var sorted = new ArrayList<T>();
    byPlace.values().forEach(sorted::addAll);
    return sorted;
  }

  private int place(String name) {
    int place = names.indexOf(name);
    if (place < 0 && (name.endsWith("-add") || name.endsWith("-rm"))) {
      place = names.indexOf(name.substring(0, name.lastIndexOf('-')));
    }
    return place < 0 ? names.indexOf("*") : place;
  }
}
