package dev.skein.tools.junit;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.stream.Collectors.toSet;

import dev.skein.tools.junit.Result.Kind;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.function.Predicate;
import org.junit.platform.engine.FilterResult;
import org.junit.platform.engine.TestDescriptor;
import org.junit.platform.engine.TestTag;
import org.junit.platform.engine.discovery.DiscoverySelectors;
import org.junit.platform.engine.support.descriptor.ClassSource;
import org.junit.platform.engine.support.descriptor.MethodSource;
import org.junit.platform.launcher.LauncherDiscoveryRequest;
import org.junit.platform.launcher.PostDiscoveryFilter;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;

/// Runs a [Selection] of the tests of the module in the working directory. Exits with 1 if a test
/// has failed, or if a pattern names no test.
///
/// `--release` includes the tests with `@ReleaseOnly`, and fails a skipped test unless
/// `config/release-skips.txt` lists its reason. `--are-fast` runs nothing, and exits with 0 if a
/// plain `./verify` includes all the selected tests.
public final class TestRun {

  private TestRun() {}

  public static void main(String[] words) throws IOException {
    var arguments = List.of(words);
    var selection = new Selection(arguments);
    for (var word : arguments) {
      if (word.startsWith("-D")) {
        var property = word.substring(2).split("=", 2);
        System.setProperty(property[0], property[1]);
      }
    }
    // No fast test sees such a package, so it would be skipped on every machine.
    Predicate<String> maySkip =
        reason ->
            !(arguments.contains("--fast")
                && reason.matches("(?s).*(needs the package|install-packages).*"));
    if (arguments.contains("--release")) {
      System.setProperty("skein.release", "true");
      maySkip = listedIn(Path.of("../config/release-skips.txt"));
    }
    var classes = selection.classes(Path.of("").toAbsolutePath());
    if (arguments.contains("--are-fast")) {
      System.exit(areFast(classes, selection) ? 0 : 1);
    }
    var part = System.getenv("SKEIN_PART");
    // Tested code that calls System.exit(0) must not pass the part.
    var unfinished = part == null ? null : Files.writeString(Path.of(part, "unfinished"), "");
    var kinds = new ArrayList<Kind>();
    List<String> unmatched;
    try (var file = new FileOutputStream(part == null ? "/dev/null" : part + "/results", true);
        var results = new PrintStream(file, true, UTF_8)) {
      var reporter =
          new Reporter(
              System.out,
              maySkip,
              result -> {
                kinds.add(result.kind());
                results.println(result.line());
              });
      unmatched = run(classes, selection, reporter);
    }
    if (unfinished != null) {
      Files.delete(unfinished);
    }
    if (kinds.isEmpty() || !unmatched.isEmpty()) {
      IO.println("no test matches " + String.join(" ", kinds.isEmpty() ? arguments : unmatched));
      System.exit(1);
    }
    IO.println(
        "%d passed, %d failed, %d skipped"
            .formatted(
                Collections.frequency(kinds, Kind.PASSED),
                Collections.frequency(kinds, Kind.FAILED),
                Collections.frequency(kinds, Kind.SKIPPED)));
    System.exit(kinds.contains(Kind.FAILED) ? 1 : 0);
  }

  static Predicate<String> listedIn(Path file) throws IOException {
    var beginnings =
        Files.readAllLines(file).stream().filter(line -> !line.matches("#.*|\\s*")).toList();
    return reason -> beginnings.stream().anyMatch(reason::startsWith);
  }

  /// Returns the patterns that name one of the classes, but none of its tests.
  static List<String> run(List<String> classes, Selection selection, Reporter reporter) {
    var unmatched = new ArrayList<>(selection.patternsFor(classes));
    PostDiscoveryFilter filter =
        test -> {
          unmatched.removeIf(pattern -> isChosen(test, new Selection(List.of(pattern))));
          return FilterResult.includedIf(isChosen(test, selection));
        };
    LauncherFactory.create().execute(request(classes, filter), reporter);
    return unmatched;
  }

  static boolean areFast(List<String> classes, Selection selection) {
    if (classes.stream().anyMatch(name -> name.matches(".*(?<!\\.Core)StoryTest"))) {
      return false;
    }
    var slow = new Selection(List.of("--slow"));
    PostDiscoveryFilter filter =
        test -> FilterResult.includedIf(isChosen(test, selection) && isChosen(test, slow));
    return !LauncherFactory.create().discover(request(classes, filter)).containsTests();
  }

  private static LauncherDiscoveryRequest request(
      List<String> classes, PostDiscoveryFilter filter) {
    return LauncherDiscoveryRequestBuilder.request()
        .selectors(classes.stream().map(DiscoverySelectors::selectClass).toList())
        .filters(filter)
        .build();
  }

  private static boolean isChosen(TestDescriptor test, Selection selection) {
    var method =
        test.getSource().orElse(null) instanceof MethodSource source
            ? source.getMethodName()
            : test.getDisplayName();
    var tags = test.getTags().stream().map(TestTag::getName).collect(toSet());
    return selection.chooses(className(test), method, tags);
  }

  private static String className(TestDescriptor test) {
    return test.getSource().orElse(null) instanceof ClassSource source
        ? source.getClassName()
        : test.getParent().map(TestRun::className).orElse("");
  }
}
