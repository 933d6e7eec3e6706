package dev.skein.cli.command.cluster;

import dev.skein.cli.client.EngineClient;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.FailureException;
import dev.skein.cli.progress.Poller;
import dev.skein.proto.v1.Node;
import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.StringJoiner;

/// Waits until new nodes work, or says why they don't. Used once.
final class NodeReadiness {
  private static final Duration READY_LIMIT = Duration.ofMinutes(5);

  /// A node's own reason may pass, as when containerd is still starting.
  private static final Duration FAULT_LIMIT = Duration.ofSeconds(45);

  private static final Duration LOOK_PAUSE = Duration.ofMillis(250);

  private final CommandContext context;
  private final MachineProgress progress;
  private final Map<String, Machine> machines = new HashMap<>();

  /// For each node's host name, what its line begins with.
  private final Map<String, String> names = new LinkedHashMap<>();

  private final Map<String, String> waiting = new LinkedHashMap<>();
  private final Map<String, Long> faultySince = new HashMap<>();

  NodeReadiness(CommandContext context, MachineSurvey survey) {
    this.context = context;
    progress = survey.progress();
    survey.facts().forEach((machine, facts) -> machines.put(facts.text("hostname"), machine));
    survey.facts().values().forEach(facts -> names.put(facts.text("hostname"), facts.name()));
  }

  /// Also waits for a node that is not among the machines.
  void add(Node node) {
    names.putIfAbsent(ClusterFacts.hostname(node), ClusterFacts.hostname(node));
  }

  /// Returns the cluster in which all of them work.
  ClusterFacts await(EngineClient client) throws IOException {
    var looks =
        new Poller<>(context, LOOK_PAUSE.toNanos(), () -> ClusterFacts.read(client))
            .within(READY_LIMIT.toNanos())
            .toleratingSilence(READY_LIMIT.toNanos(), client);
    if (looks.until(this::isSettled) && waiting.isEmpty()) {
      return looks.answer();
    }
    var message = new StringJoiner("\n");
    waiting.forEach((hostname, awaited) ->
        message.add(
            "%s: it %s %s"
                .formatted(
                    names.get(hostname),
                    faultySince.containsKey(hostname) ? "can't start" : "still waits for",
                    awaited + (faultySince.containsKey(hostname) ? "" : trouble(hostname)))));
    message.add("Fix that, with the help of \"skein doctor\", and repeat this command.");
    throw new FailureException(message.toString());
  }

  /// Shows each node's state. Returns whether all of them work, or a fault has lasted.
  private boolean isSettled(ClusterFacts cluster) {
    waiting.clear();
    var now = context.nanoTime();
    for (var each : names.entrySet()) {
      var hostname = each.getKey();
      var node = cluster.named(hostname).orElse(Node.getDefaultInstance());
      var awaited = cluster.awaited(node);
      var role = ClusterFacts.isManager(node) ? "manager" : "worker";
      var ready = "ready: %s %s at %s".formatted(role, hostname, node.getStatus().getAddr());
      progress.show(each.getValue(), awaited.isEmpty() ? ready : "waiting for " + awaited);
      if (!awaited.isEmpty()) {
        waiting.put(hostname, awaited);
      }
      if (cluster.hasFault(node)) {
        faultySince.putIfAbsent(hostname, now);
      } else {
        faultySince.remove(hostname);
      }
    }
    return waiting.isEmpty()
        || faultySince.values().stream().anyMatch(since -> now - since > FAULT_LIMIT.toNanos());
  }

  /// The last complaint in the log of a node, which may have been unable to tell the managers.
  private String trouble(String hostname) {
    var machine = machines.get(hostname);
    try {
      var line = machine == null ? "" : machine.run("trouble").getOrDefault("trouble", "");
      return line.isEmpty() ? "" : "; its log says: " + line;
    } catch (IOException e) {
      return "; its log can't be read: " + e.getMessage();
    }
  }
}
