package dev.skein.chaos.gate;

import com.google.gson.JsonParser;
import dev.skein.chaos.lab.ClusterCondition;
import dev.skein.chaos.lab.Lab;
import dev.skein.cli.dev.ProcessServiceSpec;
import java.io.IOException;
import java.time.Duration;
import java.util.List;

/// The services in a gate's cluster.
final class Services {

  private static final String STEADY = "steady";
  private static final int REPLICAS = 6;

  /// The service that probes call, and its port.
  static final String PUBLISHED = "called";

  static final int PORT = 8095;
  private static final int NODE_PORT = 8096;

  /// A service for the fault that takes all connections of a port.
  static final String CROWDED = "crowded";

  static final int CROWDED_PORT = 8097;

  /// The services whose tasks are watched all the time.
  static final List<String> WATCHED = List.of(STEADY, PUBLISHED, FrontDoor.SERVICE);

  private Services() {}

  /// Creates the services, and waits until all run.
  static void create(Lab lab, Duration within) throws IOException {
    var grace = Duration.ofSeconds(1);
    lab.create(
        ProcessServiceSpec.sleeping(STEADY, REPLICAS)
            .stopGrace(grace)
            .restartDelay(Duration.ZERO)
            .spec());
    createPublished(lab);
    // These replicas accept more clients than the daemon lets through.
    lab.create(
        ProcessServiceSpec.of(CROWDED, lab.workers().size(), List.of("skein", "whoami"))
            .on("node.role==worker")
            .stopGrace(grace)
            .restartDelay(Duration.ZERO)
            .publish(CROWDED_PORT)
            .spec());
    for (var service : List.of(STEADY, PUBLISHED, CROWDED)) {
      lab.await(ClusterCondition.converged(service), within);
    }
  }

  /// Replaces the services' tasks with tasks that have no history of crashes.
  static void renew(Lab lab, Duration within) throws IOException {
    for (var service : List.of(STEADY, PUBLISHED, CROWDED)) {
      lab.skein("service update --force --quiet --update-monitor 1s", service);
      lab.await(ClusterCondition.converged(service), within);
    }
  }

  /// One replica on each worker and none on managers: faults of managers take none away, and faults
  /// of a worker leave at least one. Each replica also has a port of its own node, which the
  /// managers report. A stopped replica has time to send callers with kept connections elsewhere.
  /// Two failed health checks in a row stop a replica.
  private static void createPublished(Lab lab) throws IOException {
    var spec =
        JsonParser.parseString(
            """
            {"Name": "%s",
             "TaskTemplate": {
               "Runtime": "process",
               "ContainerSpec": {
                 "Command": ["skein", "whoami"],
                 "StopGracePeriod": 3000000000,
                 "Healthcheck": {
                   "Test": ["HTTP", "/health"],
                   "Interval": 1000000000, "Timeout": 1000000000, "Retries": 2,
                   "StartPeriod": 60000000000, "StartInterval": 1000000000}},
               "Placement": {"Constraints": ["node.role==worker"], "MaxReplicas": 1},
               "RestartPolicy": {"Delay": 0}},
             "Mode": {"Replicated": {"Replicas": %d}},
             "EndpointSpec": {"Ports": [
               {"Protocol": "tcp", "TargetPort": 80, "PublishedPort": %d},
               {"Protocol": "tcp", "TargetPort": 81, "PublishedPort": %d, "PublishMode": "host"}]}}
            """
                .formatted(PUBLISHED, lab.workers().size(), PORT, NODE_PORT));
    lab.ask(client -> client.post("/services/create", spec));
  }
}
