package dev.skein.cli.compose.convert;

import com.google.protobuf.Duration;
import dev.skein.cli.compose.model.Place;
import dev.skein.cli.compose.model.Problems;
import dev.skein.cli.compose.model.Value;
import dev.skein.cli.framework.Flag;
import dev.skein.model.GoDuration;
import dev.skein.model.LetterCase;
import dev.skein.model.Times;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.regex.Pattern;

/// A key of a project, which may be absent. A value that can't be read is reported with its place,
/// and then counts as absent.
final class Setting {
  private static final String UNSPECIFIED = "UNSPECIFIED";

  private final Problems problems;
  private final Set<String> warned;
  private final String path;
  private final String name;
  private final Value value;

  private Setting(Problems problems, Set<String> warned, String path, String name, Value value) {
    this.problems = problems;
    this.warned = warned;
    this.path = path;
    this.name = name;
    this.value = value;
  }

  static Setting root(Value root, Problems problems) {
    return new Setting(problems, new HashSet<>(), "", "", root);
  }

  /// The key in its mapping; for an item, the key of its list.
  String name() {
    return name;
  }

  Value value() {
    return value;
  }

  Place place() {
    return value.place();
  }

  boolean isSet() {
    return !(value instanceof Value.Empty);
  }

  /// Whether the mapping has the key, be it without a value.
  boolean has(String key) {
    return value instanceof Value.Mapping mapping && mapping.entries().containsKey(key);
  }

  Setting get(String key) {
    var child = mapping().getOrDefault(key, new Value.Empty(place()));
    return new Setting(problems, warned, path.isEmpty() ? key : path + "." + key, key, child);
  }

  List<Setting> entries() {
    return mapping().keySet().stream().map(this::get).toList();
  }

  private Map<String, Value> mapping() {
    if (value instanceof Value.Mapping mapping) {
      return mapping.entries();
    }
    if (isSet()) {
      error("must be a mapping: write KEY: VALUE below it");
    }
    return Map.of();
  }

  /// The items of a list. Any other value is a list of one.
  List<Setting> items() {
    if (!(value instanceof Value.Sequence sequence)) {
      return isSet() ? List.of(this) : List.of();
    }
    var items = new ArrayList<Setting>();
    for (var item : sequence.items()) {
      items.add(new Setting(problems, warned, path + "[" + items.size() + "]", name, item));
    }
    return items;
  }

  /// @param parser throws [IllegalArgumentException] with what to write
  <T> Optional<T> read(Function<String, T> parser) {
    try {
      if (value instanceof Value.Scalar scalar) {
        return Optional.of(parser.apply(scalar.text()));
      }
      if (isSet()) {
        error("must be a single value");
      }
    } catch (IllegalArgumentException wrong) {
      error(String.valueOf(wrong.getMessage()));
    }
    return Optional.empty();
  }

  String text() {
    return textOr("");
  }

  String textOr(String otherwise) {
    return read(text -> text).filter(text -> !text.isEmpty()).orElse(otherwise);
  }

  List<String> texts() {
    return items().stream().map(Setting::text).toList();
  }

  /// A mapping of texts, in which a key without a value has "".
  Map<String, String> pairs() {
    var pairs = new TreeMap<String, String>();
    entries().forEach(entry -> pairs.put(entry.name, entry.text()));
    return pairs;
  }

  boolean isTrue() {
    return read(Flag::readBoolean).orElse(false);
  }

  boolean isFalse() {
    return !read(Flag::readBoolean).orElse(true);
  }

  Optional<Long> count() {
    return read(Flag::readUnsigned);
  }

  /// A number that the schema has checked.
  Optional<Long> integer() {
    return read(Long::valueOf);
  }

  /// Permission bits that the schema has checked.
  Optional<Integer> mode() {
    return read(Integer::valueOf);
  }

  Optional<Duration> duration() {
    return read(text -> Times.proto(java.time.Duration.ofNanos(GoDuration.parse(text))));
  }

  /// A duration of which 0 means the default. Docker's client leaves such a zero out.
  Optional<Duration> positiveDuration() {
    return duration().filter(each -> each.getSeconds() != 0 || each.getNanos() != 0);
  }

  /// A value of a protobuf enum, written as in the API: `start-first`.
  <E extends Enum<E>> Optional<E> choice(E[] values) {
    var prefix = values[0].name().length() - UNSPECIFIED.length();
    var choices = new LinkedHashMap<String, E>();
    // The first value is UNSPECIFIED, and the last UNRECOGNIZED.
    for (var each : List.of(values).subList(1, values.length - 1)) {
      choices.put(LetterCase.lower(each.name().substring(prefix)).replace('_', '-'), each);
    }
    var word = LetterCase.lower(text());
    if (!word.isEmpty() && !choices.containsKey(word)) {
      error("invalid value '" + text() + "': use " + String.join(", ", choices.keySet()));
    }
    return Optional.ofNullable(choices.get(word));
  }

  /// Refuses all other keys of a mapping.
  Setting allowing(String... keys) {
    for (var entry : entries()) {
      if (!List.of(keys).contains(entry.name)) {
        entry.error("unknown key: use " + String.join(", ", keys));
      }
    }
    return this;
  }

  /// Reports what a check throws as [IllegalArgumentException].
  void check(Runnable check) {
    try {
      check.run();
    } catch (IllegalArgumentException wrong) {
      error(String.valueOf(wrong.getMessage()));
    }
  }

  static void require(boolean holds, String otherwise) {
    if (!holds) {
      throw new IllegalArgumentException(otherwise);
    }
  }

  void error(String message) {
    problems.error(place(), path, message);
  }

  /// Whether the key, or one below it, has an error.
  boolean hasErrors() {
    var own = Pattern.compile(": " + Pattern.quote(path) + "[.:]");
    return problems.errors().stream().anyMatch(own.asPredicate());
  }

  /// Warns, unless a key of the same name has had this warning.
  void warn(String message) {
    if (warned.add(name + ": " + message)) {
      problems.warn(place(), path, message);
    }
  }

  /// Says something about the whole project.
  void warnOfProject(String message) {
    problems.warn(new Place(place().file(), 0), "", message);
  }

  /// See [Problems#note].
  void note(String message) {
    problems.note(message);
  }
}
