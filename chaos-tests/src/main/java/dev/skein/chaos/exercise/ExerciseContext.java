package dev.skein.chaos.exercise;

import com.google.gson.JsonObject;
import dev.skein.chaos.fault.Fault;
import dev.skein.chaos.fault.FaultCatalogue;
import dev.skein.chaos.fault.FaultTarget;
import dev.skein.chaos.fault.Injection;
import dev.skein.chaos.lab.ClusterCondition;
import dev.skein.chaos.lab.Lab;
import dev.skein.chaos.lab.LabNode;
import dev.skein.cli.client.BackupFile;
import dev.skein.cli.client.RequestTarget;
import dev.skein.cli.dev.ProcessServiceSpec;
import dev.skein.cli.format.Json;
import dev.skein.common.time.RealTime;
import dev.skein.common.time.Times;
import dev.skein.host.file.FileTree;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.LongSupplier;

/// An exercise's view of the cluster: the customers' service, the affected node, the faults in
/// force. Owned by one thread, except for [#end].
@RealTime
public final class ExerciseContext {

  /// The customers' service.
  public static final String SHOP = "shop";

  /// The service's published port.
  public static final int PORT = 8090;

  /// The command of the working shop.
  static final List<String> RELEASE = List.of("skein", "whoami");

  static final String PASSPHRASE = "only an exercise";
  static final Duration PATIENCE = Duration.ofSeconds(90);
  private static final Duration FAULT_MAX = Duration.ofMinutes(60);

  private final Lab lab;
  private final SplittableRandom random;
  private final LongSupplier acknowledged;
  private final List<Injection> injections = new ArrayList<>();
  private final CountDownLatch over = new CountDownLatch(1);
  private final Lock ordering = new ReentrantLock();
  private String victim;

  /// @param victim the affected node; empty if not known yet
  /// @param acknowledged supplies the number of acknowledged writes so far
  public ExerciseContext(Lab lab, long seed, String victim, LongSupplier acknowledged) {
    this.lab = lab;
    this.random = new SplittableRandom(seed);
    this.victim = victim;
    this.acknowledged = acknowledged;
  }

  /// The cluster.
  public Lab lab() {
    return lab;
  }

  /// The affected node; empty if not known yet.
  public String victim() {
    return victim;
  }

  LabNode node() {
    return lab.node(victim);
  }

  void affect(LabNode node) {
    victim = node.name();
  }

  <T> T any(List<T> choices) throws IOException {
    if (choices.isEmpty()) {
      throw new IOException("there is no such node in this cluster");
    }
    return choices.get(random.nextInt(choices.size()));
  }

  /// Creates the customers' service, and waits until it runs.
  void openShop(int replicas) throws IOException {
    lab.remove(SHOP);
    lab.create(shop(replicas, RELEASE, "pause"));
    lab.await(ClusterCondition.converged(SHOP), PATIENCE);
  }

  private static JsonObject shop(int replicas, List<String> command, String failureAction) {
    return ProcessServiceSpec.of(SHOP, replicas, command)
        .restartDelay(Duration.ofSeconds(1))
        .publish(PORT)
        .with(
            "UpdateConfig",
            """
            {"Parallelism": 1, "Delay": 2000000000, "Order": "stop-first",
             "FailureAction": "%s", "Monitor": 1000000000}
            """
                .formatted(failureAction))
        .spec();
  }

  /// Rolls out a release of the shop that runs a shell's line. Failures don't stop the update.
  void release(int replicas, String line) throws IOException {
    var spec = shop(replicas, List.of("sh", "-c", line), "continue");
    lab.ask(client -> {
      var now = client.object("/services/" + SHOP);
      var version = Json.number(now, "Version.Index", 0);
      return client.post("/services/%s/update?version=%d".formatted(SHOP, version), spec);
    });
  }

  /// Injects a fault that lasts until the exercise is over.
  void inject(Fault fault, LabNode node, Map<String, String> options) throws IOException {
    injections.add(
        fault.inject(
            new FaultTarget(lab, node, FaultCatalogue.options(fault, options), FAULT_MAX, random)));
  }

  /// Ends the latest fault early.
  void undoLast() throws IOException {
    injections.removeLast().end();
  }

