package dev.skein.tools.verify;

import static java.nio.file.StandardCopyOption.ATOMIC_MOVE;

import java.io.File;
import java.io.IOException;
import java.lang.ProcessBuilder.Redirect;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.concurrent.TimeUnit;

/// Runs the command of a part in its own session, and removes what the command leaves. The parts of
/// a plain `./verify` see only the programs of a minimal Linux.
///
/// The part's directory has its `log`, and the file `unswept` until `tools/sweep` has succeeded.
final class PartRunner {
  /// The time in which the shutdown hooks of tests remove their clusters.
  private static final Duration GRACE = Duration.ofSeconds(30);

  /// Linux shares processors between sessions first, hence the autogroup. Without root, it takes
  /// only ten such changes a second.
  private static final String AT_IDLE_PRIORITY =
      "for _ in 1 2 3; do { echo 19 >/proc/self/autogroup; } 2>/dev/null && break; sleep 0.2; done;"
          + " exec chrt --idle 0 sh -c \"$0\"";

  /// @param problem empty if the part has passed
  record Outcome(Part part, String command, Path directory, Duration took, String problem) {
    boolean passed() {
      return problem.isEmpty();
    }
  }

  private final Path top;
  private final Path directories;

  PartRunner(Path top, Path directories) throws IOException {
    this.top = top;
    this.directories = Files.createDirectories(directories);
  }

  /// Removes what the parts of an interrupted run have left.
  void sweepAll() throws IOException {
    try (var parts = Files.newDirectoryStream(directories)) {
      for (var directory : parts) {
        if (Files.exists(directory.resolve("unswept"))) {
          IO.println("verify: removing what " + directory.getFileName() + " has left");
          if (!sweep(directory)) {
            throw new IOException("something could not be removed; see " + directory + "/log");
          }
        }
      }
    }
  }

  /// Blocks until the part has ended. An interrupt ends the part, which then has no outcome.
  Outcome run(Part part, String command, Duration limit) throws IOException, InterruptedException {
    var directory = emptyDirectory(part);
    Files.createFile(directory.resolve("unswept"));
    var script = part.parallel() == Part.IDLE ? AT_IDLE_PRIORITY : "eval \"$0\"";
    var wrapper = part.runs().contains("fast") ? "tools/minimal-linux" : "env";
    var builder = logged(directory, "setsid", wrapper, "sh", "-c", script, command);
    builder.environment().put("SKEIN_PART", directory.toString());
    var started = Instant.now();
    var process = builder.start();
    var problem = "";
    try {
      if (!process.waitFor(limit)) {
        problem = "it has not ended within " + limit.toMinutes() + " minutes";
      } else if (process.exitValue() != 0) {
        problem = "exit code " + process.exitValue();
      } else if (Files.exists(directory.resolve("unfinished"))) {
        problem = "its JVM has ended before its tests";
      }
    } finally {
      // A further interrupt must not cut the removal short.
      if (process.isAlive()) {
        process.children().forEach(ProcessHandle::destroy);
        process.onExit().completeOnTimeout(process, GRACE.toSeconds(), TimeUnit.SECONDS).join();
      }
      if (!sweep(directory) && problem.isEmpty()) {
        problem = "it has left something that can't be removed";
      }
    }
    if (!problem.isEmpty()) {
      Files.writeString(directory.resolve("problem"), problem + "\n");
    }
    return new Outcome(part, command, directory, Duration.between(started, Instant.now()), problem);
  }

  /// The logs of the last failure stay, because they explain a flaky part.
  private Path emptyDirectory(Part part) throws IOException {
    var directory = directories.resolve(part.name());
    if (Files.exists(directory.resolve("problem"))) {
      var kept = directories.resolve(part.name() + ".failed");
      delete(kept);
      Files.move(directory, kept, ATOMIC_MOVE);
    }
    delete(directory);
    return Files.createDirectory(directory);
  }

  private static void delete(Path directory) throws IOException {
    if (Files.exists(directory)) {
      try (var files = Files.walk(directory)) {
        for (var file : files.sorted(Comparator.reverseOrder()).toList()) {
          Files.delete(file);
        }
      }
    }
  }

  /// `tools/sweep` limits its own time.
  private boolean sweep(Path directory) throws IOException {
    var sweep = logged(directory, "setsid", "tools/sweep", directory.toString()).start();
    return sweep.onExit().join().exitValue() == 0
        && Files.deleteIfExists(directory.resolve("unswept"));
  }

  private ProcessBuilder logged(Path directory, String... command) {
    return new ProcessBuilder(command)
        .directory(top.toFile())
        .redirectInput(new File("/dev/null"))
        .redirectErrorStream(true)
        .redirectOutput(Redirect.appendTo(directory.resolve("log").toFile()));
  }
}
