package dev.skein.cli.dev;

import com.google.gson.JsonObject;
import dev.skein.api.endpoint.dashboard.LabEndpoints;
import dev.skein.api.json.ProtoJson;
import dev.skein.cli.client.ApiException;
import dev.skein.cli.client.DevClusterFinder;
import dev.skein.cli.command.dashboard.DashboardCommand;
import dev.skein.cli.daemon.DaemonCommand;
import dev.skein.cli.dev.DevCluster.Layout;
import dev.skein.cli.format.Table;
import dev.skein.cli.framework.ArgumentParser;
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
import dev.skein.model.route.Routes;
import dev.skein.proto.v1.RoutingConfig;
import dev.skein.proto.v1.TunnelSettings;
import dev.skein.worker.runtime.container.ContainerRuntimeConfig;
import java.io.IOException;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.logging.Level;
import java.util.logging.Logger;

/// `skein dev …`
public final class DevCommands implements CommandProvider {

  /// Keeps a reference: an unreferenced logger loses its level.
  private static final Logger LOG = Logger.getLogger("dev.skein");

  private static final long MANAGERS_DEFAULT = 3;
  private static final long WORKERS_DEFAULT = 2;
  private static final int OTHER_HTTP_PORT = 8880;
  private static final int OTHER_HTTPS_PORT = 8443;
  private static final List<String> OWN_OPTIONS =
      List.of("socket", "data-root", "hostname", "dashboard-listen", "purge", "force-new-cluster");

  @Override
  public String name() {
    return "dev";
  }

