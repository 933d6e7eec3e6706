package dev.skein.cli.compose.model;

import dev.skein.cli.framework.Flag;
import dev.skein.common.text.LetterCase;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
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
public final class ComposeKey {
  private static final String UNSPECIFIED = "UNSPECIFIED";

  private final ComposeProject project;
  private final Diagnostics problems;
  private final Set<String> warned;
  private final String path;
  private final String name;
  private final ComposeValue value;

  private ComposeKey(
      ComposeProject project,
      Diagnostics problems,
      Set<String> warned,
      String path,
      String name,
      ComposeValue value) {
    this.project = project;
    this.problems = problems;
    this.warned = warned;
    this.path = path;
    this.name = name;
    this.value = value;
  }

  public static ComposeKey root(ComposeProject project, Diagnostics problems) {
    return new ComposeKey(project, problems, new HashSet<>(), "", "", project.root());
  }

  public ComposeProject project() {
    return project;
  }

  /// The key in its mapping; for an item, the key of its list.
  public String name() {
    return wellFormed(name);
  }

  public ComposeValue value() {
    return value;
  }

  public SourceLocation place() {
    return value.place();
  }

  public boolean isSet() {
    return !(value instanceof ComposeValue.Empty);
  }

  /// Whether the mapping has the key, be it without a value.
  public boolean has(String key) {
    return value instanceof ComposeValue.Mapping mapping && mapping.entries().containsKey(key);
  }

  public ComposeKey get(String key) {
    var child = mapping().getOrDefault(key, new ComposeValue.Empty(place()));
    var below = path.isEmpty() ? key : path + "." + key;
    if (path.equals("services")) {
      below = ComposeProject.pathOf(key, child);
    }
    return new ComposeKey(project, problems, warned, below, key, child);
  }

  /// Returns this key with another value. A problem that both values have is reported once.
  public ComposeKey withValue(ComposeValue other) {
    return new ComposeKey(project, problems, warned, path, name, other);
  }

  /// Returns this key with a mapping that has only one value, at a path such as `deploy.mode`.
  public ComposeKey holding(String keys, ComposeValue inner) {
    for (var key : List.of(keys.split("\\.", -1)).reversed()) {
      inner = new ComposeValue.Mapping(inner.place(), new LinkedHashMap<>(Map.of(key, inner)));
    }
    return new ComposeKey(project, problems, warned, path, name, inner);
  }

  /// Returns the key at a path such as `deploy.mode`.
  public ComposeKey at(String keys) {
    var parts = keys.split("\\.", 2);
    return parts.length == 1 ? get(keys) : get(parts[0]).at(parts[1]);
  }

  public List<ComposeKey> entries() {
    return mapping().keySet().stream().map(this::get).toList();
  }

  private Map<String, ComposeValue> mapping() {
    if (value instanceof ComposeValue.Mapping mapping) {
      return mapping.entries();
    }
    if (isSet()) {
      error("must be a mapping: write KEY: VALUE below it");
    }
    return Map.of();
  }

  /// The items of a list. Any other value is a list of one.
  public List<ComposeKey> items() {
    if (!(value instanceof ComposeValue.Sequence sequence)) {
      return isSet() ? List.of(this) : List.of();
    }
    var items = new ArrayList<ComposeKey>();
    for (var item : sequence.items()) {
      items.add(
          new ComposeKey(project, problems, warned, path + "[" + items.size() + "]", name, item));
    }
    return items;
  }

  /// Parses a single value.
  ///
  /// @param parser throws [IllegalArgumentException] with what to write
  public <T> Optional<T> read(Function<String, T> parser) {
    try {
      if (value instanceof ComposeValue.Scalar scalar) {
        spend(path.length() + scalar.text().length());
        return Optional.of(parser.apply(wellFormed(scalar.text())));
      }
      if (isSet()) {
        error("must be a single value");
      }
    } catch (IllegalArgumentException wrong) {
      error(String.valueOf(wrong.getMessage()));
    }
    return Optional.empty();
  }

