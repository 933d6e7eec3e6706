package dev.skein.bench.plan;

import dev.skein.bench.Figures;
import dev.skein.bench.dashboard.FullHistory;
import dev.skein.common.time.RealTime;
import dev.skein.host.file.FileTree;
import dev.skein.manager.capacity.pack.UsageConsolidation;
import dev.skein.manager.capacity.usage.DemandProfileReader;
import dev.skein.manager.capacity.usage.UsageStore;
import dev.skein.manager.plan.MeasuredDemand;
import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.ConsolidationQuery;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeRole;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.VolumeInventory;
import dev.skein.state.ClusterState;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.Comparator;
import java.util.DoubleSummaryStatistics;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.function.IntToDoubleFunction;
import java.util.function.ToDoubleBiFunction;
import java.util.function.ToDoubleFunction;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/// Measures the plan of a consolidation by usage on generated fleets: its time, and the nodes that
/// it keeps against a lower bound. The real planners have placed the replicas. Times are processor
/// time, which on an idle machine is at least the elapsed time.
///
/// Arguments: nodes (100), services (1,000), seeds (2).
@RealTime
public final class PackBench {
  private static final int HOURS = 168;
  private static final double GIB = 1 << 30;
  private static final Duration WEEK = Duration.ofHours(HOURS);
  private static final double OWN_CPUS = 0.2;
  private static final double OWN_BYTES = GIB;

  /// The shares of the fleet's CPUs and memory are those of the services' peaks, added up.
  private enum Shape {
    DAY_AND_NIGHT(0.5, 0.15),
    MEMORY_BOUND(0.2, 0.4),
    MIXED_NODES(0.4, 0.2),
    RULES_AND_VOLUMES(0.45, 0.3);

    final double cpus;
    final double memory;

    Shape(double cpus, double memory) {
      this.cpus = cpus;
      this.memory = memory;
    }
  }

  private final Random random;
  private final Shape shape;
  private final ClusterState state;
  private final Map<String, MeasuredDemand.Profile> replicas = new HashMap<>();
  private final Map<String, MeasuredDemand.Profile> ownLoads = new HashMap<>();
  private final Map<String, VolumeInventory> disks = new HashMap<>();

  /// Prints one line per figure.
  public static void main(String[] args) throws IOException {
    var nodes = args.length > 0 ? Integer.parseInt(args[0]) : 100;
    var services = args.length > 1 ? Integer.parseInt(args[1]) : 1_000;
    var seeds = args.length > 2 ? Integer.parseInt(args[2]) : 2;
    Figures.printHost();
    for (var shape : Shape.values()) {
      for (var seed = 0; seed < seeds; seed++) {
        new PackBench(shape, nodes, services, 10, seed).plan();
        new PackBench(shape, nodes, services, 3, seed).plan();
      }
    }
    new PackBench(Shape.DAY_AND_NIGHT, nodes, services, 3, 0).readHistory();
    Figures.print("load at the end", Figures.load());
  }

  /// @param each the average number of a service's replicas
  private PackBench(Shape shape, int nodes, int services, int each, int seed) {
    this.shape = shape;
    this.random = new Random(seed);
    var cluster = new PlannedCluster(nodes, this::equip);
    cluster.create(IntStream.range(0, services).mapToObj(i -> service(i, each)).toList());
    cluster.settle();
    cluster.runAll();
    this.state = cluster.state();
    var cpus =
        state.nodes().values().stream().mapToDouble(PackBench::cpus).sum() / state.tasks().size();
    var memory =
        state.nodes().values().stream().mapToDouble(PackBench::memory).sum() / state.tasks().size();
    for (var service : state.services().values()) {
      replicas.put(
          service.getId(), profile(shape.cpus * cpus * weight(), shape.memory * memory * weight()));
    }
    for (var node : state.nodes().values()) {
      ownLoads.put(
          node.getId(),
          new MeasuredDemand.Profile(hours(_ -> OWN_CPUS), hours(_ -> OWN_BYTES), WEEK));
      var disk = VolumeInventory.newBuilder().setFreeBytes(500L << 30);
      for (var group : VolumeGroup.allOn(state, node.getId())) {
        group
            .volumes()
            .forEach(name ->
                disk.addVolumesBuilder().setName(name).setBytes(random.nextLong(20L << 30)));
      }
      disks.put(node.getId(), disk.build());
    }
  }

  private void equip(Node.Builder node, int number) {
    var cpus = shape == Shape.MIXED_NODES ? 8L << random.nextInt(3) : 16;
    var description = node.getDescriptionBuilder().setFeatureLevel(FeatureLevels.PROGRAM);
    description
        .getResourcesBuilder()
        .setNanoCpus(cpus * 1_000_000_000)
        .setMemoryBytes(cpus * (4L << 30));
    node.getSpecBuilder()
        .putLabels("zone", "zone-" + number % 3)
        .putLabels("disk", random.nextBoolean() ? "ssd" : "hdd")
        .setRole(number < 3 ? NodeRole.NODE_ROLE_MANAGER : NodeRole.NODE_ROLE_WORKER);
  }

