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
import org.junit.platform.launcher.PostDiscoveryFilter;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;

/// Runs a [Selection] of the tests of the module in the working directory. Exits with 1 if a test
/// has failed, or if none was chosen.
///
/// `--release` includes the tests with `@ReleaseOnly`, and fails a skipped test unless
/// `config/release-skips.txt` lists its reason.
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
    Predicate<String> maySkip = _ -> true;
    if (arguments.contains("--release")) {
      System.setProperty("skein.release", "true");
      maySkip = listedIn(Path.of("../config/release-skips.txt"));
    }
    var part = System.getenv("SKEIN_PART");
    var kinds = new ArrayList<Kind>();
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
      run(selection.classes(Path.of("").toAbsolutePath()), selection, reporter);
    }
    IO.println(
        kinds.isEmpty()
            ? "no test matches " + String.join(" ", arguments)
            : "%d passed, %d failed, %d skipped"
                .formatted(
                    Collections.frequency(kinds, Kind.PASSED),
                    Collections.frequency(kinds, Kind.FAILED),
                    Collections.frequency(kinds, Kind.SKIPPED)));
    System.exit(kinds.isEmpty() || kinds.contains(Kind.FAILED) ? 1 : 0);
  }

  static Predicate<String> listedIn(Path file) throws IOException {
    var beginnings =
        Files.readAllLines(file).stream().filter(line -> !line.matches("#.*|\\s*")).toList();
    return reason -> beginnings.stream().anyMatch(reason::startsWith);
  }

  static void run(List<String> classes, Selection selection, Reporter reporter) {
    PostDiscoveryFilter filter = test -> FilterResult.includedIf(isChosen(test, selection));
    var request =
        LauncherDiscoveryRequestBuilder.request()
            .selectors(classes.stream().map(DiscoverySelectors::selectClass).toList())
            .filters(filter)
            .build();
    LauncherFactory.create().execute(request, reporter);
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