  /// Crashes all managers but the affected node, and wipes their disks for good.
  void destroyOtherManagers() throws IOException {
    var left = lab.managers().size();
    for (var manager : lab.managers().stream().filter(each -> !each.equals(node())).toList()) {
      destroy(manager);
      if (--left == lab.managers().size() / 2 + 1) {
        // After a write by a bare majority, the survivor has every acknowledged write.
        var before = acknowledged.getAsLong();
        lab.await("a write is acknowledged", PATIENCE, () -> acknowledged.getAsLong() > before);
      }
    }
  }

  /// Backs the cluster up to [#backup], then replaces every node by an empty one. Customers write
  /// nothing in between, so a restore loses no order.
  void destroyCluster() throws IOException {
    var leader = lab.leader(PATIENCE);
    ordering.lock();
    try (var client = leader.client(BackupFile.TIMEOUT_SECONDS)) {
      var _ = new BackupFile(backup(lab)).save(client, PASSPHRASE.getBytes(StandardCharsets.UTF_8));
      for (var node : lab.nodes()) {
        destroy(node);
      }
    } finally {
      ordering.unlock();
    }
    for (var _ : lab.nodes()) {
      undoLast();
    }
  }

  /// Backs the database up, and destroys the affected node a while later. When the exercise is
  /// over, an empty node takes its place.
  void destroyDatabase() throws IOException, InterruptedException {
    var database = new ExerciseDatabase(lab);
    database.backUp();
    sleep(Duration.ofSeconds(10), Duration.ofSeconds(10));
    if (!isOver()) {
      var lost = "/nodes/" + Json.text(lab.object("/nodes/" + victim), "ID");
      injections.add(() -> lab.rejoin(victim));
      injections.add(() -> lab.ask(client -> client.deleteIfPresent(lost + "?force=true")));
      var backupAge = Duration.between(database.lastBackup(), Instant.now());
      destroy(node());
      database.nodeIsLost("backup", backupAge);
    }
  }

  /// Gives the database a standby, and cuts the affected node off a while later.
  void cutOffDatabase() throws IOException, InterruptedException {
    var database = new ExerciseDatabase(lab);
    database.addStandby();
    sleep(Duration.ofSeconds(10), Duration.ofSeconds(10));
    if (!isOver()) {
      var age = Times.duration(database.standby().getAge());
      inject(FaultCatalogue.find("partition").orElseThrow(), node(), Map.of());
      database.nodeIsLost("standby", age);
    }
  }

  /// The file that an exercise backs the cluster up to.
  public static Path backup(Lab lab) {
    return lab.directory().resolve("exercise.backup");
  }

  /// The lock that customers hold while they write. Any thread may use it.
  Lock ordering() {
    return ordering;
  }

  private void destroy(LabNode node) throws IOException {
    inject(FaultCatalogue.find("crash").orElseThrow(), node, Map.of());
    node.machine().node().removeTasks();
    try (var entries = Files.newDirectoryStream(node.data())) {
      for (var entry : entries) {
        FileTree.delete(entry);
      }
    }
  }

  /// Waits for `least` and a random part of `jitter`, or until the exercise is over.
  void sleep(Duration least, Duration jitter) throws InterruptedException {
    over.await(least.toMillis() + random.nextLong(jitter.toMillis() + 1), TimeUnit.MILLISECONDS);
  }

  boolean isOver() {
    return over.getCount() == 0;
  }

  /// Marks the exercise as over, which ends [#sleep]. Any thread may call this.
  void end() {
    over.countDown();
  }

  void undo() {
    for (var injection : injections.reversed()) {
      try {
        injection.end();
      } catch (IOException e) {
        lab.note("a fault could not be undone: " + e.getMessage());
      }
    }
    injections.clear();
  }

  /// Ids of the shop's wanted and running tasks, by the cluster's state.
  ///
  /// @param node only tasks on this node; empty for all
  List<String> shopTasks(String node) throws IOException {
    var filters = new HashMap<String, List<String>>();
    filters.put("service", List.of(SHOP));
    filters.put("desired-state", List.of("running"));
    if (!node.isEmpty()) {
      filters.put("node", List.of(node));
    }
    return lab.list(RequestTarget.of("/tasks").filters(filters).toString()).asList().stream()
        .filter(task -> Json.text(task, "Status.State").equals("running"))
        .map(task -> Json.text(task, "ID"))
        .toList();
  }
}
