package dev.skein.cli.command;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import dev.skein.cli.ExitCode;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.Query;
import dev.skein.cli.client.TrialNetwork;
import dev.skein.cli.command.Command.Leaf;
import dev.skein.cli.format.Json;
import dev.skein.cli.format.Listing;
import dev.skein.model.Networks;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/// `skein network doctor`
final class NetworkDoctor {
  private static final long PATIENCE_NANOS = 30_000_000_000L;
  private static final long PAUSE_NANOS = 200_000_000;
  private static final String RUNNING = "running";

  private final CommandContext context;
  private final EngineClient client;
  private final long deadline;
  private final Listing listing =
      new Listing("{{.Check}}\t{{.Result}}\t{{.Detail}}", "Check")
          .fields("Check", "Result", "Detail");
  private boolean failed;

  private NetworkDoctor(CommandContext context, EngineClient client) {
    this.context = context;
    this.client = client;
    deadline = context.nanoTime() + PATIENCE_NANOS;
  }

  static Leaf leaf() {
    return Leaf.of(
            "[OPTIONS]",
            "Test overlay networks from this node to the others, and tell what is missing. A"
                + " manager runs a temporary network on all nodes; a worker tests the networks of"
                + " its tasks.")
        .flags(
            Flag.list(
                "opt", "list", "An option of the temporary network, as for \"network create\""),
            Filters.FORMAT.byDefault("table"))
        .examples("skein network doctor", "skein network doctor --opt encrypted")
        .calls((context, arguments, client) -> new NetworkDoctor(context, client).run(arguments));
  }

  private int run(Arguments arguments) throws IOException {
    JsonObject options = new JsonObject();
    for (String option : arguments.texts("opt")) {
      String[] parts = option.split("=", 2);
      options.addProperty(parts[0], parts.length == 2 ? parts[1] : "");
    }
    JsonObject swarm = Json.object(client.object("/info"), "Swarm");
    if (Json.flag(swarm, "ControlAvailable")) {
      TrialNetwork trial = new TrialNetwork("doctor-" + Long.toString(deadline & 0xffffffffL, 36));
      context.interrupts().arm();
      try {
        trial.create(client, options);
        examine(trial, Json.text(swarm, "NodeID"));
      } finally {
        trial.remove(client);
      }
    } else {
      JsonArray findings = TrialNetwork.findings(client);
      add(findings);
      if (findings.size() == 1 || !options.isEmpty()) {
        add("a temporary network", false, "only a manager can test with one: run this there");
      }
    }
    context.out().print(listing.render(arguments.text("format"), false));
    return failed ? ExitCode.FAILURE : ExitCode.SUCCESS;
  }

  private void examine(TrialNetwork trial, String self) throws IOException {
    List<JsonElement> nodes = client.list("/nodes").asList();
    long able = nodes.stream().filter(node -> obstacle(node).isEmpty()).count();
    Map<String, String> states;
    do {
      states = states(trial);
    } while (running(states) < able && mayWait());
    long others = RUNNING.equals(states.get(self)) ? running(states) - 1 : 0;
    JsonArray findings;
    do {
      findings = TrialNetwork.findings(client);
    } while (trial.own(findings).size() < others && mayWait());
    add(findings);
    if (trial.own(findings).size() < others) {
      add(
          "other nodes",
          false,
          "not all were tested: this node did not hear of their tasks in time");
    }
    for (JsonElement node : nodes) {
      String state = states.getOrDefault(Json.text(node, "ID"), "missing");
      if (!state.equals(RUNNING)) {
        add(
            "node " + Json.text(node, "Description.Hostname"),
            false,
            "not tested: " + obstacle(node).orElse("its task is " + state));
      }
    }
  }

  private boolean mayWait() {
    return context.nanoTime() - deadline < 0 && !context.interrupts().await(PAUSE_NANOS);
  }

  /// By node id: that a task runs there, or else the most telling state with its error.
  private Map<String, String> states(TrialNetwork trial) throws IOException {
    Map<String, String> states = new HashMap<>();
    client.each(
        Query.of("/tasks").with("filters", "{\"service\":[\"" + trial.name() + "\"]}").toString(),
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
    return Optional.of("its daemon is too old");
  }

  private void add(JsonArray findings) {
    for (JsonElement each : findings) {
      add(Json.text(each, "Check"), Json.flag(each, "Passed"), Json.text(each, "Detail"));
    }
  }

  private void add(String check, boolean passed, String detail) {
    JsonObject row = new JsonObject();
    row.addProperty("Check", check);
    row.addProperty("Result", passed ? "ok" : "FAILED");
    row.addProperty("Detail", detail);
    listing.add(row);
    failed |= !passed;
  }
}
