package dev.skein.cli.dev;

import dev.skein.cli.format.Table;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command;
import dev.skein.cli.framework.Command.Entry;
import dev.skein.cli.framework.Command.Group;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.CommandProvider;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.UsageException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.logging.Level;
import java.util.logging.Logger;

/// `skein dev …`
public final class DevCommands implements CommandProvider {

  /// Keeps a reference: an unreferenced logger loses its level.
  private static final Logger LOG = Logger.getLogger("dev.skein");

  private static final long MANAGERS_DEFAULT = 3;
  private static final long WORKERS_DEFAULT = 2;

  @Override
  public String name() {
    return "dev";
  }

  @Override
  public Command command() {
    return new Group(
        "Run a whole cluster on this machine: separate daemons, each with an address of its own.",
        List.of(
            new Entry("up", "Start a local cluster", DevCommands::up),
            new Entry("ps", "List the nodes of the local cluster", DevCommands::ps),
            new Entry(
                "kill",
                "Kill a node's daemon and tasks, as if its power failed",
                () -> onNode("kill", "Kill", DevCommands::kill)),
            new Entry(
                "start",
                "Start a node that was killed",
                () -> onNode("start", "Start", DevCluster::startAndAwait)),
            new Entry(
                "pause",
                "Freeze a node's daemon and tasks",
                () -> onNode("pause", "Freeze", (cluster, node) -> node.signalAll("STOP"))),
            new Entry(
                "unpause",
                "Let a frozen node go on",
                () -> onNode("unpause", "Unfreeze", (cluster, node) -> node.signalAll("CONT"))),
            new Entry("down", "Remove the local cluster", DevCommands::down)));
  }

  private static Leaf up() {
    return Leaf.of(
            "[OPTIONS]",
            "Start a local cluster and wait until all its nodes are ready. Its state is below"
                + " ~/.local/share/skein/dev, or $SKEIN_DEV_ROOT.")
        .flags(
            Flag.uint("managers", "Number of managers: 1, 3, 5 or 7")
                .byDefault(String.valueOf(MANAGERS_DEFAULT)),
            Flag.uint("workers", "Number of other nodes")
                .byDefault(String.valueOf(WORKERS_DEFAULT)),
            Flag.bool(
                "isolated",
                "Give each node a network and a disk of its own, for experiments (root)"),
            Flag.bool("demo", "Create a service, call it through every node, scale it"),
            Flag.string(
                "image", "string", "With --demo: run containers of this image (root, containerd)"))
        .examples(
            "skein dev up --demo",
            "skein dev up --demo --image traefik/whoami",
            "skein dev up --managers 1 --workers 0",
            "skein dev up --isolated")
        .does(
            (context, arguments) -> {
              var managers = count(arguments, "managers", MANAGERS_DEFAULT);
              var workers = count(arguments, "workers", WORKERS_DEFAULT);
              if (managers < 1 || managers > 7 || managers % 2 == 0) {
                throw new UsageException(
                    "--managers " + managers + ": an odd number from 1 to 7 keeps the best quorum");
              }
              if (managers + workers > DevCluster.NODES_MAX) {
                throw new UsageException(
                    "more than " + DevCluster.NODES_MAX + " nodes are too many for one machine");
              }
              var cluster = DevCluster.of(context);
              var isolated = arguments.is("isolated");
              if (isolated && arguments.is("demo")) {
                throw new UsageException(
                    "--demo calls the nodes from this machine's network, which --isolated nodes are"
                        + " not in");
              }
              if (arguments.has("image") && !arguments.is("demo")) {
                throw new UsageException("--image needs --demo");
              }
              cluster.up(managers, workers, isolated);
              show(context, cluster);
              if (arguments.is("demo")) {
                new DevDemo(context, cluster).run(arguments.text("image"));
              }
              tellHowToUse(context, cluster);
              return ExitCode.SUCCESS;
            });
  }

  private static void tellHowToUse(CommandContext context, DevCluster cluster) throws IOException {
    var host = cluster.reachable().host();
    var out = context.out();
    if (context.endpoint().toString().equals(host)) {
      out.println("Commands talk to this cluster, through " + host);
      out.println("For Docker's client:  export DOCKER_HOST=" + host);
    } else {
      out.println("Commands talk to " + context.endpoint() + ". To use this cluster instead:");
      out.println("  export SKEIN_HOST=" + host);
    }
    out.println("To remove it:         skein dev down");
    if (!"root".equals(System.getProperty("user.name"))) {
      out.println(
          "Without root it runs processes only: no containers, overlay networks or kernel mesh.");
    }
  }

  private static int count(Arguments arguments, String flag, long otherwise) {
    var given = arguments.get(flag, Long.class);
    return (int) Math.min(given == null ? otherwise : given, Integer.MAX_VALUE / 2);
  }

  private static Leaf ps() {
    return Leaf.of("", "List the nodes of the local cluster.")
        .examples("skein dev ps")
        .does(
            (context, arguments) -> {
              show(context, DevCluster.of(context));
              return ExitCode.SUCCESS;
            });
  }

  private static void show(CommandContext context, DevCluster cluster) throws IOException {
    var lines = new ArrayList<>(List.of("NODE\tADDRESS\tSTATE\tPID\tHOST"));
    for (var node : cluster.nodes()) {
      var pid = node.process().map(process -> Long.toString(process.pid())).orElse("-");
      lines.add(String.join("\t", node.name(), node.address(), node.state(), pid, node.host()));
    }
    context.out().print(Table.align(lines));
    context.out().flush();
  }

  private static Leaf down() {
    return Leaf.of("", "End all daemons and tasks of the local cluster, and remove its state.")
        .examples("skein dev down")
        .does(
            (context, arguments) -> {
              // The worker's code logs each task that it ends.
              LOG.setLevel(Level.SEVERE);
              DevCluster.of(context).down();
              return ExitCode.SUCCESS;
            });
  }

  /// An action on one node.
  @FunctionalInterface
  private interface NodeAction {
    void on(DevCluster cluster, DevNode node) throws IOException;
  }

  private static Leaf onNode(String word, String does, NodeAction action) {
    return Leaf.of("NODE [NODE...]", does + " nodes of the local cluster.")
        .arguments(1, DevCluster.NODES_MAX)
        .examples("skein dev " + word + " m1")
        .does(
            (context, arguments) -> {
              var cluster = DevCluster.of(context);
              for (var name : arguments.positional()) {
                action.on(cluster, cluster.node(name));
                context.println(name);
              }
              return ExitCode.SUCCESS;
            });
  }

  private static void kill(DevCluster cluster, DevNode node) throws IOException {
    node.signalAll("KILL");
    cluster.await(10, node.name() + " does not end", () -> node.process().isEmpty());
  }
}
