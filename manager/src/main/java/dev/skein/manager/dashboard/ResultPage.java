package dev.skein.manager.dashboard;

import com.google.protobuf.Timestamp;
import dev.skein.common.text.LetterCase;
import dev.skein.common.time.Times;
import dev.skein.manager.problem.state.ConditionCounts;
import dev.skein.proto.v1.Condition;
import dev.skein.proto.v1.Load;
import dev.skein.proto.v1.Tally;
import dev.skein.proto.v1.ViewQuery;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;
import java.util.stream.Stream;

/// The rows that a query asks for.
///
/// @param total of all pages
/// @param tally as if the query named no conditions
record ResultPage<R>(List<R> rows, int total, Tally tally) {
  private static final int ROWS = 50;
  private static final int ROWS_MAX = 200;

  /// The values that filter and sort a row. The row is built only if it is on the page.
  ///
  /// @param words what a search looks at beside the name
  record Entry<R>(
      String name,
      Condition condition,
      Timestamp updated,
      Supplier<Optional<Load>> load,
      Supplier<Stream<String>> words,
      Supplier<R> row) {}

  /// An entry with its sort order: first the rank, then the key.
  private record Ranked<R>(long rank, String key, Entry<R> entry) {}

  /// @param entries equal ones keep this order
  static <R> ResultPage<R> of(Stream<Entry<R>> entries, ViewQuery query) {
    var search = LetterCase.lower(query.getSearch());
    var sort = query.getSort().replaceFirst("^-", "");
    var sign = query.getSort().startsWith("-") ? -1 : 1;
    var conditions = new ConditionCounts();
    var found = new ArrayList<Ranked<R>>();
    for (var entry : entries.filter(each -> search.isEmpty() || matches(each, search)).toList()) {
      conditions.add(entry.condition);
      if (query.getConditionsCount() == 0 || query.getConditionsList().contains(entry.condition)) {
        found.add(new Ranked<>(sign * rank(entry, sort), ViewText.sortKey(entry.name), entry));
      }
    }
    found.sort((a, b) -> a.rank == b.rank ? a.key.compareTo(b.key) : Long.compare(a.rank, b.rank));
    var rows =
        (query.getSort().equals("-name") ? found.reversed() : found)
            .stream()
                .skip(Integer.toUnsignedLong(query.getOffset()))
                .limit(query.getLimit() == 0 ? ROWS : Math.clamp(query.getLimit(), 1, ROWS_MAX))
                .map(each -> each.entry.row.get())
                .toList();
    return new ResultPage<>(rows, found.size(), conditions.tally());
  }

  private static boolean matches(Entry<?> entry, String search) {
    return LetterCase.lower(entry.name).contains(search)
        || entry.words.get().anyMatch(word -> LetterCase.lower(word).contains(search));
  }

  private static long rank(Entry<?> entry, String sort) {
    return switch (sort) {
      case "condition" -> ConditionCounts.rank(entry.condition);
      case "cpu" -> -entry.load.get().map(Load::getNanoCpus).orElse(0L);
      case "memory" -> -entry.load.get().map(Load::getMemoryBytes).orElse(0L);
      case "updated" -> -Times.instant(entry.updated).toEpochMilli();
      default -> 0;
    };
  }
}
