package dev.skein.tools.verify;

import dev.skein.tools.junit.Selection;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/// What the command line of `./verify` asks for.
///
/// @param run `fast`, `quick`, `full`, `candidate`, `release` or `only`
/// @param subject the module of `quick`, the tests of `only`, globs for the names of parts, or
///   empty
record Request(String run, String subject) {
  private static final String FULL =
      "the slow tests, the tests that need root or other programs, most stories, and the short"
          + " gate: sudo ./verify --full";
  private static final String CANDIDATE =
      "the long end-to-end tests, every kind of fault, earlier releases, packages and whole"
          + " machines: sudo ./verify --candidate";
  private static final String RELEASE =
      "repetitions, further platforms, further seeds and fuzzing: sudo ./verify --release";

  /// Returns whether a stored pass spares a part.
  boolean resumes() {
    return run.equals("full") || needsEveryVerdict();
  }

  /// Returns whether the run is unfinished while a part lacks a pass for its present inputs.
  boolean needsEveryVerdict() {
    return run.equals("candidate") || run.equals("release");
  }

  /// @throws IllegalArgumentException if the subject names nothing
  List<Part> parts(List<Part> all, Path top) throws IOException {
    if (run.equals("only")) {
      return namedTests(top);
    }
    var listed = all.stream().filter(part -> part.runs().contains(run)).toList();
    if (subject.isEmpty()) {
      return listed;
    }
    if (run.equals("quick")) {
      return List.of(
          unlisted("quick-lint", "tools/lint " + subject, false),
          unlisted(
              "quick-tests",
              "tools/junit " + subject + " --fast -Dskein.simulation.seeds=20 '!*StoryTest'",
              true));
    }
    var named = new ArrayList<Part>();
    for (var glob : subject.split(",", -1)) {
      var regex = Pattern.quote(glob).replace("*", "\\E.*\\Q");
      if (!named.addAll(listed.stream().filter(part -> part.name().matches(regex)).toList())) {
        throw new IllegalArgumentException(
            "no part is named \"%s\"; see ./verify --%s --status".formatted(glob, run));
      }
    }
    return listed.stream().filter(named::contains).toList();
  }

  private List<Part> namedTests(Path top) throws IOException {
    var patterns = List.of(subject.split(",", -1));
    var parts = new ArrayList<>(List.of(unlisted("only-lint", "tools/lint --changed", false)));
    try (Stream<Path> entries = Files.list(top)) {
      for (var module : entries.sorted().toList()) {
        var name = top.relativize(module).toString();
        if (!name.equals("chaos-tests") && !new Selection(patterns).classes(module).isEmpty()) {
          var command =
              "tools/junit %s -Dskein.release=true '%s'"
                  .formatted(name, String.join("' '", patterns));
          parts.add(unlisted("only-" + name, command, patterns.contains("--fast")));
        }
      }
    }
    if (parts.size() == 1) {
      throw new IllegalArgumentException("no test class matches \"" + subject + "\"");
    }
    return parts;
  }

  private static Part unlisted(String name, String command, boolean isFast) {
    var runs = isFast ? Set.of("fast") : Set.<String>of();
    return new Part(name, runs, 2, "", Duration.ofHours(1), List.of(), command);
  }

  List<String> leftOut() {
    return switch (run) {
      case "fast" -> List.of("the linters, " + FULL, CANDIDATE, RELEASE);
      case "quick" -> List.of(FULL, CANDIDATE, RELEASE);
      case "full" -> List.of(CANDIDATE, RELEASE);
      case "candidate" -> List.of("the checks of CI: sudo ./verify --full", RELEASE);
      default -> List.of();
    };
  }
}