  @Override
  public Command command() {
    return new Group(
        "Run a local cluster on this machine, with a separate daemon and address for"
            + " each node.",
        List.of(
            new Entry("up", "Start a local cluster", DevCommands::up),
            new Entry("ps", "List the nodes of the local cluster", DevCommands::ps),
            new Entry(
                "kill",
                "Kill a node's daemon and tasks, as if its power failed",
                () -> onNode("kill", "Kill", DevCluster::kill)),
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
                "Resume a frozen node",
                () -> onNode("unpause", "Unfreeze", (cluster, node) -> node.signalAll("CONT"))),
            new Entry("down", "Remove the local cluster", DevCommands::down)));
  }

  private static Leaf up() {
    return Leaf.of(
            "[OPTIONS] [-- DAEMON_OPTION...]",
            "Start a local cluster and wait until all nodes are ready. State is stored"
                + " in ~/.local/share/skein/dev, or $SKEIN_DEV_ROOT. Options after -- are"
                + " passed to each 'skein daemon'.")
        .arguments(0, Integer.MAX_VALUE)
        .flags(
            Flag.uint("managers", "Number of managers: 1, 3, 5 or 7")
                .byDefault(String.valueOf(MANAGERS_DEFAULT)),
            Flag.uint("workers", "Number of workers").byDefault(String.valueOf(WORKERS_DEFAULT)),
            Flag.bool(
                "isolated",
                "Give each node its own network, disk and containerd, for containers and"
                    + " experiments (requires root)"),
            Flag.bool("demo", "Create a demo service, call it through every node, and scale it"),
            Flag.string(
                "image", "string", "Container image for --demo (requires root and containerd)"))
        .examples(
            "skein dev up --demo",
            "skein dev up --isolated --demo --image traefik/whoami",
            "skein dev up --managers 1 --workers 0",
            "skein dev up --isolated",
            "skein dev up --isolated -- --allow-privileged")
        .does((context, arguments) -> {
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
          if (arguments.has("image") && !arguments.is("demo")) {
            throw new UsageException("--image needs --demo");
          }
          var options = daemonOptions(arguments.positional());
          var layout = arguments.is("isolated") ? Layout.CONNECTED : Layout.ROUTED;
          var routing = RoutingConfig.newBuilder();
          try (var ports = new RoutePortLocks()) {
            routing.setHttpPort(ports.choose(Routes.HTTP_PORT, OTHER_HTTP_PORT));
            routing.setHttpsPort(ports.choose(Routes.HTTPS_PORT, OTHER_HTTPS_PORT));
            var page = ports.choose(DashboardPort.USUAL, DashboardPort.USUAL + 1);
            var spec = new JsonObject();
            spec.add("Routing", ProtoJson.toJson(routing.build()));
            // Nothing leaves this machine, which need not have WireGuard.
            spec.add(
                "Tunnel", ProtoJson.toJson(TunnelSettings.newBuilder().setEnabled(false).build()));
            cluster.up(
                managers, workers, layout, spec, node -> prepare(context, node, options, page));
          }
          show(context, cluster);
          if (layout == Layout.CONNECTED) {
            warnOfObstacles(context, cluster);
          }
          if (arguments.is("demo")) {
            new DevDemo(context, cluster).run(arguments.text("image"));
          }
          context.println(
              "Routes answer at:     https://NAME.localhost:%d and http://NAME.localhost:%d"
                  .formatted(routing.getHttpsPort(), routing.getHttpPort()));
          tellOfPage(context, cluster);
          tellHowToUse(context, cluster);
          return ExitCode.SUCCESS;
        });
  }

  private static List<String> daemonOptions(List<String> words) {
    var parsed = new ArgumentParser(new DaemonCommand().command().flags(), true).parse(words);
    if (!parsed.positional().isEmpty()) {
      throw new UsageException(
          "\"%s\" is no option of 'skein daemon'".formatted(parsed.argument(0)));
    }
    for (var own : OWN_OPTIONS) {
      if (parsed.has(own)) {
        throw new UsageException("--" + own + " can't be given to all nodes of a local cluster");
      }
    }
    return words;
  }

  private static Map<String, String> prepare(
      CommandContext context, DevNode node, List<String> options, int pagePort) throws IOException {
    var root = DevCluster.of(context).root();
    DashboardPort.remember(root, pagePort);
    // A worker too, because it may be promoted.
    var page = DashboardPort.at(node, pagePort).address().getAddress().getHostAddress();
    var words = new ArrayList<>(List.of("--dashboard-listen", page + ":" + pagePort));
    words.addAll(options);
    Files.write(node.optionsFile(), words);
    var variables = new HashMap<>(HostDnsAndProxies.proxyVariables(context.environment()));
    variables.put(LabEndpoints.SOCKET_VARIABLE, LabSocket.path(root).toString());
    if (node.isIsolated() && NodeContainerd.isInstalled() && !namesContainerd(context)) {
      variables.putAll(new NodeContainerd(node).create());
    }
    return variables;
  }

  private static boolean namesContainerd(CommandContext context) {
    return !context
        .environment()
        .getOrDefault(ContainerRuntimeConfig.SOCKET_VARIABLE, "")
        .isEmpty();
  }

  private static void warnOfObstacles(CommandContext context, DevCluster cluster)
      throws IOException {
    new HostUplink(cluster.root()).obstacle().ifPresent(context::warn);
    if (!HostDnsAndProxies.canResolve()) {
      context.warn("the nodes can't resolve names: /etc/resolv.conf has no IPv4 name server");
    }
    if (!NodeContainerd.isInstalled() && !namesContainerd(context)) {
      context.warn(
          "the nodes can't run containers: apt-get install containerd runc, then create the cluster"
              + " again");
    }
  }

  private static void tellOfPage(CommandContext context, DevCluster cluster) throws IOException {
    try (var client = cluster.reachable().client()) {
      var link = DashboardCommand.link(context, client, client.endpoint(), null);
      context.println("Dashboard:            " + link);
      context.println("                      The link works once. For another: skein dashboard");
    } catch (ApiException e) {
      // The cluster is of use without its page.
      context.println(String.valueOf(e.getMessage()));
    }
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
    if (new HostUplink(cluster.root()).exists()) {
      out.println("Published ports answer on localhost, and at each node's address.");
    } else if (!context.root()) {
      out.println(
          "Without root it runs processes only: no containers, overlay networks or kernel mesh.");
      out.println(
          "For those:            " + DevClusterFinder.isolatedCommand(context.environment()));
    }
  }

  private static int count(Arguments arguments, String flag, long otherwise) {
    return (int) Math.min(arguments.number(flag, otherwise), Integer.MAX_VALUE / 2);
  }

  private static Leaf ps() {
    return Leaf.of("", "List the nodes of the local cluster and its ports on localhost.")
        .examples("skein dev ps")
        .does((context, arguments) -> {
          show(context, DevCluster.of(context));
          showPorts(context, DevCluster.of(context));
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

  private static void showPorts(CommandContext context, DevCluster cluster) throws IOException {
    if (Gateway.isReady(cluster.root())) {
      var rows = new ArrayList<>(Gateway.ports(cluster.root()));
      if (!rows.isEmpty()) {
        rows.addFirst("PORT\tSERVICE\tSTATE");
        context.out().print("\n" + Table.align(rows));
      }
    } else if (Gateway.exists(cluster.root())) {
      context.warn(
          "no port answers on localhost, because the gateway has ended: skein dev start m1");
    }
  }

  private static Leaf down() {
    return Leaf.of("", "Stop all daemons and tasks of the local cluster, and delete its state.")
        .examples("skein dev down")
        .does((context, arguments) -> {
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
        .does((context, arguments) -> {
          var cluster = DevCluster.of(context);
          for (var name : arguments.positional()) {
            action.on(cluster, cluster.node(name));
            context.println(name);
          }
          return ExitCode.SUCCESS;
        });
  }
}
