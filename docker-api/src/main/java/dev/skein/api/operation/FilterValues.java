package dev.skein.api.operation;

import dev.skein.api.http.ApiException;
import dev.skein.model.filter.FilterValue;
import dev.skein.proto.v1.Filter;
import java.time.Instant;
import java.util.List;
import java.util.function.BiFunction;
import java.util.function.Predicate;

/// What the filters of containers and networks have in common.
public final class FilterValues {
  private FilterValues() {}

  /// Matches what passes all filters: any value of each, but every label.
  public static <T> Predicate<T> combined(
      List<Filter> filters, BiFunction<String, String, Predicate<T>> one) {
    Predicate<T> all = _ -> true;
    for (var filter : filters) {
      var values =
          filter.getValuesList().stream().map(value -> one.apply(filter.getName(), value)).toList();
      all =
          all.and(
              filter.getName().startsWith("label")
                  ? item -> values.stream().allMatch(value -> value.test(item))
                  : item -> values.stream().anyMatch(value -> value.test(item)));
    }
    return all;
  }

  /// The value of `until`: a time, or an age before now.
  public static Instant moment(String text, Instant now) {
    return ApiException.parsed(() -> FilterValue.until(text, now));
  }
}
