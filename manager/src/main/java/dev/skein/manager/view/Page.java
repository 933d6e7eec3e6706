package dev.skein.manager.view;

import com.google.protobuf.Timestamp;
import dev.skein.model.LetterCase;
import dev.skein.model.Times;
import dev.skein.proto.v1.Condition;
import dev.skein.proto.v1.Load;
import dev.skein.proto.v1.Tally;
import dev.skein.proto.v1.ViewQuery;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Objects;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// The rows that a query asks for.
///
/// @param total of all pages
/// @param tally as if the query named no conditions
record Page<R>(List<R> rows, int total, Tally tally) {
  private static final int ROWS = 50;
  private static final int ROWS_MAX = 200;

  /// What filters and sorts a row. The row is built only if it is on the page.
  ///
  /// @param words what a search looks at beside the name
  record Entry<R>(
      String name,
      Condition condition,
      Timestamp updated,
      Supplier<@Nullable Load> load,
      Supplier<Stream<String>> words,
      Supplier<R> row) {}

  /// @param entries equal ones keep this order
  static <R> Page<R> of(Stream<Entry<R>> entries, ViewQuery query) {
    var search = LetterCase.lower(query.getSearch());
    var conditions = new Conditions();
    var found = new ArrayList<Entry<R>>();
    for (var entry : entries.filter(each -> search.isEmpty() || matches(each, search)).toList()) {
      conditions.add(entry.condition);
      if (query.getConditionsCount() == 0 || query.getConditionsList().contains(entry.condition)) {
        found.add(entry);
      }
    }
    found.sort(order(query.getSort()));
    var rows =
        found.stream()
            .skip(Integer.toUnsignedLong(query.getOffset()))
            .limit(query.getLimit() == 0 ? ROWS : Math.clamp(query.getLimit(), 1, ROWS_MAX))
            .map(entry -> entry.row.get())
            .toList();
    return new Page<>(rows, found.size(), conditions.tally());
  }

  private static boolean matches(Entry<?> entry, String search) {
    return LetterCase.lower(entry.name).contains(search)
        || entry.words.get().anyMatch(word -> LetterCase.lower(word).contains(search));
  }

  private static <R> Comparator<Entry<R>> order(String sort) {
    var loads = new IdentityHashMap<Entry<R>, Load>();
    Function<Entry<R>, Load> load =
        entry ->
            loads.computeIfAbsent(
                entry,
                _ -> Objects.requireNonNullElse(entry.load.get(), Load.getDefaultInstance()));
    Comparator<Entry<R>> byName = (a, b) -> Words.compare(a.name, b.name);
    Comparator<Entry<R>> order =
        switch (sort.startsWith("-") ? sort.substring(1) : sort) {
          case "condition" -> Comparator.comparingInt(entry -> Conditions.rank(entry.condition));
          case "cpu" -> Comparator.comparingLong(entry -> -load.apply(entry).getNanoCpus());
          case "memory" -> Comparator.comparingLong(entry -> -load.apply(entry).getMemoryBytes());
          case "updated" -> (a, b) -> Times.compare(b.updated, a.updated);
          default -> byName;
        };
    return (sort.startsWith("-") ? order.reversed() : order).thenComparing(byName);
  }
}
