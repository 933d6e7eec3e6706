package dev.skein.bench.swarm;

import com.google.gson.JsonElement;
import com.google.gson.JsonParser;
import dev.skein.bench.Figures;
import dev.skein.bench.cluster.LocalCluster;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.RequestTarget;
import dev.skein.cli.dev.DevNode;
import dev.skein.cli.format.Json;
import dev.skein.common.time.RealTime;
import dev.skein.common.time.Times;
import dev.skein.host.net.Namespace;
import dev.skein.host.process.Programs;
import dev.skein.model.network.Networks;
import dev.skein.proto.v1.MigrateTaskRequest;
import dev.skein.proto.v1.VolumeJobList;
import dev.skein.worker.sandbox.Guest;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.Callable;
import java.util.concurrent.atomic.AtomicLong;

/// Virtual machines beside the same QEMU started by hand.
///
/// Arguments: parts (`start,traffic,migrate,base`), rounds (3).
@RealTime
public final class VmBench {
  private static final String SKEIN = "Skein";
  private static final String BARE = "QEMU";
  private static final String BARE_TLS = "QEMU with TLS";
  private static final int BASE_MEGABYTES = 100;
  private static final String FILL =
      "dd if=/dev/urandom of=/data/old bs=1M count=32 conv=fsync status=none";
  private static final String BUSY =
      "while dd if=/dev/urandom of=/tmp/f bs=1M count=16 conv=notrunc; do :; done & while dd"
          + " if=/dev/urandom of=/data/f bs=1M count=1 conv=notrunc,fsync; do sleep 0.1; done";

  private final SwarmUnderTest swarm;
  private final EngineClient api;
  private final String parts;
  private final List<DevNode> workers;

  /// The samples by row, and then by contender.
  private final Map<String, Map<String, List<Double>>> rows = new LinkedHashMap<>();

  private VmBench(SwarmUnderTest swarm, EngineClient api, String parts) throws IOException {
    this.swarm = swarm;
    this.api = api;
    this.parts = parts;
    workers = swarm.nodes().subList(1, 3);
  }

  /// Runs the chosen parts.
  public static void main(String[] args) throws Exception {
    var parts = args.length > 0 ? args[0] : "start,traffic,migrate,base";
    var rounds = args.length > 1 ? Integer.parseInt(args[1]) : 3;
    Figures.printHost();
    try (var swarm = new SwarmUnderTest(Path.of(LocalCluster.launcher()))) {
      swarm.start(1, 2);
      try (var api = swarm.nodes().getFirst().client()) {
        var bench = new VmBench(swarm, api, parts);
        if (!parts.equals("base")) {
          bench.compare(rounds);
        }
        if (parts.contains("base")) {
          bench.base();
        }
      }
    }
    Figures.print("load at the end", Figures.load());
  }

  private void compare(int rounds) throws Exception {
    var image = Guest.SMALL.push(swarm.sandbox());
    for (var node : workers) {
      SwarmUnderTest.pull(node, image);
    }
    api.post("/networks/create", JsonParser.parseString("{Name: net, Driver: overlay}"));
    try (var peer = new Replicas(swarm, Duration.ofSeconds(1))) {
      peer.placeOn(swarm.nodes().getFirst());
      peer.set("TaskTemplate", "Networks", "[{Target: net}]");
      peer.create(1);
      var template = skein(image, peer.namespace());
      var emulated = template.command().stream().anyMatch(word -> word.startsWith("tcg"));
      Figures.print("accelerator", emulated ? "none: this machine EMULATES its guests" : "KVM");
      report("first on new daemons: ");
      for (var round = 0; round < rounds; round++) {
        bare(template);
        var _ = skein(image, peer.namespace());
      }
      report("");
    }
  }

