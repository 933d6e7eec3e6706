package dev.skein.chaos.experiment;

import dev.skein.cli.yaml.YamlDocument;
import dev.skein.common.time.GoDuration;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.snakeyaml.engine.v2.nodes.MappingNode;
import org.snakeyaml.engine.v2.nodes.Node;
import org.snakeyaml.engine.v2.nodes.ScalarNode;
import org.snakeyaml.engine.v2.nodes.SequenceNode;

/// A value in a YAML document, which knows its line and converts itself. Problems are collected in
/// a list, so that a reader finds all of them at once. An absent value converts to empty.
public final class YamlField {

  /// Maximum size of a document, in characters.
  public static final int CHARS_MAX = 64 * 1024;

  private final String name;
  private final @Nullable Node node;
  private final Map<String, YamlField> fields = new LinkedHashMap<>();
  private final List<FileProblem> problems;

  private YamlField(String name, @Nullable Node node, List<FileProblem> problems) {
    this.name = name;
    this.node = node;
    this.problems = problems;
  }

  /// The root of a document; absent, with a problem, unless the text is YAML.
  public static YamlField parse(String name, String text, List<FileProblem> problems) {
    Node root = null;
    try {
      if (text.length() > CHARS_MAX) {
        problems.add(new FileProblem(1, "more than %d characters".formatted(CHARS_MAX)));
      } else {
        root = YamlDocument.parse(text);
        if (root == null) {
          problems.add(new FileProblem(1, "the file is empty"));
        }
      }
    } catch (YamlDocument.InvalidException e) {
      problems.add(new FileProblem(e.line(), String.valueOf(e.getMessage())));
    }
    return new YamlField(name, root, problems);
  }

  /// A field of this mapping. Call [#fields] first.
  public YamlField get(String field) {
    return fields.getOrDefault(field, new YamlField(field, null, problems));
  }

  /// Reports a problem with this value, unless it is absent.
  public void wrong(String message) {
    if (node != null) {
      problems.add(new FileProblem(YamlDocument.line(node), message));
    }
  }

  /// The fields of a mapping.
  ///
  /// @param known names of the allowed fields; none to allow any
  public Map<String, YamlField> fields(String... known) {

    if (!(node instanceof MappingNode mapping)) {
      wrong(
          "%s: must be a mapping%s"
              .formatted(name, known.length == 0 ? "" : " of " + String.join(", ", known)));
      return fields;
    }
    var possible = Set.of(known);
    for (var tuple : mapping.getValue()) {
      var key = new YamlField(name, tuple.getKeyNode(), problems);
      var word = tuple.getKeyNode() instanceof ScalarNode scalar ? scalar.getValue() : "";
      if (known.length > 0 && !possible.contains(word)) {
        key.wrong(
            "%s: unknown field \"%s\"; possible are %s"
                .formatted(name, word, String.join(", ", known)));
      } else if (fields.containsKey(word)) {
        key.wrong("%s: \"%s\" is there twice".formatted(name, word));
      } else {
        fields.put(word, new YamlField(name + "." + word, tuple.getValueNode(), problems));
      }
    }
    return fields;
  }

  /// The elements of a list.
  ///
  /// @param max maximum number of elements
  public List<YamlField> elements(int max) {
    var elements = new ArrayList<YamlField>();
    if (!(node instanceof SequenceNode sequence)) {
      wrong("%s: must be a list".formatted(name));
      return elements;
    }
    var values = sequence.getValue();
    if (values.size() > max) {
      wrong("%s: %d are too many, %d are possible".formatted(name, values.size(), max));
      return elements;
    }
    for (var i = 0; i < values.size(); i++) {
      elements.add(new YamlField("%s[%d]".formatted(name, i), values.get(i), problems));
    }
    return elements;
  }

  /// A text with 1 to `charsMax` characters.
  public Optional<String> text(int charsMax) {
    if (!(node instanceof ScalarNode scalar)) {
      wrong("%s: must be a single value".formatted(name));
      return Optional.empty();
    }
    var value = scalar.getValue();
    if (value.isBlank() || value.length() > charsMax) {
      wrong("%s: \"%s\" must have 1 to %d characters".formatted(name, value, charsMax));
      return Optional.empty();
    }
    return Optional.of(value);
  }

