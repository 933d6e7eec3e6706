package dev.skein.cli.compose.read;

import static dev.skein.cli.compose.read.ValueAccess.entries;
import static dev.skein.cli.compose.read.ValueAccess.items;
import static dev.skein.cli.compose.read.ValueAccess.text;

import dev.skein.cli.compose.model.ComposeProject;
import dev.skein.cli.compose.model.ComposeValue;
import dev.skein.cli.compose.model.Diagnostics;
import dev.skein.cli.compose.model.Diagnostics.LimitException;
import dev.skein.cli.compose.model.SourceLocation;
import dev.skein.cli.framework.FailureMessages;
import dev.skein.common.file.TextFile;
import dev.skein.common.text.LetterCase;
import dev.skein.common.text.TypoSuggestion;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.IdentityHashMap;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// The diagnostics and the limits that all files of a project share while they are read.
final class LoadContext {
  /// Maximum number of files that are read. A file counts each time.
  static final int FILES_MAX = 1_000;

  /// Maximum size of a project, in characters: its files, and all that they expand to.
  static final int SIZE_MAX = 16 << 20;

  /// The size that each value adds, apart from its text.
  static final int VALUE_SIZE = 16;

  private static final int QUOTED_MAX = 80;
  private static final int SUGGESTIONS_MAX = 100;

  final ComposeOptions options;

  /// The variables from included projects that their secrets and configs name.
  final Map<String, String> includedVariables = new HashMap<>();

  /// See [ComposeFiles#secretVariables].
  final Map<String, Set<String>> secretVariables = new HashMap<>();

  /// The services that no active profile includes.
  final Set<String> inactive = new TreeSet<>();

  private final Diagnostics problems;
  private final Set<ComposeValue> replacing = Collections.newSetFromMap(new IdentityHashMap<>());
  private final Set<String> failedKeys = new HashSet<>();
  private final Set<String> unsetVariables = new HashSet<>();
  private int errors;
  private int suggestions;
  private int files;
  private long size;
  private boolean stackFile;

  LoadContext(ComposeOptions options, Diagnostics problems) {
    this.options = options;
    this.problems = problems;
  }

  void error(SourceLocation place, String key, String message) {
    errors++;
    failedKeys.add(key);
    problems.error(place, key, message);
    spend(place, key.length() + message.length());
  }

  void warn(SourceLocation place, String key, String message) {
    problems.warn(place, key, message);
    spend(place, key.length() + message.length());
  }

  /// Warns once for each variable.
  void unset(SourceLocation place, String key, String variable) {
    if (unsetVariables.add(variable)) {
      warn(place, key, "the variable " + variable + " is not set, and counts as empty");
    }
  }

  /// Declares that the project may be meant for `docker stack deploy`.
  void stackFile() {
    stackFile = true;
  }

  boolean isStackFile() {
    return stackFile;
  }

  /// Reports a harmless mistake that `docker stack deploy` ignores: in its files that is only a
  /// warning.
  void tolerate(SourceLocation place, String key, String message) {
    if (stackFile) {
      warn(place, key, message + " (ignored, as by Docker's stack command)");
    } else {
      error(place, key, message);
    }
  }

  int errors() {
    return errors;
  }

  /// Whether a value is missing only because it had an error.
  boolean failed(String key) {
    return failedKeys.contains(key);
  }

  /// Notes a value with `!override`, or the [Empty] that stands for `!reset`.
  ComposeValue replacing(ComposeValue value) {
    replacing.add(value);
    return value;
  }

  boolean replaces(ComposeValue value) {
    return replacing.contains(value);
  }

  void spend(SourceLocation place, long characters) {
    problems.spend(place, characters + VALUE_SIZE);
    size += characters + VALUE_SIZE;
    if (size > SIZE_MAX) {
      throw exceeded(
          place,
          "the project grows to more than %d characters: split it into several stacks"
              .formatted(SIZE_MAX));
    }
  }

  /// Counts a value that is generated or repeated.
  void spend(ComposeValue value) {
    spend(value.place(), text(value).length());
    for (var entry : entries(value).entrySet()) {
      size += entry.getKey().length();
      spend(entry.getValue());
    }
    for (var item : items(value)) {
      spend(item);
    }
  }

  private LimitException exceeded(SourceLocation place, String message) {
    problems.error(place, "", message);
    return new LimitException();
  }

  /// A file as a whole, named as from the working directory.
  SourceLocation place(Path file) {
    var here = options.workingDirectory();
    var inside = file.startsWith(here) && !file.equals(here);
    return new SourceLocation((inside ? here.relativize(file) : file).toString(), 0);
  }

  /// Whether this is a pipe that the shell has opened, as for `<(command)`.
  static boolean isDescriptor(Path file) {
    return file.startsWith("/dev/stdin")
        || file.startsWith("/dev/fd")
        || file.startsWith("/proc/self/fd");
  }

  /// Whether a file passes a test of the file system, or is one of the pasted texts.
  boolean has(Path file, Predicate<Path> test) {
    return options.isPasted() ? options.pasted().containsKey(file) : test.test(file);
  }

  /// A file's text; null after an error.
  ///
  /// @param from the value that names the file; null for the command line
  @Nullable String read(Path file, @Nullable ComposeValue from, String key) {
    var place = from == null ? place(file) : from.place();
    if (++files > FILES_MAX) {
      throw exceeded(place, "the project reads more than " + FILES_MAX + " files: join some");
    }
    String problem;
    if (file.equals(Path.of("/dev/null"))) {
      return "";
    } else if (options.isPasted()) {
      var text = options.pasted().get(file);
      if (text != null) {
        spend(place, text.length());
        return text;
      }
      problem =
          ComposeProject.notPasted(
              "other files than .env, which holds the variables", "copy the content into it");
    } else if (Files.isDirectory(file)) {
      problem = file + " is a directory: name a file";
    } else if (Files.exists(file)
        && !Files.isRegularFile(file)
        && !(from == null && isDescriptor(file))) {
      problem = file + " is a device, a pipe or a socket: name a regular file";
    } else {
      try {
        var text = TextFile.read(file);
        spend(place, text.length());
        return text;
      } catch (IOException e) {
        problem = FailureMessages.message(e);
      }
    }
    error(place, key, from == null ? problem.replaceFirst(named(file), "") : problem);
    return null;
  }

  /// Matches the file's name at the beginning of a message.
  private static String named(Path file) {
    return "^" + Pattern.quote(file.toString()) + ":? ";
  }

  /// A text of the user's for a message.
  static String quoted(String text) {
    return '"' + (text.length() > QUOTED_MAX ? text.substring(0, QUOTED_MAX) + "…" : text) + '"';
  }

  /// The advice for a name that is not known: the nearest known name, or else `otherwise`.
  String advice(String name, Collection<String> known, String otherwise) {
    // Comparing names is slow, so only the first few short ones get a suggestion.
    if (++suggestions > SUGGESTIONS_MAX || name.length() > QUOTED_MAX) {
      return otherwise;
    }
    var candidates = known.stream().filter(each -> each.length() <= QUOTED_MAX).limit(1000);
    var nearest = TypoSuggestion.nearest(LetterCase.lower(name), candidates.toList());
    return nearest == null ? otherwise : "did you mean " + quoted(nearest) + "?";
  }
}