  private BareQemu.Template skein(String image, Namespace peer) throws Exception {
    var begin = System.nanoTime();
    create(image, 1, "node.role==worker", "Networks: [{Target: net}], VM: {}");
    Replicas.await(api, begin, () -> !running().isEmpty());
    if (parts.contains("start")) {
      add("start, until the task runs, ms", SKEIN, (System.nanoTime() - begin) / 1e6);
    }
    var task = running().getFirst();
    var network = Json.array(task, "NetworksAttachments").get(0);
    var guest =
        new GuestClient(peer, Networks.bare(Json.array(network, "Addresses").get(0).getAsString()));
    startAndTraffic(SKEIN, guest, begin);
    var directory = swarm.sandbox().directory().resolve("bare");
    var template = BareQemu.Template.of(qemus(task).getFirst(), Guest.SMALL.disk(), directory);
    migrations(guest, Map.of(SKEIN, this::migrate));
    remove();
    return template;
  }

  private void bare(BareQemu.Template template) throws Exception {
    var begin = System.nanoTime();
    try (var machine = new BareQemu(template, swarm.hub(), workers.getFirst())) {
      startAndTraffic(BARE, machine.client(), begin);
      machine.bridge();
      var ways = new LinkedHashMap<String, Callable<GuestClient.Pause>>();
      for (var who : List.of(BARE, BARE_TLS)) {
        ways.put(
            who,
            () ->
                machine.migrate(
                    workers.get(1 - workers.indexOf(machine.node())), who.equals(BARE_TLS)));
      }
      migrations(machine.client(), ways);
    }
  }

  private void startAndTraffic(String who, GuestClient guest, long begin) throws IOException {
    var _ = guest.bootId();
    if (parts.contains("start")) {
      add("start, ms (target 1.1)", who, (System.nanoTime() - begin) / 1e6);
    }
    if (parts.contains("traffic")) {
      add("traffic from the guest, MB/s (target 0.85)", who, guest.download());
      add("traffic to the guest, MB/s (target 0.85)", who, guest.upload());
    }
  }

  private void migrations(GuestClient guest, Map<String, Callable<GuestClient.Pause>> ways)
      throws Exception {
    if (!parts.contains("migrate")) {
      return;
    }
    for (var load : List.of("idle", "busy")) {
      if (load.equals("idle")) {
        guest.run(FILL);
      } else {
        guest.runInBackground(BUSY);
        guest.run("until [ \"$(stat -c %s /tmp/f 2>&1)\" = 16777216 ]; do sleep 0.1; done");
      }
      for (var way : ways.entrySet()) {
        var seen = guest.watch(way.getValue());
        add(load + " guest, gap at the switch, ms (target 1.5)", way.getKey(), seen.gapAtSwitch());
        add(load + " guest, longest gap, ms", way.getKey(), seen.longestGap());
        add(load + " guest, reported pause, ms", way.getKey(), seen.reported());
        add(load + " guest, migration, ms (target 1.3)", way.getKey(), seen.duration());
      }
    }
  }

  /// Migrates to the other worker.
  private GuestClient.Pause migrate() throws IOException {
    var none = VolumeJobList.getDefaultInstance();
    var request = MigrateTaskRequest.getDefaultInstance();
    var unswitched = new AtomicLong(System.nanoTime());
    var job = api.post("/skein/v1/tasks/vm/migrate", request, none).getJobs(0).getJob();
    var done = MoveMethods.awaitJob(api, job, unswitched::set);
    return new GuestClient.Pause(Times.duration(done.getPause()).toNanos() / 1e6, unswitched.get());
  }