  /// As [#text], for a value that no message may quote.
  Optional<String> secret(int charsMax) {
    if (node instanceof ScalarNode scalar
        && (scalar.getValue().isBlank() || scalar.getValue().length() > charsMax)) {
      wrong("%s: must have 1 to %d characters".formatted(name, charsMax));
      return Optional.empty();
    }
    return text(charsMax);
  }

  boolean isList() {
    return node instanceof SequenceNode;
  }

  /// A whole number.
  public Optional<Long> number(long min, long max) {
    return text(20).flatMap(value -> number(value, min, max));
  }

  private Optional<Long> number(String value, long min, long max) {
    try {
      var number = Long.parseLong(value);
      if (number >= min && number <= max) {
        return Optional.of(number);
      }
    } catch (NumberFormatException e) {
      // Reported below.
    }
    wrong("%s: \"%s\" must be a whole number from %d to %d".formatted(name, value, min, max));
    return Optional.empty();
  }

  /// A number of events per second: `60/s`.
  Optional<Long> rate(long max) {
    var given = text(20);
    if (given.isPresent() && !given.get().endsWith("/s")) {
      wrong("%s: \"%s\" must be a rate such as 60/s".formatted(name, given.get()));
      return Optional.empty();
    }
    return given.flatMap(value -> number(value.substring(0, value.length() - 2), 1, max));
  }

  /// A duration in Go's format.
  public Optional<Duration> duration(Duration max) {
    return text(20).flatMap(value -> duration(value, max));
  }

  Optional<Duration> duration(String value, Duration max) {
    try {
      var duration = Duration.ofNanos(GoDuration.parse(value));
      if (duration.compareTo(max) <= 0) {
        return Optional.of(duration);
      }
      wrong("%s: \"%s\" is more than %s".formatted(name, value, TimeFormat.of(max)));
    } catch (IllegalArgumentException e) {
      wrong("%s: \"%s\" is no duration such as 500ms, 10s or 1m30s".formatted(name, value));
    }
    return Optional.empty();
  }

  /// The value for one of the given words.
  public <T> Optional<T> choice(Map<String, T> words) {
    var given =
        text(60)
            .map(word ->
                words.keySet().stream().filter(word::equalsIgnoreCase).findFirst().orElse(word));
    if (given.isPresent() && !words.containsKey(given.get())) {
      wrong(
          "%s: unknown \"%s\"; possible are %s"
              .formatted(name, given.get(), String.join(", ", words.keySet())));
    }
    return given.flatMap(word -> Optional.ofNullable(words.get(word)));
  }

  /// A constant, by its name in lower case.
  public <T extends Enum<T>> Optional<T> choice(T[] constants) {
    return choice(words(constants, each -> each.name().toLowerCase(Locale.ROOT)));
  }

  /// Values by their words, in the given order.
  static <T> Map<String, T> words(T[] values, Function<T, String> word) {
    var words = new LinkedHashMap<String, T>();
    Arrays.stream(values).forEach(value -> words.put(word.apply(value), value));
    return words;
  }

  /// Reports missing fields.
  public void require(String... names) {
    for (var required : names) {
      if (!fields.containsKey(required)) {
        wrong("%s: \"%s\" is missing".formatted(name, required));
      }
    }
  }

  /// The valid elements of a list of at most `max`.
  public <T> List<T> list(int max, Function<YamlField, Optional<T>> reader) {
    return elements(max).stream().flatMap(element -> reader.apply(element).stream()).toList();
  }

  /// Whether this is a mapping with the field.
  public boolean has(String field) {
    return peek(field).node != null;
  }

  /// A field of this mapping, before the allowed fields are known.
  YamlField peek(String field) {
    if (node instanceof MappingNode mapping) {
      for (var each : mapping.getValue()) {
        if (each.getKeyNode() instanceof ScalarNode key && key.getValue().equals(field)) {
          return new YamlField(name + "." + field, each.getValueNode(), problems);
        }
      }
    }
    return new YamlField(field, null, problems);
  }
}
