package dev.skein.system.client;

import dev.skein.testcluster.Command;
import dev.skein.testcluster.Outcome;
import dev.skein.testcluster.TestNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/// Docker's own command line client, unmodified, pointed at a daemon's socket.
public final class Docker {

  private final Path program;
  private final Map<String, String> environment;

  public Docker(TestNode node) {
    this(node.host(), node.directory(), Map.of());
  }

  /// @param config a directory for the client's settings, so that it ignores the user's own
  /// @param variables further variables of the client's environment
  public Docker(String host, Path config, Map<String, String> variables) {
    this.program = find();
    this.environment = new HashMap<>(variables);
    environment.putAll(Map.of("DOCKER_HOST", host, "DOCKER_CONFIG", config.toString()));
  }

  private static Path find() {
    for (var directory : System.getenv("PATH").split(":", -1)) {
      var candidate = Path.of(directory, "docker");
      if (Files.isExecutable(candidate)) {
        return candidate;
      }
    }
    throw new AssertionError(
        "Docker's client is not on the PATH: apt-get install docker.io (or docker-cli)");
  }

  /// Runs a command.
  public Outcome run(String... words) throws IOException, InterruptedException {
    var line = new ArrayList<>(List.of(program.toString()));
    line.addAll(List.of(words));
    return Command.run(line, environment);
  }

  /// The output of a command that must succeed.
  public String ok(String... words) throws IOException, InterruptedException {
    return run(words).ok().text();
  }

  /// The error of a command that must fail.
  public String fails(String... words) throws IOException, InterruptedException {
    return run(words).failed().err().strip();
  }
}