  /// The guest is a boot sector that halts, on a disk of random bytes.
  private void base() throws IOException {
    var disk = new byte[BASE_MEGABYTES << 20];
    new SplittableRandom(1).nextBytes(disk);
    System.arraycopy(new byte[] {(byte) 0xf4, (byte) 0xeb, (byte) 0xfd}, 0, disk, 0, 3);
    System.arraycopy(new byte[] {0x55, (byte) 0xaa}, 0, disk, 510, 2);
    var directory = swarm.sandbox().directory();
    Files.write(Files.createDirectory(directory.resolve("disk")).resolve("raw"), disk);
    var layer = directory.resolve("base.tar");
    Programs.output("tar", "-cf", layer.toString(), "-C", directory.toString(), "disk");
    var image = swarm.sandbox().registry().push("base", "1", Map.of(), List.of(layer));
    // The workers may still be removing the other parts' disks.
    var node = swarm.nodes().getFirst();
    var before = megabytes(node);
    for (var replicas : List.of(1, 10)) {
      create(image, replicas, "node.hostname==" + node.name(), "VM: {MemoryBytes: 33554432}");
      Replicas.await(api, System.nanoTime(), () -> running().size() == replicas);
      Figures.print(
          "disk for %d x an image of %d MB".formatted(replicas, BASE_MEGABYTES),
          "%.1f MB".formatted(megabytes(node) - before));
      remove();
    }
  }

  /// What a node's daemon and its containerd keep on the disk.
  private double megabytes(DevNode node) throws IOException {
    var containerd = swarm.sandbox().containerd(node.name()).server().directory();
    var lines = Programs.output("du", "-skxc", node.data().toString(), containerd.toString());
    return Long.parseLong(lines.lines().toList().getLast().split("\t", 2)[0]) / 1024.0;
  }

  private void create(String image, int replicas, String constraint, String more)
      throws IOException {
    var spec =
        """
        {Name: vm, Mode: {Replicated: {Replicas: %d}}, TaskTemplate: {Runtime: vm,
         ContainerSpec: {Image: '%s', StopGracePeriod: 1}, Placement: {Constraints: ['%s']}, %s}}
        """
            .formatted(replicas, image, constraint, more);
    // The daemon may have ended the idle connection.
    api.close();
    api.post("/services/create", JsonParser.parseString(spec));
  }

  private void remove() throws IOException {
    var tasks = running();
    api.delete("/services/vm");
    Replicas.await(
        api,
        System.nanoTime(),
        () -> tasks.stream().allMatch(task -> qemus(task).isEmpty()) && isRemoved());
  }

  private boolean isRemoved() throws IOException {
    return api.list("/tasks").asList().stream()
        .noneMatch(task -> Json.text(task, "Spec.Runtime").equals("vm"));
  }

  private List<JsonElement> running() throws IOException {
    return api.list(RequestTarget.of("/tasks").filter("service", "vm")).asList().stream()
        .filter(task -> Json.text(task, "Status.State").equals("running"))
        .toList();
  }

  private static List<ProcessHandle> qemus(JsonElement task) {
    var start = "\\S*qemu-system\\S* -name %s .*".formatted(Json.text(task, "ID"));
    return ProcessHandle.allProcesses()
        .filter(process -> process.info().commandLine().orElse("").matches(start))
        .toList();
  }

  private void add(String row, String who, double value) {
    rows.computeIfAbsent(row, _ -> new LinkedHashMap<>())
        .computeIfAbsent(who, _ -> new ArrayList<>())
        .add(value);
  }

  /// Prints and forgets the samples.
  private void report(String prefix) {
    rows.forEach((row, samples) -> {
      var own = samples.getOrDefault(SKEIN, List.of());
      var text = new StringBuilder(SKEIN + " " + spread(own));
      samples.forEach((who, values) -> {
        var ours = Figures.median(own);
        var theirs = Figures.median(values);
        if (!who.equals(SKEIN)) {
          text.append(
              "; %s %s: %.2f x, %+.0f"
                  .formatted(who, spread(values), ours / theirs, ours - theirs));
        }
      });
      Figures.print(prefix + row, text.toString());
    });
    rows.clear();
  }

  private static String spread(List<Double> values) {
    var median = "%.0f".formatted(Figures.median(values));
    return values.size() == 1
        ? median
        : "%s (%.0f to %.0f)".formatted(median, Figures.percentile(values, 0), Figures.max(values));
  }
}
