package dev.skein.chaos.lab;

import com.google.gson.JsonObject;
import dev.skein.chaos.check.LeaderTerms;
import dev.skein.chaos.check.LeaderTerms.Reign;
import dev.skein.chaos.workload.Manager;
import dev.skein.cli.client.Endpoint;
import dev.skein.cli.dev.DevCluster;
import dev.skein.cli.dev.DevNode;
import dev.skein.cli.dev.Isolation;
import dev.skein.cli.dev.ProcessStamp;
import dev.skein.cli.format.Json;
import dev.skein.cli.framework.Interrupts;
import dev.skein.cli.framework.RealTime;
import dev.skein.host.file.FileTree;
import dev.skein.worker.sandbox.Sandbox;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// A cluster of real daemons on this machine for experiments. It is either created for a run and
/// removed after it, or the user's local cluster (`skein dev`).
///
/// Thread-safe.
@RealTime
public final class Lab implements Cluster, AutoCloseable {

  private static final Logger LOG = LoggerFactory.getLogger(Lab.class);
  private static final Path ROOTS = Path.of("/tmp");
  private static final String ROOT_PREFIX = "skein-lab";
  private static final String OWNER = "owner";
  private static final String SANDBOX = "sandbox";
  private static final int LEADER_SECONDS = 2;

  private final DevCluster cluster;
  private final List<LabNode> nodes = new ArrayList<>();
  private final Map<String, String> launchers = new ConcurrentHashMap<>();
  private final String launcher;
  private final boolean owned;
  private volatile Consumer<String> notes = note -> {};
  private volatile @Nullable LabNode lastLeader;
  private volatile @Nullable Sandbox sandbox;

  private Lab(DevCluster cluster, String launcher, boolean owned) {
    this.cluster = cluster;
    this.launcher = launcher;
    this.owned = owned;
  }

  /// The settings of a new lab.
  ///
  /// @param isolated whether each node has its own network and disk, which needs root
  /// @param clocks whether the daemons' clocks are adjustable, which needs libfaketime
  /// @param containers whether the nodes get a [Sandbox], which needs root
  /// @param swarm the swarm's spec, in the format of Docker's API
  /// @param environment variables for each daemon
  public record Plan(
      int managers,
      int workers,
      boolean isolated,
      boolean clocks,
      boolean containers,
      JsonObject swarm,
      Map<String, String> environment) {

    /// Isolated nodes with the swarm's defaults.
    public static Plan of(int managers, int workers) {
      return new Plan(managers, workers, true, false, false, new JsonObject(), Map.of());
    }

    /// A copy with adjustable clocks.
    public Plan withClocks() {
      return new Plan(managers, workers, isolated, true, containers, swarm, environment);
    }

    /// A copy whose nodes can run containers.
    public Plan withContainers() {
      return new Plan(managers, workers, isolated, clocks, true, swarm, environment);
    }

    /// A copy whose nodes have their own network and disk, or not.
    public Plan withIsolation(boolean own) {
      return new Plan(managers, workers, own, clocks, containers, swarm, environment);
    }

    /// A copy with another spec of the swarm.
    public Plan withSwarm(JsonObject spec) {
      return new Plan(managers, workers, isolated, clocks, containers, spec, environment);
    }

    /// A copy with another variable for each daemon.
    public Plan with(String variable, String value) {
      var more = new HashMap<>(environment);
      more.put(variable, value);
      return new Plan(managers, workers, isolated, clocks, containers, swarm, Map.copyOf(more));
    }
  }

