package dev.skein.cli.command.stack;

import dev.skein.common.text.UserText;
import dev.skein.host.process.Programs;
import dev.skein.host.process.Subprocess;
import dev.skein.proto.v1.GitCommit;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;

/// Asks the program `git` for the commit that is checked out in a project's directory. It changes
/// nothing in the repository, and reports no errors: a deployment works without Git.
///
/// @param limit for each of the two calls
record GitCheckout(Path directory, Map<String, String> environment, Duration limit) {
  private static final Pattern HEAD = Pattern.compile("([0-9a-f]{40,64})\n(.*)", Pattern.DOTALL);
  private static final int OUTPUT_BYTES_MAX = 4096;
  private static final int SUBJECT_CHARACTERS_MAX = 500;

  /// Returns the commit, which has no id if Git is missing or names none. It is dirty if a file in
  /// the directory or among the inputs is changed or untracked, or if Git can't tell in time.
  ///
  /// @param inputs further files and directories that the deployment reads
  GitCommit readCommit(Collection<Path> inputs) throws InterruptedException {
    var commit = GitCommit.newBuilder();
    var git = Programs.find("git", environment.getOrDefault("PATH", "")).orElse(null);
    if (git == null) {
      return commit.build();
    }
    try {
      var log = run(git, List.of("log", "-1", "--encoding=UTF-8", "--format=%H%n%s", "HEAD", "--"));
      var head = HEAD.matcher(log.output());
      if (log.succeeded() && head.matches()) {
        commit.setId(head.group(1)).setDirty(true);
        commit.setSubject(UserText.shortened(head.group(2).strip(), SUBJECT_CHARACTERS_MAX));
        var arguments =
            new ArrayList<>(List.of("status", "--porcelain", "--untracked-files=normal", "--"));
        arguments.addAll(pathspecs(inputs));
        var status = run(git, arguments);
        commit.setDirty(!status.succeeded() || !status.output().isEmpty());
      }
    } catch (IOException _) {
      // Git can't be started, so the commit is unknown or counts as dirty.
    }
    return commit.build();
  }

  /// The rest of a large repository doesn't count. Git refuses paths outside the repository.
  private Collection<String> pathspecs(Collection<Path> inputs) throws IOException {
    var project = directory.toRealPath();
    var root = project;
    while (root != null && !Files.exists(root.resolve(".git"))) {
      root = root.getParent();
    }
    var paths = new LinkedHashSet<>(List.of("."));
    for (var input : inputs) {
      var real = Files.exists(input) ? input.toRealPath() : project;
      if (root != null && real.startsWith(root) && !real.startsWith(project)) {
        paths.add(project.relativize(submoduleOrSelf(root, real)).toString());
      }
    }
    return paths;
  }

  /// `git status` reports nothing for a path inside a submodule, only for the submodule itself.
  private static Path submoduleOrSelf(Path root, Path input) {
    var outermost = input;
    for (var path = input; path != null && !path.equals(root); path = path.getParent()) {
      if (Files.exists(path.resolve(".git"))) {
        outermost = path;
      }
    }
    return outermost;
  }

  private Subprocess.Result run(Path git, List<String> arguments)
      throws IOException, InterruptedException {
    var process =
        Subprocess.of(git.toString(), "--no-optional-locks", "--literal-pathspecs")
            .arguments(List.of("-c", "core.fsmonitor=", "-c", "log.showSignature=false"))
            .arguments(arguments)
            .directory(directory)
            .outputLimit(OUTPUT_BYTES_MAX);
    // Variables that stay as they are keep their bytes in any locale.
    process.environment().keySet().retainAll(environment.keySet());
    environment.forEach((name, value) -> {
      if (!value.equals(System.getenv(name))) {
        process.env(name, value);
      }
    });
    // A partial clone would ask its remote for missing objects.
    return process.env("GIT_NO_LAZY_FETCH", "1").run(limit);
  }
}
