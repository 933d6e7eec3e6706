package dev.skein.tools.lint;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/// `Lint SCOPE MODULE…` checks built modules, and exits with 1 after a finding. It runs in the top
/// directory, and reads the names of the changed files from its input.
public final class Lint {

  /// What happens to the files that have not changed. A changed file always gets every check.
  private enum Scope {
    /// They are not checked.
    CHANGED,
    /// They get the checks for bugs, because a changed signature affects unchanged callers.
    BUGS,
    /// They get every check.
    ALL
  }

  private Lint() {}

  public static void main(String[] words) throws IOException {
    var scope = Scope.valueOf(words[0]);
    var changed =
        new String(System.in.readAllBytes(), UTF_8)
            .lines()
            .map(Path::of)
            .collect(Collectors.toSet());
    var styleChecks = checksIn(Path.of("config/changed-file-checks.txt"));
    var out = new PrintWriter(System.out, true, UTF_8);
    var passed = true;
    for (var module : Stream.of(words).skip(1).map(Path::of).toList()) {
      for (var set : List.of(new SourceSet(module, false), new SourceSet(module, true))) {
        var sources =
            set.sources().stream()
                .filter(file -> scope != Scope.CHANGED || changed.contains(file))
                .toList();
        var strict =
            sources.stream().filter(file -> scope == Scope.ALL || changed.contains(file)).toList();
        var others = sources.stream().filter(file -> !strict.contains(file)).toList();
        if (!sources.isEmpty()) {
          out.printf(
              "lint: %s: %d files, %d with every check%n",
              set.root(), sources.size(), strict.size());
        }
        passed &= CompilerChecks.pass(set, strict, List.of(), out);
        passed &= CompilerChecks.pass(set, others, styleChecks, out);
        passed &= ForbiddenCalls.pass(set, sources, Path.of("config/forbidden.txt"), out);
      }
    }
    out.flush();
    System.exit(passed ? 0 : 1);
  }

  static List<String> checksIn(Path file) throws IOException {
    return List.of(Files.readString(file).replaceAll("#.*", "").strip().split("\\s+", -1));
  }
}