  /// YAML can escape half of a surrogate pair, which the API refuses. It becomes a question mark.
  private static String wellFormed(String text) {
    return new String(text.getBytes(StandardCharsets.UTF_8), StandardCharsets.UTF_8);
  }

  public String text() {
    return textOr("");
  }

  public String textOr(String otherwise) {
    return read(text -> text).filter(text -> !text.isEmpty()).orElse(otherwise);
  }

  public List<String> texts() {
    return items().stream().map(ComposeKey::text).toList();
  }

  /// A mapping of texts, in which a key without a value has "".
  public Map<String, String> pairs() {
    var pairs = new TreeMap<String, String>();
    entries().forEach(entry -> pairs.put(entry.name(), entry.text()));
    return pairs;
  }

  public boolean isTrue() {
    return read(Flag::readBoolean).orElse(false);
  }

  public boolean isFalse() {
    return !read(Flag::readBoolean).orElse(true);
  }

  public Optional<Long> count() {
    return read(Flag::readUnsigned);
  }

  /// A number that the schema has checked.
  public Optional<Long> integer() {
    return read(Long::valueOf);
  }

  /// Permission bits that the schema has checked.
  public Optional<Integer> mode() {
    return read(Integer::valueOf);
  }

  /// A count that fits an `int`.
  public Optional<Integer> smallCount() {
    return read(text -> {
      require(text.matches("[0-9]{1,9}"), "must be a whole number of up to 9 digits");
      return Integer.parseInt(text);
    });
  }

  /// A value of a protobuf enum, written as in the API: `start-first`.
  public <E extends Enum<E>> Optional<E> choice(E[] values) {
    return word(values).map(word -> values[words(values).indexOf(word) + 1]);
  }

  /// The same as the API's word.
  public Optional<String> word(Enum<?>[] values) {
    var words = words(values);
    var word = LetterCase.lower(text());
    if (!word.isEmpty() && !words.contains(word)) {
      error("invalid value '" + text() + "': use " + String.join(", ", words));
    }
    return Optional.of(word).filter(words::contains);
  }

  private static List<String> words(Enum<?>[] values) {
    var prefix = values[0].name().length() - UNSPECIFIED.length();
    // The first value is UNSPECIFIED, and the last UNRECOGNIZED.
    return Arrays.stream(values, 1, values.length - 1)
        .map(each -> LetterCase.lower(each.name().substring(prefix)).replace('_', '-'))
        .toList();
  }

  /// Refuses all other keys of a mapping.
  public ComposeKey allowing(String... keys) {
    return allowing(List.of(keys));
  }

  public ComposeKey allowing(Collection<String> keys) {
    for (var entry : entries()) {
      if (!keys.contains(entry.name)) {
        entry.error("unknown key: use " + String.join(", ", keys));
      }
    }
    return this;
  }

  /// Reports what a check throws as [IllegalArgumentException].
  public void check(Runnable check) {
    try {
      check.run();
    } catch (IllegalArgumentException wrong) {
      error(String.valueOf(wrong.getMessage()));
    }
  }

  public static void require(boolean holds, String otherwise) {
    if (!holds) {
      throw new IllegalArgumentException(otherwise);
    }
  }

  /// See [Diagnostics#spend].
  public void spend(long characters) {
    problems.spend(place(), characters);
  }

  public void error(String message) {
    problems.error(place(), path, message);
  }

  /// Whether the key, or one below it, has an error.
  public boolean hasErrors() {
    var own = Pattern.compile(": " + Pattern.quote(path) + "[.:]");
    return problems.errors().stream().anyMatch(own.asPredicate());
  }

  /// Warns, unless a key of the same name has had this warning.
  public void warn(String message) {
    if (warned.add(name + ": " + message)) {
      problems.warn(place(), path, message);
    }
  }

  /// Says something about the whole project.
  public void warnOfProject(String message) {
    problems.warn(new SourceLocation(place().file(), 0), "", message);
  }

  /// See [Diagnostics#note].
  public void note(String message) {
    problems.note(message);
  }
}
