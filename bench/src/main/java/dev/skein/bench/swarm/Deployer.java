package dev.skein.bench.swarm;

import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.RequestTarget;
import dev.skein.cli.format.Json;
import dev.skein.common.time.RealTime;
import dev.skein.host.process.IoRunnable;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;

/// Deploys projects to one swarm with that system's own command line. A project's folder names its
/// stack.
///
/// @param program `docker`, or the `skein` script
@RealTime
record Deployer(String program, SwarmUnderTest swarm, Workstation workstation) {
  /// Milliseconds from the first command's start until the tasks run, and until the last returns.
  record Times(double running, double returned) {}

  boolean isDocker() {
    return program.equals(Workstation.DOCKER);
  }

  /// Brings a builder's image to the registry, or to Skein's cluster.
  void push(Path project, String builder, String image) throws IOException {
    workstation.run(project, variables(builder), List.of(program, "image", "push", image));
  }

  /// Skein's command waits unless a flag says otherwise, and Docker's does not.
  void deploy(Path project, String... flags) throws IOException {
    var words = new ArrayList<>(List.of("deploy", "--compose-file=compose.yaml"));
    words.addAll(List.of(flags));
    stack(project, words);
  }

  /// Removes the stack, and waits until its tasks have ended.
  void remove(Path project) throws IOException {
    stack(project, List.of("rm"));
    try (var client = swarm.nodes().getFirst().client()) {
      Replicas.await(client, System.nanoTime(), () -> running(client, project).isEmpty());
    }
  }

  private void stack(Path project, List<String> words) throws IOException {
    var command = new ArrayList<>(List.of(program));
    if (isDocker()) {
      command.add("--host=" + swarm.nodes().getFirst().host());
    }
    command.add("stack");
    command.addAll(words);
    command.add(String.valueOf(project.getFileName()));
    workstation.run(project, variables(Workstation.DOCKER), command);
  }

  private Map<String, String> variables(String builder) throws IOException {
    return Map.of("SKEIN_HOST", swarm.nodes().getFirst().host(), "SKEIN_BUILDER", builder);
  }

  /// Runs commands, and meanwhile asks the API until so many new tasks run. In both systems a task
  /// with a health check runs only once it is healthy.
  Times time(Path project, int tasks, IoRunnable commands) throws IOException {
    var before = running(project);
    var begin = System.nanoTime();
    var returned = new CompletableFuture<Double>();
    Thread.startVirtualThread(() -> {
      try {
        commands.run();
        returned.complete((System.nanoTime() - begin) / 1e6);
      } catch (IOException | RuntimeException e) {
        returned.completeExceptionally(e);
      }
    });
    try (var client = swarm.nodes().getFirst().client()) {
      var running =
          Replicas.await(
              client,
              begin,
              () ->
                  returned.isCompletedExceptionally()
                      || running(client, project).stream()
                              .filter(id -> !before.contains(id))
                              .count()
                          == tasks);
      return new Times(running, returned.join());
    } catch (CompletionException e) {
      throw new IOException(e.getCause());
    }
  }

  /// The ids of a stack's running tasks.
  List<String> running(Path project) throws IOException {
    try (var client = swarm.nodes().getFirst().client()) {
      return running(client, project);
    }
  }

  private static List<String> running(EngineClient client, Path project) throws IOException {
    var label = "com.docker.stack.namespace=" + project.getFileName();
    return client.list(RequestTarget.of("/tasks").filter("label", label)).asList().stream()
        .filter(task -> Json.text(task, "Status.State").equals("running"))
        .map(task -> Json.text(task, "ID"))
        .sorted()
        .toList();
  }
}
