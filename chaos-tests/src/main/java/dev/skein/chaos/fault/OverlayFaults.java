package dev.skein.chaos.fault;

import com.google.gson.JsonObject;
import dev.skein.chaos.lab.ChaosCluster;
import dev.skein.chaos.lab.ClusterCondition;
import dev.skein.cli.client.ProbeNetwork;
import dev.skein.host.file.FileTree;
import dev.skein.host.net.Namespace;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/// Damage to a node's overlay networks, which its daemon must repair. Each fault runs a network of
/// its own beside the user's, and ends only when that carries packets again and has left nothing.
final class OverlayFaults {

  private static final Duration PATIENCE = Duration.ofMinutes(2);

  /// For documentation only (RFC 5737), so no node has it.
  private static final String NOWHERE = "203.0.113.1";

  private final FaultTarget target;
  private final ProbeNetwork trial;
  private final Path directory;
  private final Namespace bridges;
  private final List<Path> before;
  private final int allBefore;
  private final DeadMansSwitch deadman;

  static List<Fault> all() {
    return List.of(
        fault(
            "overlay.bridge",
            "The bridges of the node's overlay networks are removed",
            "Tasks on the node lose connectivity to each other and to other nodes. The"
                + " daemon must restore the bridges within seconds, without restarting any"
                + " task.",
            target -> new OverlayFaults(target).removeBridges()),
        fault(
            "overlay.fdb",
            "The node's overlay networks forward to a wrong address",
            "Points every forwarding database entry at a nonexistent node. The daemon"
                + " must correct the entries within seconds.",
            target -> new OverlayFaults(target).misdirect()),
        fault(
                "overlay.kill",
                "The daemon is killed while attaching a task to a network",
                "Sends SIGKILL to the daemon as soon as the network namespace of a new task"
                    + " appears. After restarting, the daemon must connect the task and leave no"
                    + " partial setup behind.",
                target -> new OverlayFaults(target).killMidway())
            .leaving());
  }

  private static Fault fault(String name, String summary, String explanation, Fault.Action action) {
    return new Fault(
        name,
        summary,
        explanation,
        List.of(FaultRequirement.LAB, FaultRequirement.FILTER),
        false,
        List.of(),
        action);
  }

  private OverlayFaults(FaultTarget target) throws IOException {
    var lab = target.lab();
    if (lab.nodes().size() < 2) {
      throw new NoTargetException("overlay traffic needs two nodes");
    }
    this.target = target;
    trial = new ProbeNetwork("chaos-overlay-%08x".formatted(target.random().nextInt()));
    var node = target.node();
    directory = node.namespaces().orElseThrow(() -> new NoTargetException(node + " has no swarm"));
    bridges = new Namespace(directory.resolve("switch"));
    before = namespaces(directory);
    allBefore = countAll();
    var notAsked = lab.managers().size() > 1 ? target.member() : lab.workers().getFirst();
    deadman =
        target.arm(
            List.of(
                target.startCommand(),
                lab.command(notAsked, "service", "rm", trial.name()),
                lab.command(notAsked, "network", "rm", trial.name())));
    lab.ask(client -> {
      // Another manager may have made a part of it, without an answer.
      trial.remove(client);
      trial.create(client, new JsonObject());
      return trial;
    });
  }

  private Injection removeBridges() throws IOException {
    awaitTraffic();
    bridges.ip(
        bridges.links().stream()
            .filter(name -> name.startsWith("br-"))
            .map("link delete "::concat)
            .toList());
    return this::end;
  }

  private Injection misdirect() throws IOException {
    awaitTraffic();
    bridges.bridge(
        bridges
            .run("bridge", "fdb", "show")
            .lines()
            .filter(entry -> entry.contains(" dst "))
            .map(entry -> "fdb replace " + entry.replaceFirst(" dst .*", " self dst " + NOWHERE))
            .toList());
    return this::end;
  }

  private Injection killMidway() throws IOException {
    target
        .lab()
        .await(
            "a task gets its namespace",
            PATIENCE,
            () -> !before.containsAll(namespaces(directory)));
    target.host().kill();
    target.host().start();
    return this::end;
  }

  private void end() throws IOException {
    awaitTraffic();
    target.lab().ask(trial::remove);
    deadman.disarm();
    target
        .lab()
        .await("its namespaces are removed on all nodes", PATIENCE, () -> countAll() <= allBefore);
  }

  private int countAll() throws IOException {
    var count = 0;
    for (var node : target.lab().nodes()) {
      var own = node.namespaces();
      count += own.isEmpty() ? 0 : namespaces(own.get()).size();
    }
    return count;
  }

  private void awaitTraffic() throws IOException {
    target
        .lab()
        .await(
            new ClusterCondition("the overlay network carries packets", _ -> silence()), PATIENCE);
  }

  private Optional<String> silence() throws IOException {
    try (var client = target.node().client(ChaosCluster.ANSWER_SECONDS)) {
      var findings = ProbeNetwork.findings(client);
      var own = trial.own(findings);
      return !own.isEmpty() && own.stream().allMatch(each -> each.getPassed())
          ? Optional.empty()
          : Optional.of(findings.toString());
    }
  }

  private static List<Path> namespaces(Path directory) throws IOException {
    return FileTree.list(directory).stream()
        .filter(file -> file.toString().endsWith(".net"))
        .toList();
  }
}
