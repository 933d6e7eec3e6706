package dev.skein.cli.dev;

import static java.util.Objects.requireNonNullElse;

import com.google.gson.JsonObject;
import dev.skein.cli.client.ApiException;
import dev.skein.cli.client.DevClusterFinder;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.UnreachableException;
import dev.skein.cli.format.Json;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.FailureException;
import dev.skein.cli.framework.Interrupts;
import dev.skein.common.time.Wait;
import dev.skein.host.process.Programs;
import dev.skein.model.capacity.UsageMetric;
import dev.skein.node.swarm.TaskLeftovers;
import dev.skein.proto.v1.LabPulse;
import java.io.Closeable;
import java.io.IOException;
import java.net.BindException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// A local cluster, with one directory per node below [#root]. Every process that opens the
/// directory sees the same cluster.
public final class DevCluster {

  /// Maximum number of nodes.
  public static final int NODES_MAX = 50;

  /// The usual size of a lab node's disk, as `truncate` takes it.
  public static final String LAB_DISK = "1G";

  /// Nodes that share the machine's network have addresses from `127.77.0.1`, a range that other
  /// programs rarely use. The next cluster on the machine starts at `127.77.1.1`.
  private static final String LOOPBACK = DevClusterFinder.LOOPBACK;

  private static final int NETWORKS = 250;

  private static final int START_SECONDS = 60;
  private static final int STOP_SECONDS = 20;

  private final Path root;
  private final @Nullable String launcher;
  private final Interrupts interrupts;

  /// @param root the cluster's own directory
  /// @param launcher the `skein` script; null if no node will be started
  public DevCluster(Path root, @Nullable String launcher, Interrupts interrupts) {
    this.root = root;
    this.launcher = launcher;
    this.interrupts = interrupts;
  }

  /// The local cluster that a user's commands address.
  public static DevCluster of(CommandContext context) {
    return new DevCluster(
        DevClusterFinder.root(context.environment()),
        context.environment().get("SKEIN_LAUNCHER"),
        context.interrupts());
  }

  /// The parent of the nodes' directories.
  public Path root() {
    return root;
  }

  /// The nodes, managers first.
  public List<DevNode> nodes() throws IOException {
    return nodes(root);
  }

  static List<DevNode> nodes(Path root) throws IOException {
    var nodes = new ArrayList<DevNode>();
    if (Files.isDirectory(root)) {
      try (var directories = Files.newDirectoryStream(root, "[mw]*")) {
        for (var directory : directories) {
          nodes.add(DevNode.in(directory));
        }
      }
    }
    nodes.sort(
        Comparator.comparing((DevNode node) -> !node.isManager())
            .thenComparingInt(node -> Integer.parseInt(node.name().substring(1))));
    return nodes;
  }

  /// The nodes that answer as managers, whatever they began as.
  static Map<DevNode, LabPulse> managers(Path root) throws IOException {
    var managers = new LinkedHashMap<DevNode, LabPulse>();
    for (var node : nodes(root)) {
      var pulse = node.state().equals("running") ? node.pulse() : null;
      if (pulse != null && pulse.getManager()) {
        managers.put(node, pulse);
      }
    }
    return managers;
  }

  /// The node with this name.
  ///
  /// @throws FailureException if there is none
  public DevNode node(String name) throws IOException {
    var nodes = nodes();
    return nodes.stream()
        .filter(node -> node.name().equals(name))
        .findFirst()
        .orElseThrow(() ->
            new FailureException(
                nodes.isEmpty()
                    ? "there is no local cluster; start one: skein dev up"
                    : "no node \"%s\" in the local cluster; it has %s"
                        .formatted(
                            name, String.join(", ", nodes.stream().map(DevNode::name).toList()))));
  }

  /// Any node whose daemon answers, managers first.
  public DevNode reachable() throws IOException {
    for (var node : nodes()) {
      if (answers(node)) {
        return node;
      }
    }
    throw new FailureException("no daemon of the local cluster answers; see: skein dev ps");
  }

  /// How the nodes stand to the machine.
  enum Layout {
    /// They use its network and disk.
    SHARED,
    /// As `SHARED`, with a [Gateway] for the routes.
    ROUTED,
    /// Each has its own, see [NodeIsolation], and nothing leads out.
    SEALED,
    /// Each has its own, with an [HostUplink] and a [Gateway].
    CONNECTED;

    boolean isolates() {
      return this == SEALED || this == CONNECTED;
    }
  }

  /// Prepares a node whose network exists and whose daemon does not run yet.
  @FunctionalInterface
  public interface Setup {
    /// Returns the variables for the node's daemon.
    Map<String, String> prepare(DevNode node) throws IOException;

    /// The size of the node's disk in a cluster from which nothing leads out.
    default String diskSize() {
      return LAB_DISK;
    }
  }