  /// Creates a lab, after removing the labs of dead processes.
  ///
  /// @param launcher the `skein` script
  public static Lab create(Path launcher, Plan plan) throws IOException {
    sweep(launcher);
    var root = Files.createTempDirectory(ROOTS, ROOT_PREFIX);
    var self = ProcessHandle.current();
    // Another process would sweep a lab whose owner's file is still empty.
    Files.move(
        Files.writeString(root.resolve(OWNER + ".new"), ProcessStamp.of(self)), ownerFile(root));
    var lab = new Lab(clusterIn(root, launcher), launcher.toString(), true);
    try {
      if (plan.containers()) {
        lab.sandbox = Sandbox.create(root.resolve(SANDBOX));
      }
      lab.cluster.up(
          plan.managers(),
          plan.workers(),
          plan.isolated(),
          plan.swarm(),
          node -> lab.prepare(plan, node));
      for (var node : lab.cluster.nodes()) {
        if (plan.clocks()) {
          Clocks.reset(clock(node));
        }
      }
    } catch (IOException | RuntimeException | Error e) {
      lab.close();
      throw e;
    }
    lab.load();
    return lab;
  }

  private Map<String, String> prepare(Plan plan, DevNode node) throws IOException {
    var environment = new HashMap<>(plan.environment());
    if (plan.clocks()) {
      environment.putAll(Clocks.environment(clock(node)));
    }
    if (sandbox != null) {
      environment.putAll(sandbox.add(node.name(), node.inside()));
    }
    return environment;
  }

  private static Path clock(DevNode node) {
    return node.directory().resolve(Clocks.FILE);
  }

  /// The user's local cluster as a lab; closing it changes nothing.
  public static Lab of(DevCluster cluster, String launcher) throws IOException {
    // Without the command's interrupts: ^C must not cut short the undoing of a fault.
    var lab = new Lab(clusterIn(cluster.root(), Path.of(launcher)), launcher, false);
    lab.load();
    return lab;
  }

  private static DevCluster clusterIn(Path root, Path launcher) {
    return new DevCluster(root, launcher.toString(), System::nanoTime, Interrupts.NONE);
  }

  private void load() throws IOException {
    for (var node : cluster.nodes()) {
      nodes.add(new LabNode(this, node));
    }
  }

  /// Each PID namespace has its own name for the file: owners in other namespaces would seem dead.
  private static Path ownerFile(Path root) throws IOException {
    return root.resolve(OWNER + "-" + Files.getAttribute(Path.of("/proc/self/ns/pid"), "unix:ino"));
  }

  /// Removes the labs of dead processes.
  private static void sweep(Path launcher) throws IOException {
    try (var roots = Files.newDirectoryStream(ROOTS, ROOT_PREFIX + "*")) {
      for (var root : roots) {
        var owner = ownerFile(root);
        if (Files.exists(owner) && ProcessStamp.read(owner).isEmpty()) {
          try {
            remove(clusterIn(root, launcher));
          } catch (IOException e) {
            // What an old lab leaves must not prevent new ones.
            LOG.warn("the old lab {} can't be removed: {}", root, e.getMessage());
            Files.deleteIfExists(owner);
          }
        }
      }
    }
  }

  /// Sets the listener for the record of actions.
  public void onNote(Consumer<String> listener) {
    notes = listener;
  }

  /// Adds a line to the record of actions.
  @Override
  public void note(String what) {
    notes.accept(what);
  }

  /// All nodes, managers first.
  @Override
  public List<LabNode> nodes() {
    return List.copyOf(nodes);
  }

  /// The nodes that started as managers.
  @Override
  public List<LabNode> managers() {
    return nodes.stream().filter(LabNode::isManager).toList();
  }

  /// The nodes that started as workers.
  @Override
  public List<LabNode> workers() {
    return nodes.stream().filter(node -> !node.isManager()).toList();
  }

  /// Finds a node by name.
  ///
  /// @throws IllegalArgumentException if there is none
  @Override
  public LabNode node(String name) {
    return (LabNode) Cluster.super.node(name);
  }

