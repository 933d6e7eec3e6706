package dev.skein.bench.assign;

import com.google.gson.JsonParser;
import com.google.gson.JsonPrimitive;
import dev.skein.bench.Figures;
import dev.skein.bench.cluster.LocalCluster;
import dev.skein.cli.dev.DevNode;
import dev.skein.cli.dev.ProcessServiceSpec;
import dev.skein.cli.format.Json;
import dev.skein.common.time.RealTime;
import dev.skein.common.time.Wait;
import dev.skein.host.process.MemoryUse;
import dev.skein.node.process.OpenFiles;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.LongAdder;

/// Measures the leader of three managers and kills it, first with a tenth of the simulated workers
/// and then with all. Each worker has nine plain tasks. Up to 1,000 have a tenth, of a service with
/// a published port and an overlay network, so that service's tables grow with the cluster.
///
/// Arguments: workers (1,000), idle seconds (20), heartbeat seconds (the cluster's default).
@RealTime
public final class AssignBench {
  private static final int PLAIN_TASKS_PER_WORKER = 9;
  private static final int PLAIN_STEP = 9_000;
  private static final int WEB_STEP = 100;
  // Every worker holds this service's table, and here all workers share one heap.
  private static final int WEB_REPLICAS_MAX = 1_000;
  // Places at the leader's port that the other managers and the joining workers take.
  private static final int MANAGER_CONNECTIONS = 50;
  private static final int SETTLE_SECONDS = 5;
  private static final int LOOK_AGAIN_MS = 250;

  private final LocalCluster cluster;
  private final SimulatedFleet fleet;
  private int plainReplicas;
  private int webReplicas;

  private AssignBench(LocalCluster cluster, SimulatedFleet fleet) {
    this.cluster = cluster;
    this.fleet = fleet;
  }

  /// Runs the measurements. Fails if a worker is called down or a task is replaced.
  public static void main(String[] args) throws Exception {
    var workers = args.length > 0 ? Integer.parseInt(args[0]) : 1_000;
    var idleSeconds = args.length > 1 ? Integer.parseInt(args[1]) : 20;
    // The managers inherit this process's limit.
    var workersMax = OpenFiles.here().rpcConnections() - MANAGER_CONNECTIONS;
    if (workers > workersMax) {
      throw new IOException(
          "the open file limit lets a manager accept %d workers, not %d: raise it (ulimit -Hn)"
              .formatted(workersMax, workers));
    }
    Figures.printHost();
    try (var cluster = LocalCluster.start(3, 0);
        var fleet = SimulatedFleet.join(cluster, workers / 10)) {
      var bench = new AssignBench(cluster, fleet);
      if (args.length > 2) {
        bench.setHeartbeat(Duration.ofSeconds(Integer.parseInt(args[2])));
      }
      bench.createServices();
      var small = bench.measure(idleSeconds);
      cluster.restart(bench.killLeader(small));
      fleet.growTo(cluster, workers);
      var figures = bench.measure(idleSeconds);
      try {
        bench.killLeader(figures);
      } finally {
        figures.forEach((what, large) -> {
          var before = small.getOrDefault(what, 0.0);
          Figures.print(what, "%.1f; %.1f (%.1f x)".formatted(before, large, large / before));
        });
      }
    }
    Figures.print("load at the end", Figures.load());
  }

  private void setHeartbeat(Duration period) throws IOException {
    try (var client = cluster.leader().client()) {
      var swarm = client.object("/swarm");
      Json.set(swarm, "Spec.Dispatcher.HeartbeatPeriod", period.toNanos());
      client.post("/swarm/update?version=" + Json.text(swarm, "Version.Index"), swarm.get("Spec"));
    }
  }

  private void createServices() throws IOException {
    var network = "{Name: net, Driver: overlay, IPAM: {Config: [{Subnet: '10.89.0.0/16'}]}}";
    var container = "{Runtime: container, ContainerSpec: {Image: '127.89.0.1/web'}}";
    var web = new ProcessServiceSpec(SimulatedFleet.service("web", 0)).publish(0);
    web.with("TaskTemplate", container).with("TaskTemplate", "{Networks: [{Target: net}]}");
    try (var client = cluster.leader().client()) {
      client.post("/networks/create", JsonParser.parseString(network));
      client.post("/services/create", web.spec());
      client.post("/services/create", SimulatedFleet.service("plain", 0));
    }
  }