  private ServiceSpec service(int number, int each) {
    var spec = ServiceSpec.newBuilder().setName("service-" + number);
    spec.getModeBuilder().getReplicatedBuilder().setReplicas(random.nextInt(1, 2 * each));
    var task = spec.getTaskTemplateBuilder().setRuntime("process");
    var placement = task.getPlacementBuilder();
    switch (shape == Shape.RULES_AND_VOLUMES ? number % 10 : -1) {
      case 0 -> placement.addConstraints("node.labels.disk==ssd");
      case 1 ->
          placement
              .addPreferencesBuilder()
              .getSpreadBuilder()
              .setSpreadDescriptor("node.labels.zone");
      case 2 -> placement.setMaxReplicas(1);
      case 3 ->
          task.getContainerSpecBuilder()
              .addMountsBuilder()
              .setType(MountType.MOUNT_TYPE_VOLUME)
              .setSource("data-" + number + "-{{.Task.Slot}}")
              .setTarget("/data");
      default -> {}
    }
    return spec.build();
  }

  /// Log-normal with a mean of about 1: most replicas are small, and a few are up to 12 times that.
  private double weight() {
    return Math.min(12, Math.exp(random.nextGaussian() - 0.5));
  }

  /// Two thirds of the services peak around 14:00, and the others around 02:00.
  private MeasuredDemand.Profile profile(double cpus, double memory) {
    var peak = (random.nextInt(3) > 0 ? 14 : 2) + random.nextGaussian(0, 2);
    IntToDoubleFunction wave = hour -> 0.5 + 0.5 * Math.cos((hour - peak) * Math.PI / 12);
    return new MeasuredDemand.Profile(
        hours(hour -> cpus * (0.1 + 0.9 * wave.applyAsDouble(hour)) * random.nextDouble(0.8, 1)),
        hours(hour -> memory * (0.8 + 0.2 * wave.applyAsDouble(hour))),
        WEEK);
  }

  private static double[] hours(IntToDoubleFunction value) {
    return IntStream.range(0, HOURS).mapToDouble(value).toArray();
  }

  private static double cpus(Node node) {
    return node.getDescription().getResources().getNanoCpus() / 1e9;
  }

  private static double memory(Node node) {
    return (double) node.getDescription().getResources().getMemoryBytes();
  }

  private void plan() {
    var names = IntStream.range(0, HOURS).mapToObj(hour -> "hour " + hour).toList();
    var demand = new MeasuredDemand(names, WEEK, replicas, Map.of(), Map.of(), ownLoads, List.of());
    var start = PlannedCluster.processorNanos();
    var plan = UsageConsolidation.of(state, demand, disks, ConsolidationQuery.getDefaultInstance());
    var seconds = (PlannedCluster.processorNanos() - start) / 1e9;
    var kept = plan.getNodesList().stream().filter(node -> !node.getEmptied()).count();
    var bound =
        Math.max(
            bound(MeasuredDemand.Profile::cpus, PackBench::cpus, OWN_CPUS),
            bound(MeasuredDemand.Profile::memoryBytes, PackBench::memory, OWN_BYTES));
    Figures.print(
        "%s, %d replicas"
            .formatted(
                shape.name().toLowerCase(Locale.ROOT).replace('_', ' '), state.tasks().size()),
        "%.2f s, %d nodes, lower bound %d (%.3f), %d moves, %d problems"
            .formatted(
                seconds,
                kept,
                bound,
                (double) kept / bound,
                plan.getMovesCount(),
                plan.getProblemsCount()));
  }

  /// No plan keeps fewer nodes: the managers and the largest workers, less the largest of them all,
  /// must hold the sum of the busiest hour. This splits replicas at will, and ignores other rules.
  private int bound(
      ToDoubleBiFunction<MeasuredDemand.Profile, Integer> usage,
      ToDoubleFunction<Node> size,
      double own) {
    var sums =
        hours(hour ->
            state.tasks().values().stream()
                .mapToDouble(task ->
                    usage.applyAsDouble(
                        Objects.requireNonNull(replicas.get(task.getServiceId())), hour))
                .sum());
    var needed = MeasuredDemand.MARGIN * Arrays.stream(sums).max().orElseThrow();
    var kept = new DoubleSummaryStatistics();
    var order =
        Comparator.<Node, Boolean>comparing(node -> !isManager(node))
            .thenComparingDouble(node -> -size.applyAsDouble(node));
    for (var node : state.nodes().values().stream().sorted(order).toList()) {
      if (isManager(node) || kept.getSum() - kept.getMax() < needed) {
        kept.accept(size.applyAsDouble(node) - MeasuredDemand.MARGIN * own);
      }
    }
    return (int) kept.getCount();
  }

  private static boolean isManager(Node node) {
    return node.getSpec().getRole() == NodeRole.NODE_ROLE_MANAGER;
  }

  private void readHistory() throws IOException {
    var directory = Files.createTempDirectory("skein-bench");
    try {
      FullHistory.write(
          directory,
          Stream.concat(replicas.keySet().stream(), ownLoads.keySet().stream()).toList());
      try (var store = new UsageStore(directory)) {
        var start = PlannedCluster.processorNanos();
        var demand =
            new DemandProfileReader(store, DemandProfileReader.RANGE_MAX, Instant.now())
                .read(state)
                .demand();
        Figures.print(
            "reading %d days of %d services"
                .formatted(demand.measured().toDays(), demand.replicas().size()),
            "%.2f s".formatted((PlannedCluster.processorNanos() - start) / 1e9));
      }
    } finally {
      FileTree.delete(directory);
    }
  }
}