  /// The current leader, if it can be found in a few seconds.
  @Override
  public Optional<LabNode> findLeader() {
    var first = lastLeader;
    var order = new ArrayList<>(managers());
    if (first != null) {
      // Ask the last leader first: usually it still leads.
      order.remove(first);
      order.addFirst(first);
    }
    for (var manager : order) {
      try (var client = manager.client(LEADER_SECONDS)) {
        for (var node : client.list("/nodes")) {
          if (Json.flag(node, "ManagerStatus.Leader")) {
            var leader = node(Json.text(node, "Description.Hostname"));
            lastLeader = leader;
            return Optional.of(leader);
          }
        }
      } catch (IOException e) {
        // Try the next one.
      }
    }
    return Optional.empty();
  }

  @Override
  public LabNode leader(Duration within) throws IOException {
    return node(Cluster.super.leader(within).name());
  }

  @Override
  public List<LabNode> followers(Duration within) throws IOException {
    var leader = leader(within);
    return managers().stream().filter(manager -> manager != leader).toList();
  }

  /// Asks the managers in turn until one answers.
  ///
  /// @throws IOException the last manager's error, if none answers
  @Override
  public <T> T ask(Question<T> question) throws IOException {
    IOException last = new IOException("no manager runs");
    for (var manager : managers()) {
      if (manager.isRunning()) {
        try (var client = manager.client(ANSWER_SECONDS)) {
          return question.ask(client);
        } catch (IOException e) {
          last = e;
        }
      }
    }
    throw last;
  }

  /// Starts a node with another build's script from now on.
  public void useLauncher(LabNode node, Path script) {
    launchers.put(node.name(), script.toString());
  }

  String launcher(LabNode node) {
    return launchers.getOrDefault(node.name(), launcher);
  }

  /// The registry, its image and the nodes' containerds, if the plan had containers.
  public Optional<Sandbox> sandbox() {
    return Optional.ofNullable(sandbox);
  }

  /// The script that starts this lab's daemons.
  public String launcher() {
    return launcher;
  }

  /// The directory with the nodes' directories.
  public Path root() {
    return cluster.root();
  }

  /// The file of the network namespace that reaches all nodes, if they are isolated.
  @Override
  public Optional<Path> network() {
    var isolation = Isolation.of(cluster.root());
    return isolation.exists() ? Optional.of(isolation.file()) : Optional.empty();
  }

  @Override
  public List<Manager> entries() {
    return managers().stream()
        .map(node -> new Manager(node.name(), new Endpoint.Unix(node.socket().toString())))
        .toList();
  }

  @Override
  public String prefix() {
    return "chaos-";
  }

  @Override
  public Path directory() {
    return root().resolve("chaos");
  }

  @Override
  public List<String> command(Member except, String... words) {
    var other =
        managers().stream()
            .filter(node -> !node.equals(except))
            .findFirst()
            .orElse(managers().getFirst());
    var command = new ArrayList<>(List.of(launcher, "--host", "unix://" + other.socket()));
    command.addAll(List.of(words));
    return command;
  }

  /// The leaders and their terms so far, from the managers' logs.
  public List<Reign> reigns() throws IOException {
    var reigns = new ArrayList<Reign>();
    for (var manager : managers()) {
      var log = Files.readAllLines(manager.log(), StandardCharsets.ISO_8859_1);
      reigns.addAll(LeaderTerms.of(manager.name(), log));
    }
    return reigns;
  }

  DevCluster cluster() {
    return cluster;
  }

  /// Removes a lab made by [#create], with everything that runs in it.
  @Override
  public void close() throws IOException {
    if (owned) {
      remove(cluster);
    }
  }

  private static void remove(DevCluster cluster) throws IOException {
    try {
      Sandbox.revive(cluster.root().resolve(SANDBOX));
    } catch (IOException e) {
      LOG.warn("containers of {} may stay: {}", cluster.root(), e.getMessage());
    }
    try {
      cluster.down();
    } finally {
      Sandbox.remove(cluster.root().resolve(SANDBOX));
    }
    FileTree.delete(cluster.root());
  }
}
