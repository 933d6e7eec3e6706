package dev.skein.system.client;

import dev.skein.cli.dev.NodeIsolation;
import dev.skein.host.process.Programs;
import dev.skein.testcluster.Await;
import dev.skein.testcluster.Launcher;
import dev.skein.testing.Part;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.UUID;

/// Debian's dockerd in namespaces of its own, as a Swarm of one node that runs no task. Needs root.
public final class DockerSwarm implements AutoCloseable {

  /// Where `tools/install-packages` unpacks it.
  private static final String PACKAGE = "/var/cache/skein-tests/docker.io";

  private final String namespace = "skein-swarm-" + UUID.randomUUID();
  private final Path directory;
  private final Process daemon;

  /// @param directory a short path, for its files
  public DockerSwarm(Path directory) throws IOException {
    this.directory = Files.createDirectories(directory);
    Part.recordNamespace(namespace);
    Programs.output("ip", "netns", "add", namespace);
    Programs.output("ip", "-n", namespace, "link", "set", "lo", "up");
    var command = new ArrayList<>(NodeIsolation.inside(namespace));
    command.add(Launcher.script().resolveSibling("bench/dockerd").toString());
    command.addAll(List.of("daemon", "--socket", socket(), "--data-root", directory.toString()));
    command.addAll(List.of("--hostname", "swarm"));
    var builder =
        new ProcessBuilder(command).redirectErrorStream(true).redirectOutput(log().toFile());
    builder.environment().putIfAbsent("DOCKER_PACKAGE", PACKAGE);
    daemon = builder.start();
  }

  private Path log() {
    return directory.resolve("log");
  }

  public String socket() {
    return directory.resolve("docker.sock").toString();
  }

  /// Founds the Swarm, and returns its client.
  public Docker init(Map<String, String> variables) throws Exception {
    var docker = new Docker("unix://" + socket(), directory, variables);
    Await.soon(
        "dockerd answers",
        () -> {
          if (!daemon.isAlive()) {
            throw new IllegalStateException("dockerd has ended: " + Files.readString(log()));
          }
          docker.ok("version");
        });
    docker.ok("swarm", "init", "--advertise-addr", "127.0.0.1", "--availability", "drain");
    return docker;
  }

  @Override
  public void close() throws IOException {
    // The first process of its namespace takes all others with it.
    daemon.children().forEach(ProcessHandle::destroyForcibly);
    daemon.onExit().join();
    Programs.output("ip", "netns", "delete", namespace);
  }
}
