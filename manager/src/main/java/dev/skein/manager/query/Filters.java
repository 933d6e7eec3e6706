package dev.skein.manager.query;

import static dev.skein.manager.rpc.Rejection.invalid;

import dev.skein.common.text.LetterCase;
import dev.skein.manager.rpc.Rejection;
import dev.skein.model.filter.FilterValue;
import dev.skein.proto.v1.Filter;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.BiPredicate;

/// The filters of a request. Values of the same filter are alternatives; different filters must all
/// match.
final class Filters {
  private static final int VALUES = 1_024;

  private final Map<String, Set<String>> values = new LinkedHashMap<>();

  /// @param known valid filter names
  /// @throws Rejection for an unknown name, or too many values
  Filters(List<Filter> filters, Set<String> known) throws Rejection {
    for (var filter : filters) {
      if (!known.contains(filter.getName())) {
        throw invalid(
            "invalid filter '%s': use one of %s",
            filter.getName(), String.join(", ", new TreeSet<>(known)));
      }
      var all = values.computeIfAbsent(filter.getName(), name -> new TreeSet<>());
      all.addAll(filter.getValuesList());
      if (all.size() > VALUES) {
        throw invalid("filter '%s' has more than %d values", filter.getName(), VALUES);
      }
    }
  }

  /// The values of a filter; empty if it was not given.
  Set<String> of(String name) {
    return values.getOrDefault(name, Set.of());
  }

  /// The value of a boolean filter; `otherwise` if it was not given.
  ///
  /// @throws Rejection for any other value
  boolean flag(String name, boolean otherwise) throws Rejection {
    var result = otherwise;
    for (var value : of(name)) {
      result =
          switch (LetterCase.lower(value)) {
            case "1", "true" -> true;
            case "0", "false" -> false;
            default -> throw invalid("invalid filter '%s=%s': use true or false", name, value);
          };
    }
    return result;
  }

  /// The values of a filter that allows only certain words.
  ///
  /// @throws Rejection for any other word
  <T> List<T> choices(String name, Map<String, T> words) throws Rejection {
    var chosen = new ArrayList<T>();
    for (var value : of(name)) {
      var choice = words.get(LetterCase.lower(value));
      if (choice == null) {
        throw invalid(
            "invalid filter '%s=%s': use one of %s",
            name, value, String.join(", ", new TreeSet<>(words.keySet())));
      }
      chosen.add(choice);
    }
    return chosen;
  }

  /// Whether the filter was not given, or one of its values matches.
  boolean any(String name, String actual, BiPredicate<String, String> matches) {
    var wanted = of(name);
    return wanted.isEmpty() || wanted.stream().anyMatch(value -> matches.test(actual, value));
  }

  /// Whether the filter was not given, or `actual` begins with one of its values.
  boolean prefix(String name, String actual) {
    return any(name, actual, String::startsWith);
  }

  /// Like [#prefix], ignoring case.
  boolean prefixIgnoringCase(String name, String actual) {
    return any(
        name, actual, (text, value) -> text.regionMatches(true, 0, value, 0, value.length()));
  }

  /// Whether the labels match every value, `key` or `key=value`, as in Docker.
  boolean labels(String name, Map<String, String> labels) {
    for (var value : of(name)) {
      if (!FilterValue.hasLabel(labels, value)) {
        return false;
      }
    }
    return true;
  }
}
