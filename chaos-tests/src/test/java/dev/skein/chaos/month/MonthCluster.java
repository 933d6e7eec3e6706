package dev.skein.chaos.month;

import com.google.gson.JsonObject;
import dev.skein.chaos.lab.LabNode;
import dev.skein.chaos.lab.TestLab;
import dev.skein.chaos.month.MonthRecord.Usage;
import dev.skein.cli.dev.NodeIsolation;
import dev.skein.cli.format.Json;
import dev.skein.common.time.Wait;
import dev.skein.host.process.ProcFs;
import dev.skein.host.process.Programs;
import dev.skein.testcluster.Cli;
import dev.skein.worker.sandbox.Postgres;
import dev.skein.worker.sandbox.Sandbox;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CancellationException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BooleanSupplier;

/// The month's encrypted cluster of three managers and two workers, with one more machine that can
/// join. Thread-safe.
final class MonthCluster {

  /// The machine that is outside the cluster at first.
  static final String SPARE = "w3";

  /// The limit for what takes seconds unless something is broken.
  static final Duration SOON = Duration.ofMinutes(2);

  private static final Duration LOOK_AGAIN = Duration.ofMillis(250);
  private static final long MIB = 1 << 20;

  private final TestLab lab;
  private final MonthStack stack;
  private final BooleanSupplier isCancelled;
  private final Set<String> avoided = ConcurrentHashMap.newKeySet();
  private volatile boolean hasSpareJoined;

  /// @param isCancelled ends every wait with a [CancellationException]
  MonthCluster(TestLab lab, BooleanSupplier isCancelled) throws IOException {
    this.lab = lab;
    this.isCancelled = isCancelled;
    stack = new MonthStack(lab);
  }

  /// Why this machine can't run a month; empty if it can.
  static Optional<String> obstacle() {
    try {
      Postgres.program("initdb");
      for (var program : List.of("restic", "rsync", "wg", "nft")) {
        Programs.require(program);
      }
      if (Sandbox.isAvailable()) {
        return NodeIsolation.missing();
      }
    } catch (IOException e) {
      // The advice below names all packages at once.
    }
    return Optional.of(
        "a month needs root and: apt-get install containerd runc docker-registry busybox-static"
            + " postgresql restic rsync nftables wireguard-tools wireguard-go");
  }

  static TestLab createLab(Path launcher) throws IOException {
    var swarm = new JsonObject();
    Json.set(swarm, "Orchestration.Autopilot", true);
    var plan = TestLab.Plan.of(Placement.MANAGERS, 3).withContainers().withSwarm(swarm);
    return TestLab.create(launcher, plan, "2G");
  }

  /// Takes the spare machine out of the cluster, and deploys the stack.
  void setUp() throws IOException {
    run(lab.node(SPARE), "swarm leave");
    lab.node(SPARE).kill();
    skein("node rm --force " + SPARE);
    skein("secret create restic ?", stack.password().toString());
    skein("volume repository add shared ? --password-secret restic", stack.repository().toString());
    deploy();
    require("the stack has all its redundancy", () -> placement().lacking(Set.of()).isEmpty());
  }

  TestLab lab() {
    return lab;
  }

  MonthStack stack() {
    return stack;
  }

  Placement placement() throws IOException {
    return Placement.of(lab);
  }

  /// The nodes that belong to the cluster.
  List<LabNode> members() {
    return lab.nodes().stream().filter(it -> hasSpareJoined || !it.name().equals(SPARE)).toList();
  }

  void joinSpare() throws IOException {
    lab.node(SPARE).start();
    lab.rejoin(SPARE);
    hasSpareJoined = true;
  }

  /// The nodes to which no commands are sent, because a fault or a chore has hit them.
  Set<String> avoided() {
    return avoided;
  }

  void deploy() throws IOException {
    skein("stack deploy -c ? " + MonthStack.NAME, stack.composeFile().toString());
  }

  /// Runs a command on a healthy manager, as an operator would.
  ///
  /// @param values one for each word `?` of the line
  String skein(String line, String... values) throws IOException {
    for (var manager : lab.managers()) {
      if (!avoided.contains(manager.name()) && manager.isRunning()) {
        return run(manager, line, values);
      }
    }
    throw new IOException("no manager runs for: skein " + line);
  }

  /// The command runs in this process, which saves the start of a JVM.
  private String run(LabNode node, String line, String... values) throws IOException {
    var command = "skein " + String.join(" ", Cli.words(line, values));
    lab.note(command);
    try {
      return new Cli("unix://" + node.socket(), Cli.NO_HOME, stack.variables())
          .ok(Cli.words(line, values));
    } catch (AssertionError e) {
      lab.note(String.valueOf(e.getMessage()));
      var last = String.valueOf(e.getMessage()).strip().lines().toList().getLast();
      throw new IOException("%s failed: %s".formatted(command, last), e);
    }
  }

  /// Waits until a condition holds, and tells whether it does. A failed check counts as "not yet".
  boolean await(Duration limit, Wait.Condition<IOException> condition) {
    return Wait.upTo(limit)
        .every(LOOK_AGAIN)
        .uninterruptibly()
        .until(() -> {
          if (isCancelled.getAsBoolean()) {
            throw new CancellationException("interrupted");
          }
          try {
            return condition.holds();
          } catch (IOException e) {
            lab.note("while waiting: " + e.getMessage());
            return false;
          }
        });
  }

  /// Waits until a condition holds, and throws if it does not hold [#SOON].
  void require(String what, Wait.Condition<IOException> condition) throws IOException {
    if (!await(SOON, condition)) {
      throw new IOException("not within %d s: %s".formatted(SOON.toSeconds(), what));
    }
  }

  /// Lets a fault last for a time.
  void hold(Duration time) {
    await(time, () -> false);
  }

  /// Measures the members whose daemons run, by the kernel's counts.
  List<Usage> usages(int day) throws IOException {
    var usages = new ArrayList<Usage>();
    for (var node : members()) {
      var pid = node.daemon().map(ProcessHandle::pid).orElse(0L);
      var status = ProcFs.fields(pid, "status");
      var memory = status.get("RssAnon");
      var descriptors = Path.of("/proc/" + pid, "fd").toFile().list();
      if (memory != null && descriptors != null) {
        var disk = Files.getFileStore(node.data());
        var amounts =
            Map.of(
                Check.MEMORY,
                Long.parseLong(memory.replace(" kB", "")) / 1024,
                Check.DESCRIPTORS,
                (long) descriptors.length,
                Check.THREADS,
                Long.parseLong(status.getOrDefault("Threads", "0")),
                Check.DISK,
                (disk.getTotalSpace() - disk.getUnallocatedSpace()) / MIB);
        usages.add(new Usage(day, node.name(), amounts));
      }
    }
    return usages;
  }
}
