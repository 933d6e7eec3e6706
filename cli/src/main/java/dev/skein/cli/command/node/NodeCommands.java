package dev.skein.cli.command.node;

import com.google.gson.JsonObject;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.RequestTarget;
import dev.skein.cli.command.cluster.ClusterCommands;
import dev.skein.cli.command.cluster.NodeRemoval;
import dev.skein.cli.command.cluster.PortRelease;
import dev.skein.cli.command.service.ServiceUpdateCommand;
import dev.skein.cli.command.swarm.SwarmCommands;
import dev.skein.cli.command.task.NodeLookup;
import dev.skein.cli.command.task.StatsCommands;
import dev.skein.cli.command.task.TaskListing;
import dev.skein.cli.format.Json;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Entry;
import dev.skein.cli.framework.Command.Group;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.Command.Naming;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.Confirmation;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.FailureException;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.ForEachArgument;
import java.io.IOException;
import java.util.List;
import java.util.stream.Stream;

/// `skein node …`
public final class NodeCommands {
  private NodeCommands() {}

  public static Group group() {
    return new Group(
        "Manage swarm nodes",
        Entry.ls("List nodes", NodeListCommand::leaf),
        new Entry(
            "add",
            "Install Skein over SSH and add machines to the swarm",
            ClusterCommands::addNode),
        new Entry("inspect", "Show detailed information on nodes", NodeInspectCommand::leaf),
        new Entry("ps", "List the tasks on nodes", NodeCommands::ps),
        new Entry("top", "Show live CPU and memory usage of nodes", StatsCommands::node),
        new Entry("promote", "Promote nodes to managers", NodeRoleCommands::promote),
        new Entry("demote", "Demote managers to workers", NodeRoleCommands::demote),
        new Entry("lead", "Transfer leadership to a manager", NodeCommands::lead),
        new Entry("reboot", "Reboot machines one at a time", NodeRebootCommand::leaf),
        new Entry("update", "Update a node", NodeCommands::update),
        Entry.rm("Remove nodes from the swarm", NodeCommands::rm));
  }

  static Leaf ps() {
    return Leaf.of(
            "[OPTIONS] [NODE...]", "List the tasks on the given nodes, or on the current node.")
        .flags(TaskListing.FLAGS)
        .naming(Naming.NODES)
        .examples("skein node ps", "skein node ps --filter desired-state=running node-2")
        .readOnly()
        .calls((context, arguments, client) -> {
          List<String> nodes =
              arguments.positional().isEmpty() ? List.of("self") : arguments.positional();
          TaskListing listing = new TaskListing(context, client, arguments);
          for (String node : nodes) {
            listing.require("node", Json.text(NodeLookup.get(client, node), "ID"));
          }
          listing.print();
          return ExitCode.SUCCESS;
        });
  }

  static Leaf lead() {
    return Leaf.of(
            "NODE",
            "Transfer leadership to a manager. Run this before rebooting the leader, so"
                + " that writes do not wait for an election.")
        .naming(Naming.NODES)
        .examples("skein node lead node-2")
        .calls((context, arguments, client) -> {
          String name = arguments.argument(0);
          client.post(
              RequestTarget.of("/skein/v1/nodes", NodeLookup.id(client, name))
                  .path("/lead")
                  .toString(),
              null);
          context.println("Node " + name + " leads the swarm.");
          return ExitCode.SUCCESS;
        });
  }

  /// Changes a node, after the warnings that the leader has for the change.
  static void post(
      CommandContext context,
      Arguments arguments,
      EngineClient client,
      JsonObject node,
      JsonObject spec)
      throws IOException {
    RequestTarget query =
        RequestTarget.of("/nodes", Json.text(node, "ID")).path("/update").version(node);
    ServiceUpdateCommand.postAfterPreview(context, client, query, spec, arguments.is("force"));
  }