  private Map<String, Double> measure(int idleSeconds) throws Exception {
    var leader = cluster.leader();
    requireNoWorkerDown(leader, Instant.now());
    while (plainReplicas < fleet.size() * PLAIN_TASKS_PER_WORKER) {
      plainReplicas = Math.min(plainReplicas + PLAIN_STEP, fleet.size() * PLAIN_TASKS_PER_WORKER);
      scale(leader, "plain", plainReplicas);
    }
    var allWebReplicas = Math.min(fleet.size(), WEB_REPLICAS_MAX);
    // Every worker hears of each replica, and here a thousand workers share one core for that.
    while (webReplicas < allWebReplicas - 1) {
      webReplicas = Math.min(webReplicas + WEB_STEP, allWebReplicas - 1);
      scale(leader, "web", webReplicas);
    }
    Wait.sleep(Duration.ofSeconds(SETTLE_SECONDS));
    var sent = countSentBytes();
    scale(leader, "web", ++webReplicas);
    Wait.sleep(Duration.ofSeconds(SETTLE_SECONDS));
    var sentForReplica = sent.sum();

    var process = leader.process().orElseThrow();
    var before = process.info().totalCpuDuration().orElseThrow();
    Wait.sleep(Duration.ofSeconds(idleSeconds));
    var used = process.info().totalCpuDuration().orElseThrow().minus(before);
    if (!cluster.leader().equals(leader)) {
      throw new IOException("the leader changed during the measurement");
    }
    var figures = new LinkedHashMap<String, Double>();
    figures.put("sent for one more replica, KB", sentForReplica / 1e3);
    figures.put("idle leader, % of a core", used.toMillis() / 10.0 / idleSeconds);
    figures.put("its anonymous memory, MB", new MemoryUse(process.pid()).anonymousBytes() / 1e6);
    figures.put("its live heap, MB", Figures.liveHeapBytes(process.pid()) / 1e6);
    return figures;
  }

  /// Counts the bytes that the workers receive from now on, except heartbeats.
  private LongAdder countSentBytes() {
    var sent = new LongAdder();
    for (var agent : fleet.agents()) {
      agent.hooks().onMessage(each -> sent.add(each.hasHeartbeat() ? 0 : each.getSerializedSize()));
    }
    return sent;
  }

  private static void scale(DevNode manager, String name, int replicas) throws IOException {
    try (var client = manager.client()) {
      var service = client.object("/services/" + name);
      Json.set(service, "Spec.Mode.Replicated.Replicas", replicas);
      var version = Json.text(service, "Version.Index");
      var start = System.nanoTime();
      client.post("/services/" + name + "/update?version=" + version, service.get("Spec"));
      LocalCluster.await(
          name + " does not run",
          LOOK_AGAIN_MS,
          () -> LocalCluster.running(client, name) == replicas);
      printSince(start, "%s scaled to %d running tasks".formatted(name, replicas));
    }
  }

  /// Adds the figures of the reconnection, and returns the killed manager.
  private DevNode killLeader(Map<String, Double> figures) throws Exception {
    // The full collection may have cost the leader its office.
    Wait.sleep(Duration.ofSeconds(SETTLE_SECONDS));
    fleet.awaitConnected();
    var leader = cluster.leader();
    var survivor = cluster.managerBeside(leader);
    var tasks = fleet.tasks();
    // Each session begins with the node's own object.
    var returned = ConcurrentHashMap.<String>newKeySet();
    fleet.agents().forEach(agent -> agent.hooks().onNode(node -> returned.add(node.getId())));
    var sent = countSentBytes();
    var killedAt = Instant.now();
    var start = System.nanoTime();
    leader.signalDaemon("KILL");
    LocalCluster.await("not all workers return", () -> returned.size() == fleet.size());
    fleet.awaitConnected();
    printSince(start, "all workers are back after the leader's death");
    try (var client = survivor.client()) {
      // Only then has the new leader begun to judge nodes.
      LocalCluster.await(
          "the dead leader is not called down",
          LOOK_AGAIN_MS,
          () -> Json.text(client.object("/nodes/" + leader.name()), "Status.State").equals("down"));
    }
    printSince(start, "the dead leader is down");
    Wait.sleep(Duration.ofSeconds(SETTLE_SECONDS));
    figures.put("sent after the leader's death, KB", sent.sum() / 1e3);
    var hasAllEvents = requireNoWorkerDown(survivor, killedAt);
    if (tasks.size() != plainReplicas + webReplicas || !tasks.equals(fleet.tasks())) {
      throw new IOException("tasks were replaced");
    }
    Figures.print(
        "workers called down; tasks replaced",
        (hasAllEvents ? "none" : "none in the last events") + "; none of " + tasks.size());
    return leader;
  }

  /// Reads all events that the managers still have. Returns whether they begin before `since`,
  /// which they may not after thousands of workers have reconnected.
  private static boolean requireNoWorkerDown(DevNode manager, Instant since) throws Exception {
    try (var client = manager.client()) {
      var body = client.stream("/events?since=1&until=" + Instant.now().getEpochSecond()).body();
      var events = new Json.Sequence(new InputStreamReader(body, StandardCharsets.UTF_8));
      var event = events.next();
      var hasAll = event != null && Json.number(event, "time", 0) < since.getEpochSecond();
      for (; event != null; event = events.next()) {
        var attributes = Json.make(event.getAsJsonObject(), "Actor.Attributes");
        if (new JsonPrimitive("down").equals(attributes.get("state.new"))
            && Json.text(attributes, "name").startsWith("simulated-")) {
          throw new IOException("a worker was called down: " + event);
        }
      }
      return hasAll;
    }
  }

  private static void printSince(long startNanos, String what) {
    Figures.print(what, "%.1f s".formatted((System.nanoTime() - startNanos) / 1e9));
  }
}
