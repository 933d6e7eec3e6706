package dev.skein.cli.command.doctor;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.ProbeNetwork;
import dev.skein.cli.client.RequestTarget;
import dev.skein.cli.format.Json;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.ListingFlags;
import dev.skein.cli.progress.Poller;
import dev.skein.model.network.Networks;
import dev.skein.proto.v1.Diagnosis.Finding;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/// `skein network doctor`
public final class NetworkDoctorCommand {
  private static final long PATIENCE_NANOS = 30_000_000_000L;
  private static final long PAUSE_NANOS = 200_000_000;
  private static final String RUNNING = "running";

  private final CommandContext context;
  private final EngineClient client;
  private final long deadline;
  private final FindingsPrinter found;

  NetworkDoctorCommand(CommandContext context, EngineClient client, FindingsPrinter found) {
    this.found = found;
    this.context = context;
    this.client = client;
    deadline = context.nanoTime() + PATIENCE_NANOS;
  }

  public static Leaf leaf() {
    return Leaf.of(
            "[OPTIONS]",
            "Test overlay network connectivity from this node to the others. A manager"
                + " creates a temporary network on all nodes; a worker tests the networks of"
                + " its tasks.")
        .flags(
            Flag.list("opt", "list", "Option for the temporary network, as in \"network create\""),
            ListingFlags.FORMAT)
        .examples("skein network doctor", "skein network doctor --opt encrypted")
        .calls((context, arguments, client) ->
            new NetworkDoctorCommand(context, client, new FindingsPrinter()).run(arguments));
  }

  private int run(Arguments arguments) throws IOException {
    JsonObject options = new JsonObject();
    for (String option : arguments.texts("opt")) {
      String[] parts = option.split("=", 2);
      options.addProperty(parts[0], parts.length == 2 ? parts[1] : "");
    }
    JsonObject swarm = Json.object(client.object("/info"), "Swarm");
    if (Json.flag(swarm, "ControlAvailable")) {
      tryNetwork(options, Json.text(swarm, "NodeID"));
    } else {
      List<Finding> findings = ProbeNetwork.findings(client);
      found.add(findings);
      if (findings.size() == 1 || !options.isEmpty()) {
        fail("a temporary network", "only a manager can test with one: run this there");
      }
    }
    context
        .out()
        .print(found.render("{{.Check}}\t{{.Result}}\t{{.Detail}}", arguments.text("format")));
    return found.count(FindingsPrinter.FAILED) > 0 ? ExitCode.FAILURE : ExitCode.SUCCESS;
  }

  /// Adds the findings of `skein doctor`, made while a temporary network spans all nodes.
  void tryAllPairs() throws IOException {
    // Fails without a leader, before anything is left to remove.
    client.object("/swarm");
    tryNetwork(new JsonObject(), null);
  }

  /// @param self the node to test from; null for every node
  private void tryNetwork(JsonObject options, @Nullable String self) throws IOException {
    ProbeNetwork trial = new ProbeNetwork("doctor-" + Long.toString(deadline & 0xffffffffL, 36));
    context.interrupts().arm();
    try {
      trial.create(client, options);
      examine(trial, self);
    } finally {
      trial.remove(client);
    }
  }

  private void examine(ProbeNetwork trial, @Nullable String self) throws IOException {
    List<JsonElement> nodes = client.list("/nodes").asList();
    long able = nodes.stream().filter(node -> obstacle(node).isEmpty()).count();
    Map<String, String> states = await(() -> states(trial), now -> running(now) >= able);
    long senders = self == null ? running(states) : RUNNING.equals(states.get(self)) ? 1 : 0;
    long ways = senders * (running(states) - 1);
    List<Finding> findings =
        await(
            () -> self == null ? DoctorCommand.ask(client) : ProbeNetwork.findings(client),
            now -> trial.own(now).size() >= ways);
    found.add(findings);
    if (trial.own(findings).size() < ways) {
      fail("other nodes", "not all were tested: a node did not hear of their tasks in time");
    }
    for (JsonElement node : nodes) {
      String state = states.getOrDefault(Json.text(node, "ID"), "missing");
      if (!state.equals(RUNNING)) {
        fail(
            "node " + Json.text(node, "Description.Hostname"),
            "not tested: " + obstacle(node).orElse("its task is " + state));
      }
    }
  }

  /// Returns the last answer, also after the deadline or `^C`.
  private <T> T await(EngineClient.Change<T> request, Predicate<T> isFinal) throws IOException {
    var poller = new Poller<>(context, PAUSE_NANOS, request).within(deadline - context.nanoTime());
    var _ = poller.until(isFinal);
    return poller.answer();
  }

  /// By node id: that a task runs there, or else the most telling state with its error.
  private Map<String, String> states(ProbeNetwork trial) throws IOException {
    Map<String, String> states = new HashMap<>();
    client.each(
        RequestTarget.of("/tasks").filter("service", trial.name()),
        task -> {
          String error = Json.text(task, "Status.Err");
          String state = Json.text(task, "Status.State") + (error.isEmpty() ? "" : ": " + error);
          boolean tells = state.equals(RUNNING) || !error.isEmpty();
          states.merge(
              Json.text(task, "NodeID"),
              state,
              (before, now) -> tells && !before.equals(RUNNING) ? now : before);
        });
    return states;
  }

  private static long running(Map<String, String> states) {
    return states.values().stream().filter(RUNNING::equals).count();
  }

  /// Why a node takes no task of the trial.
  private static Optional<String> obstacle(JsonElement node) {
    String state = Json.text(node, "Status.State") + ", " + Json.text(node, "Spec.Availability");
    if (!state.equals("ready, active")) {
      return Optional.of("its state is " + state);
    }
    for (JsonElement capability : Json.array(node, "Description.Capabilities")) {
      if (Json.text(capability, "Name").equals(Networks.OVERLAY_CAPABILITY)) {
        return Json.flag(capability, "Available")
            ? Optional.empty()
            : Optional.of(Json.text(capability, "Reason"));
      }
    }
    return Optional.of("it has not reported whether it supports overlay networks");
  }

  private void fail(String check, String detail) {
    found.add("(cluster)", check, FindingsPrinter.FAILED, detail);
  }
}