  static Leaf update() {
    return Leaf.of("[OPTIONS] NODE", "Update a node.")
        .flags(
            Flag.choice("availability", "Node availability", "active", "pause", "drain"),
            Flag.duration(
                    "drain-deadline",
                    "How long a drain moves tasks gradually to keep services available; 0s moves"
                        + " all tasks immediately")
                .byDefault("10m"),
            Flag.bool(
                "move-volumes",
                "Move volumes with their replicas, if this drain, role or labels take them off the"
                    + " node"),
            Flag.choice("role", "Node role", "worker", "manager"),
            Flag.pairs("label-add", "Add or update a label (KEY=VALUE)"),
            Flag.list("label-rm", "list", "Remove a label by key"),
            Flag.list(
                "release-port",
                "port",
                "Hand a port over to Skein that is reserved because another program was using it,"
                    + " such as 80/tcp"),
            Confirmation.FORCE,
            SwarmCommands.EPHEMERAL,
            SwarmCommands.EPHEMERAL_AFTER)
        .naming(Naming.NODES)
        .examples(
            "skein node update --availability drain --drain-deadline 5m node-2",
            "skein node update --availability drain --move-volumes node-2",
            "skein node update --label-add disk=ssd --label-rm old node-2",
            "skein node update --release-port 80/tcp --release-port 443/tcp node-2")
        .simpleChange()
        .calls(NodeCommands::runUpdate);
  }

  private static int runUpdate(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    String name = arguments.argument(0);
    if (arguments.has("release-port")) {
      PortRelease.run(
          context, client, NodeLookup.id(client, name), arguments.texts("release-port"));
    }
    client.change(() -> {
      JsonObject node = NodeLookup.get(client, name);
      JsonObject spec = Json.make(node, "Spec");
      edit(spec, arguments);
      post(context, arguments, client, node, spec);
      return node;
    });
    context.println(name);
    return ExitCode.SUCCESS;
  }

  private static void edit(JsonObject spec, Arguments arguments) throws FailureException {
    arguments.copy("availability", spec, "Availability");
    arguments.copy("drain-deadline", spec, "DrainDeadline");
    arguments.copy("move-volumes", spec, "MoveVolumes");
    if (arguments.is("move-volumes")
        && !Json.text(spec, "Availability").equals("drain")
        && Stream.of("role", "label-add", "label-rm").noneMatch(arguments::has)) {
      throw new FailureException(
          "--move-volumes is for a drain, or a change of role or labels: add --availability drain");
    }
    arguments.copy("role", spec, "Role");
    SwarmCommands.addEphemeral(spec, arguments);
    JsonObject labels = Json.make(spec, "Labels");
    for (String key : arguments.texts("label-rm")) {
      if (labels.remove(key) == null) {
        throw new FailureException("key " + key + " doesn't exist in node's labels");
      }
    }
    arguments.copyPairs("label-add", spec, "Labels");
  }

  static Leaf rm() {
    return Leaf.of(
            "[OPTIONS] NODE [NODE...]",
            "Remove nodes from the swarm. With --uninstall, give one machine as"
                + " [USER@]HOST. The command moves its replicas and volumes to other nodes,"
                + " demotes and removes it, and uninstalls Skein. If interrupted, run it again"
                + " to resume.")
        .flags(
            Flag.bool(
                "force",
                'f',
                "Remove a node that is not down; with --uninstall, skip confirmation"),
            Flag.bool("uninstall", "Drain the node and uninstall Skein over SSH"))
        .naming(Naming.NODES)
        .examples(
            "skein node rm node-3",
            "skein node rm --force node-3",
            "skein node rm --uninstall root@203.0.113.4")
        .simpleChange()
        .does((context, arguments) -> {
          if (arguments.is("uninstall")) {
            return NodeRemoval.run(context, arguments);
          }
          try (EngineClient client = context.client()) {
            Confirmation.askAboutLosses(context, client);
            return ForEachArgument.removing("/nodes").run(context, arguments, client);
          }
        });
  }
}