  /// As the longer form, with the defaults of the swarm and the daemons.
  public void up(int managers, int workers, boolean isolated) throws IOException {
    up(managers, workers, isolated, new JsonObject(), node -> Map.of());
  }

  /// Creates a cluster of managers `m1`, `m2`, … and workers `w1`, `w2`, …
  ///
  /// @param isolated whether each node has its own network and disk, see [NodeIsolation]
  /// @param spec the swarm's spec, in the format of Docker's API
  public void up(int managers, int workers, boolean isolated, JsonObject spec, Setup setup)
      throws IOException {
    up(managers, workers, isolated ? Layout.SEALED : Layout.SHARED, spec, setup);
  }

  void up(int managers, int workers, Layout layout, JsonObject spec, Setup setup)
      throws IOException {
    if (!nodes().isEmpty() || NodeIsolation.of(root).exists()) {
      throw new FailureException(
          "there already is a local cluster (%s); remove it first: skein dev down".formatted(root));
    }
    Files.createDirectories(root);
    var nodes = new ArrayList<DevNode>();
    var network = layout.isolates() ? isolate(layout) : freeNetwork();
    for (var i = 1; i <= managers + workers; i++) {
      var name = i <= managers ? "m" + i : "w" + (i - managers);
      nodes.add(new DevNode(name, network + i, root.resolve(name)));
    }
    make(nodes, layout, network, setup);
    var first = nodes.getFirst();
    try (var client = first.client()) {
      var init = addresses(first);
      init.add("Spec", spec);
      client.post("/swarm/init", init);
      var tokens = client.object("/swarm").getAsJsonObject("JoinTokens");
      for (var node : nodes.subList(1, nodes.size())) {
        var token = tokens.get(node.isManager() ? "Manager" : "Worker").getAsString();
        join(node, first, token);
      }
      awaitReady(client, nodes);
    }
  }

  /// The first network whose first address is free.
  private static String freeNetwork() throws IOException {
    for (var i = 0; i < NETWORKS; i++) {
      var network = LOOPBACK + i + ".";
      try (var _ = new ServerSocket(DevNode.PORT, 1, InetAddress.getByName(network + 1))) {
        return network;
      } catch (BindException e) {
        // Another cluster uses it.
      }
    }
    throw new IOException("no network of 127.77.0.0/16 is free");
  }

  /// Creates the network between isolated nodes, and returns how its addresses begin.
  private String isolate(Layout layout) throws IOException {
    var missing = NodeIsolation.missing();
    if (missing.isPresent()) {
      throw new FailureException(missing.get());
    }
    if (layout == Layout.CONNECTED && Programs.find("nft").isEmpty()) {
      throw new FailureException("isolated nodes need nft: apt-get install nftables");
    }
    var isolation = NodeIsolation.of(root);
    isolation.create();
    if (layout == Layout.SEALED) {
      isolation.address(NodeIsolation.NETWORK + NodeIsolation.ROUTER);
      return NodeIsolation.NETWORK;
    }
    var network = new HostUplink(root).create();
    isolation.address(network + (NodeIsolation.ROUTER - 1));
    return network;
  }

  private void make(List<DevNode> nodes, Layout layout, String network, Setup setup)
      throws IOException {
    for (var node : nodes) {
      node.create(Map.of());
      if (layout.isolates()) {
        // Applications keep their volumes on the disk; experiments only fill it.
        var disk = layout == Layout.CONNECTED ? "20G" : setup.diskSize();
        NodeIsolation.of(root).add(node, network + NodeIsolation.ROUTER, disk);
      }
      node.create(setup.prepare(node));
      Files.write(
          node.optionsFile(),
          List.of("--label", UsageMetric.SHARED_MACHINE_LABEL + "=true"),
          StandardOpenOption.CREATE,
          StandardOpenOption.APPEND);
      start(node);
    }
    if (layout == Layout.ROUTED || layout == Layout.CONNECTED) {
      startGateway(nodes.getFirst());
    }
    for (var node : nodes) {
      awaitAnswer(node);
    }
  }

  /// Starts the gateway unless it runs.
  private void startGateway(DevNode node) throws IOException {
    var environment = node.ownEnvironment();
    environment.put("SKEIN_LAUNCHER", requireNonNullElse(launcher, ""));
    // Nobody would see a build that the page has caused.
    environment.put("SKEIN_NO_BUILD", "1");
    Gateway.start(root, environment);
    await(
        START_SECONDS,
        "the gateway does not start; its log is below " + root,
        () -> Gateway.isReady(root));
  }

  private static JsonObject addresses(DevNode node) {
    var request = new JsonObject();
    request.addProperty("ListenAddr", node.rpc());
    request.addProperty("AdvertiseAddr", node.rpc());
    return request;
  }

