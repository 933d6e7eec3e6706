package dev.skein.chaos.story;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import dev.skein.chaos.fault.FaultCatalogue;
import dev.skein.chaos.fault.FaultTarget;
import dev.skein.chaos.fault.Injection;
import dev.skein.chaos.lab.LabNode;
import dev.skein.chaos.lab.TestLab;
import dev.skein.cli.client.ApiException;
import dev.skein.testcluster.Await;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.channels.SocketChannel;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.BeforeAll;

/// A story about faults in a lab of real daemons, three managers and a worker, with its helper
/// methods. Needs root, strace and libfaketime.
public abstract class LabStory {

  public static final Duration SOON = Duration.ofMinutes(2);
  static final Duration DEADMAN = Duration.ofMinutes(10);
  public static final int RPC_PORT = 2377;

  /// The least time to connect to a far node: twice the delay, less the jitter.
  static final Duration FAR = Duration.ofMillis(180);

  /// Number of entries after which a manager takes the next snapshot.
  public static final int SNAPSHOT_INTERVAL = 100;

  /// [SharedLabStoryTest] sets both.
  public static Path directory;

  public static TestLab lab;

  @BeforeAll
  static void removeTheServicesOfEarlierStories() throws IOException {
    for (var service : lab.list("/services")) {
      remove(service.getAsJsonObject().get("ID").getAsString());
    }
  }

  public static Injection inject(String name, LabNode node, Map<String, String> options)
      throws IOException {
    var fault = FaultCatalogue.find(name).orElseThrow();
    assertThat(fault.unsupported(lab)).isEmpty();
    return fault.inject(
        new FaultTarget(lab, node, FaultCatalogue.options(fault, options), DEADMAN, new Random(1)));
  }

  /// The time to connect to a node from the network that reaches all nodes; the shortest of several
  /// attempts.
  static Duration connecting(LabNode node) throws IOException {
    var shortest = SOON;
    for (var i = 0; i < 5; i++) {
      try (var socket = lab.outside().call(SocketChannel::open).socket()) {
        var begin = System.nanoTime();
        socket.connect(new InetSocketAddress(node.address(), RPC_PORT), (int) SOON.toMillis());
        var taken = Duration.ofNanos(System.nanoTime() - begin);
        shortest = taken.compareTo(shortest) < 0 ? taken : shortest;
      }
    }
    return shortest;
  }

  static void awaitNear(LabNode node) throws Exception {
    Await.soon(node + " is near", () -> assertThat(connecting(node)).isLessThan(FAR));
  }

  static void create(String name, String command, String restartPolicy) throws IOException {
    create(name, 2, command, restartPolicy);
  }

  static void create(String name, int replicas, String command, String restartPolicy)
      throws IOException {
    var spec =
        JsonParser.parseString(
            """
            {"Name": "%s",
             "TaskTemplate": {
               "Runtime": "process",
               "ContainerSpec": {"Command": ["sh", "-c", "%s"], "StopGracePeriod": 1000000000},
               "RestartPolicy": %s},
             "Mode": {"Replicated": {"Replicas": %d}}}
            """
                .formatted(name, command, restartPolicy, replicas));
    lab.ask(client -> {
      try {
        return client.post("/services/create", spec);
      } catch (ApiException e) {
        // Another manager may have made it, without an answer.
        if (e.status() != 409) {
          throw e;
        }
        return spec;
      }
    });
  }

  public static void remove(String service) throws IOException {
    lab.remove(service);
  }

  static void awaitSameState(LabNode manager) throws Exception {
    Await.soon(
        manager + " has all that the leader has",
        () -> assertThat(state(manager)).isEqualTo(state(lab.leader(SOON))));
  }

  /// The index and digest of a manager's own copy of the state.
  static JsonObject state(LabNode manager) throws IOException {
    try (var client = manager.client(10)) {
      return client.object("/skein/v1/state");
    }
  }

  /// Creates and removes services, each as a separate change.
  static void makeEntries(int count) throws IOException {
    for (var i = 0; i < count / 2; i++) {
      create("entry-" + i, 0, "true", "{}");
      remove("entry-" + i);
    }
  }
}
