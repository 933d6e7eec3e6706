package dev.skein.chaos.gate;

import com.google.gson.JsonParser;
import dev.skein.chaos.fault.FaultTarget;
import dev.skein.chaos.lab.ChaosCluster;
import dev.skein.chaos.lab.ClusterCondition;
import dev.skein.cli.client.RequestTarget;
import dev.skein.cli.format.Json;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.regex.Pattern;

/// A service with one container on a fault's node, which shows what the fault does.
///
/// @param name also an argument of its process, by which that is found
record Witness(ChaosCluster cluster, String name) {
  private static final Duration SOON = Duration.ofMinutes(2);

  static Witness create(FaultTarget site, String image) throws IOException {
    // Not from the seed: two runs on one machine must not find each other's processes.
    var name = "witness-" + UUID.randomUUID();
    var spec =
        JsonParser.parseString(
            """
            {"Name": "%1$s",
             "TaskTemplate": {
               "ContainerSpec": {
                 "Image": "%2$s", "Command": ["tail", "-F", "%1$s"], "StopSignal": "SIGKILL"},
               "Placement": {"Constraints": ["node.hostname==%3$s"]},
               "RestartPolicy": {"Delay": 500000000}}}
            """
                .formatted(name, image, site.member().name()));
    site.cluster().ask(client -> client.post("/services/create", spec));
    return new Witness(site.cluster(), name);
  }

  private List<ProcessHandle> processes() {
    return ProcessHandle.allProcesses()
        .filter(process -> process.info().commandLine().orElse("").endsWith(name))
        .toList();
  }

  /// Waits until a task runs and the machine has exactly one process of the service.
  ProcessHandle awaitProcess() throws IOException {
    awaitTask("Status.State", "running");
    awaitProcesses(1);
    return processes().getFirst();
  }

  /// Waits until a task has failed with an error that contains the pattern.
  void awaitError(String pattern) throws IOException {
    awaitTask("Status.Err", pattern);
  }

  /// Removes the service, and waits until its process is gone.
  void remove() throws IOException {
    cluster.ask(client -> client.delete("/services/" + name));
    awaitProcesses(0);
  }

  private void awaitProcesses(int count) throws IOException {
    cluster.await(
        new ClusterCondition(
            name + " has " + count + " processes",
            _ ->
                Optional.of(processes())
                    .filter(found -> found.size() != count)
                    .map(String::valueOf)),
        SOON);
  }

  private void awaitTask(String field, String pattern) throws IOException {
    var query = RequestTarget.of("/tasks").filters(Map.of("service", List.of(name))).toString();
    var wanted = Pattern.compile(pattern).asPredicate();
    cluster.await(
        new ClusterCondition(
            "a task of %s has %s %s".formatted(name, field, pattern),
            _ -> {
              var tasks = cluster.list(query).asList();
              return tasks.stream().map(task -> Json.text(task, field)).anyMatch(wanted)
                  ? Optional.empty()
                  : Optional.of(
                      tasks.stream().map(task -> Json.object(task, "Status")).toList().toString());
            }),
        SOON);
  }
}
