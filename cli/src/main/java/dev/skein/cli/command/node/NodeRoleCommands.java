package dev.skein.cli.command.node;

import com.google.gson.JsonObject;
import dev.skein.cli.client.ApiException;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.command.task.NodeLookup;
import dev.skein.cli.format.Json;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.Command.Naming;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.Confirmation;
import dev.skein.cli.framework.FailureException;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.ForEachArgument;
import dev.skein.cli.progress.Poller;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.TimeUnit;

/// `skein node promote` and `skein node demote`: both wait until the node has its new role.
final class NodeRoleCommands {
  private static final Flag DETACH = Flag.bool("detach", 'd', "Do not wait for completion");
  private static final long LOOK_NANOS = TimeUnit.MILLISECONDS.toNanos(200);

  /// Maximum checks of a node's role: about 40 s.
  private static final int LOOKS_MAX = 200;

  /// After this many checks, a problem from before the change counts as current.
  private static final int LOOKS_UNTIL_TOLD_AGAIN = 15;

  private NodeRoleCommands() {}

  static Leaf promote() {
    return change("Promote nodes to managers.", "promote", "manager");
  }

  static Leaf demote() {
    return change("Demote managers to workers.", "demote", "worker");
  }

  private static Leaf change(String description, String word, String role) {
    return Leaf.of("[OPTIONS] NODE [NODE...]", description)
        .flags(DETACH, Confirmation.FORCE)
        .naming(Naming.NODES)
        .examples("skein node " + word + " node-2 node-3")
        .simpleChange()
        .calls((context, arguments, client) ->
            ForEachArgument.run(
                context,
                role.equals("worker")
                    ? ownLast(client, arguments.positional())
                    : arguments.positional(),
                name -> change(context, client, name, role, arguments)));
  }

  /// Puts the daemon's own node last: as a worker it can't demote the others.
  private static List<String> ownLast(EngineClient client, List<String> names) throws IOException {
    if (names.size() == 1) {
      return names;
    }
    String own = Json.text(client.object("/info"), "Swarm.NodeID");
    List<String> others = new ArrayList<>();
    List<String> last = new ArrayList<>();
    for (String name : names) {
      boolean isOwn;
      try {
        isOwn = Json.text(NodeLookup.get(client, name), "ID").equals(own);
      } catch (ApiException unknown) {
        isOwn = false; // Reported when its turn comes.
      }
      (isOwn ? last : others).add(name);
    }
    others.addAll(last);
    return others;
  }

  private static void change(
      CommandContext context, EngineClient client, String name, String role, Arguments arguments)
      throws IOException {
    if (context.interrupts().await(0)) {
      // `^C` during the wait for an earlier node.
      throw new FailureException("node " + name + " was left as it is");
    }
    boolean manager = role.equals("manager");
    JsonObject node = client.change(() -> setRole(context, arguments, client, name, role));
    if (Json.text(node, "Spec.Role").equals(role)
        && manager == (Json.at(node, "ManagerStatus") != null)) {
      context.println("Node " + name + " is already a " + role + ".");
      return;
    }
    if (!arguments.is("detach") && !await(context, client, node, name, manager)) {
      context.println("Operation continuing in background.");
      return;
    }
    context.println(
        manager
            ? "Node " + name + " promoted to a manager in the swarm."
            : "Manager " + name + " demoted in the swarm.");
  }

  /// Returns the node as it was before the change.
  private static JsonObject setRole(
      CommandContext context, Arguments arguments, EngineClient client, String name, String role)
      throws IOException {
    JsonObject node = NodeLookup.get(client, name);
    if (!Json.text(node, "Spec.Role").equals(role)) {
      JsonObject spec = Json.object(node, "Spec").deepCopy();
      spec.addProperty("Role", role);
      NodeCommands.post(context, arguments, client, node, spec);
    }
    return node;
  }

  /// Waits until the node has its role; false after `^C`.
  ///
  /// @param before the node before the change; its problem may be shown for a moment longer
  private static boolean await(
      CommandContext context, EngineClient client, JsonObject before, String name, boolean manager)
      throws IOException {
    String id = Json.text(before, "ID");
    String earlier = Json.text(before, "ManagerProblem");
    var poller = Poller.armed(context, LOOK_NANOS, () -> look(client, id));
    while (poller.round() + 1 < LOOKS_MAX) {
      if (!poller.next()) {
        return false;
      }
      JsonObject node = poller.answer().orElse(null);
      if (node == null || (node.has("ID") && manager == (Json.at(node, "ManagerStatus") != null))) {
        return true;
      }
      String problem = Json.text(node, "ManagerProblem");
      boolean isNew = !problem.equals(earlier) || poller.round() >= LOOKS_UNTIL_TOLD_AGAIN;
      if (manager && !problem.isEmpty() && isNew) {
        throw new FailureException(
            "node %s did not become a manager: %s\nIt goes on trying; to give up: skein node demote %s"
                .formatted(name, problem, name));
      }
    }
    throw new FailureException(
        "node %s is not a %s yet; it goes on trying. See: skein node inspect --pretty %s"
            .formatted(name, manager ? "manager" : "worker", name));
  }

  /// Returns the node, an object without fields during an election, or nothing if this daemon's own
  /// node is the demoted one.
  private static Optional<JsonObject> look(EngineClient client, String id) throws IOException {
    // 403: this daemon's node counts as a worker already.
    var node = ApiException.unless(Set.of(503, 403), () -> NodeLookup.get(client, id));
    boolean isElecting =
        node.isEmpty() && Json.flag(client.object("/info"), "Swarm.ControlAvailable");
    return isElecting ? Optional.of(new JsonObject()) : node;
  }
}