  /// Lets a node join the swarm of a manager.
  public static void join(DevNode node, DevNode manager, String token) throws IOException {
    var request = addresses(node);
    request.add("RemoteAddrs", Json.strings(List.of(manager.rpc())));
    request.addProperty("JoinToken", token);
    try (var client = node.client()) {
      client.post("/swarm/join", request);
    }
  }

  private void awaitReady(EngineClient client, List<DevNode> nodes) throws IOException {
    await(
        START_SECONDS,
        "not all nodes became ready; see: skein dev ps, and the logs below " + root,
        () -> {
          var states = client.names("/nodes", "Status.State").values();
          return Collections.frequency(states, "ready") == nodes.size();
        });
  }

  /// Starts a node's daemon unless it runs, and waits until it answers. A daemon that is still
  /// starting may yet refuse its files, so only its answer counts.
  public void startAndAwait(DevNode node) throws IOException {
    if (node.state().equals("paused")) {
      throw new FailureException(
          "%1$s is paused; let it go on: skein dev unpause %1$s".formatted(node.name()));
    }
    if (node.process().isEmpty()) {
      start(node);
    }
    if (Gateway.exists(root)) {
      startGateway(node);
    }
    awaitAnswer(node);
  }

  /// Ends a node's daemon, proxy and tasks at once, and waits for that.
  void kill(DevNode node) throws IOException {
    await(
        STOP_SECONDS,
        node.name() + " does not end",
        () -> {
          // A task or a proxy may have started while its daemon was being killed.
          var hadEnded = node.process().isEmpty();
          node.signalAll("KILL");
          return hadEnded;
        });
  }

  private void start(DevNode node) throws IOException {
    if (launcher == null || launcher.isEmpty()) {
      throw new FailureException("run this through the skein script, which starts the daemons too");
    }
    node.start(launcher);
  }

  /// Waits until a node's daemon answers.
  public void awaitAnswer(DevNode node) throws IOException {
    await(
        START_SECONDS,
        "%s does not answer; its log: %s".formatted(node.name(), node.log()),
        () -> {
          if (node.process().isEmpty()) {
            throw new FailureException(
                "%s's daemon ended at once; its log: %s\n%s"
                    .formatted(node.name(), node.log(), lastLines(node.log())));
          }
          return answers(node);
        });
  }

  static String lastLines(Path log) throws IOException {
    var lines = Files.readAllLines(log);
    return String.join("\n", lines.subList(Math.max(0, lines.size() - 5), lines.size()));
  }

  /// Whether a node's daemon answers.
  public static boolean answers(DevNode node) throws IOException {
    if (!Files.exists(node.socket()) || node.process().isEmpty()) {
      return false;
    }
    try (var client = node.client()) {
      client.object("/version");
      return true;
    } catch (UnreachableException | ApiException e) {
      return false;
    }
  }

  /// Kills all daemons and tasks, and removes the cluster. A failure doesn't stop the rest of the
  /// removal.
  public void down() throws IOException {
    var nodes = nodes();
    var failures = new ArrayList<IOException>();
    attempt(failures, () -> Gateway.remove(root));
    for (var node : nodes) {
      attempt(
          failures,
          () -> {
            if (node.isIsolated()) {
              // A process that waits for a frozen disk can't be killed.
              NodeIsolation.thaw(node);
            }
            node.signalAll("CONT");
            node.signalAll("KILL");
          });
    }
    for (var node : nodes) {
      attempt(failures, () -> remove(node));
    }
    attempt(failures, new HostUplink(root)::remove);
    attempt(failures, NodeIsolation.of(root)::remove);
    // A node may have had other ids, or an unreadable disk.
    attempt(failures, TaskLeftovers::sweepCgroups);
    if (!failures.isEmpty()) {
      var failure = new IOException(failures.getFirst().getMessage(), failures.getFirst());
      failures.subList(1, failures.size()).forEach(failure::addSuppressed);
      throw failure;
    }
  }

  private void remove(DevNode node) throws IOException {
    await(
        STOP_SECONDS,
        node.name() + " does not end",
        () -> {
          kill(node);
          return TaskProcesses.of(node.data()).isEmpty();
        });
    node.delete();
  }

  private static void attempt(List<IOException> failures, Closeable removal) {
    try {
      removal.close();
    } catch (IOException e) {
      failures.add(e);
    }
  }

  /// Waits until `check` holds.
  ///
  /// @throws FailureException with `otherwise` after `seconds`, or on an interrupt
  public void await(int seconds, String otherwise, Wait.Condition<IOException> check)
      throws IOException {
    Wait.Condition<IOException> holds =
        () -> {
          var isMet = check.holds();
          if (!isMet && interrupts.await(0)) {
            throw new FailureException("interrupted");
          }
          return isMet;
        };
    if (!Wait.upTo(Duration.ofSeconds(seconds)).every(Duration.ofMillis(50)).until(holds)) {
      throw new FailureException(otherwise);
    }
  }
}
