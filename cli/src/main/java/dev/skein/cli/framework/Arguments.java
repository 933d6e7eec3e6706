package dev.skein.cli.framework;

import com.google.gson.JsonObject;
import dev.skein.cli.format.Json;
import dev.skein.cli.value.KeyValue;
import dev.skein.common.time.Times;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/// A command's parsed options and its arguments.
public final class Arguments {
  private final Map<String, List<Object>> options = new LinkedHashMap<>();
  private final List<String> positional = new ArrayList<>();
  private final Set<String> warnings = new LinkedHashSet<>();
  private int separator = -1;

  /// Records a parsed value of an option.
  public void option(Flag flag, Object value) {
    List<Object> values = options.computeIfAbsent(flag.name(), name -> new ArrayList<>());
    if (!flag.repeatable()) {
      values.clear();
    }
    values.add(value);
  }

  void argument(String value) {
    positional.add(value);
  }

  void separator() {
    separator = positional.size();
  }

  /// Whether the option was given.
  public boolean has(String name) {
    return options.containsKey(name);
  }

  /// The first given option outside `names`, or null.
  public @Nullable String otherThan(Set<String> names) {
    return options.keySet().stream().filter(name -> !names.contains(name)).findFirst().orElse(null);
  }

  /// Notes that a part of the command line does not do what it seems to.
  public void warn(String warning) {
    warnings.add(warning);
  }

  /// Warns if a count has a plus sign, which could mean "so many more".
  void warnOfSign(String count) {
    if (count.startsWith("+")) {
      warn("%1$s means %2$s, not %2$s more".formatted(count, count.substring(1)));
    }
  }

  /// Prints the warnings so far, and forgets them.
  public void printWarnings(CommandContext context) {
    warnings.forEach(context::warn);
    warnings.clear();
    context.err().flush();
  }

  /// Warns of the given options that `flag` leaves without effect: all but itself and `allowed`.
  public void warnOfOthers(String flag, String... allowed) {
    others(flag, allowed).forEach(other -> warn(other + " has no effect with --" + flag));
  }

  /// Returns the given options, with their dashes, other than `flag` and `allowed`.
  public List<String> others(String flag, String... allowed) {
    return options.keySet().stream()
        .filter(name -> !name.equals(flag) && !List.of(allowed).contains(name))
        .map(name -> "--" + name)
        .toList();
  }

  /// Applies a repeatable option that removes from a service. A value that removes nothing may be
  /// mistyped, and gets a warning.
  ///
  /// @param removal removes what a value names, and tells whether there was any
  public void remove(String flag, Predicate<String> removal) {
    for (String text : new LinkedHashSet<>(texts(flag))) {
      if (!removal.test(text)) {
        // The value of a variable may be a secret.
        String shown = flag.equals("env-rm") ? text.replaceFirst("(?s)=.*", "=…") : text;
        warn("--%s removes nothing: the service has no \"%s\"".formatted(flag, shown));
      }
    }
  }

  /// Whether the switch is on: given, and not as `=false`.
  public boolean is(String name) {
    return Boolean.TRUE.equals(get(name, Boolean.class));
  }

  /// The option's text, or null.
  public @Nullable String text(String name) {
    return get(name, String.class);
  }

  /// The option's text, or `fallback`.
  public String text(String name, String fallback) {
    return Objects.requireNonNullElse(text(name), fallback);
  }

  /// The option's value, or null.
  public <T> @Nullable T get(String name, Class<T> type) {
    List<Object> values = options.get(name);
    return values == null ? null : type.cast(values.getLast());
  }

  /// Returns the option's number, or `fallback`.
  public long number(String name, long fallback) {
    return Objects.requireNonNullElse(get(name, Long.class), fallback);
  }

  /// Passes the option's nanoseconds to a message's setter, if the option was given.
  public void copyDuration(String name, Consumer<com.google.protobuf.Duration> setter) {
    all(name, Long.class).forEach(nanos -> setter.accept(Times.proto(Duration.ofNanos(nanos))));
  }

  /// Refuses empty values of these options: an unset shell variable must not become the default.
  public void refuseEmpty(String... names) {
    for (String name : names) {
      if (all(name, Object.class).contains("")) {
        throw new UsageException("the value of --" + name + " is empty");
      }
    }
  }

  /// All values of a repeatable option, in order.
  public <T> List<T> all(String name, Class<T> type) {
    return options.getOrDefault(name, List.of()).stream().map(type::cast).toList();
  }

  /// All texts of a repeatable option, in order.
  public List<String> texts(String name) {
    return all(name, String.class);
  }

  /// Writes the option's value to a path like `Raft.SnapshotInterval`, if the option was given.
  public void copy(String name, JsonObject root, String path) {
    Object value = get(name, Object.class);
    if (value != null) {
      Json.set(root, path, value);
    }
  }

  /// Adds the option's [KeyValue]s to the object at a path.
  public void copyPairs(String name, JsonObject root, String path) {
    for (KeyValue pair : all(name, KeyValue.class)) {
      Json.make(root, path).addProperty(pair.key(), pair.value());
    }
  }

  /// The arguments, in order.
  public List<String> positional() {
    return positional;
  }

  /// The argument at an index.
  public String argument(int index) {
    return positional.get(index);
  }

  /// Returns the argument at an index, which names an object and may not be empty.
  public String name(int index) throws FailureException {
    return ForEachArgument.requireName(argument(index));
  }

  /// The number of arguments before `--`; -1 without `--`.
  public int beforeSeparator() {
    return separator;
  }
}
