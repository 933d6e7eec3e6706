package dev.skein.manager.capacity.pack;

import dev.skein.manager.node.NodeNames;
import dev.skein.manager.plan.MeasuredDemand;
import dev.skein.manager.plan.schedule.NodeRequirements;
import dev.skein.model.node.NodeStates;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeAvailability;
import dev.skein.proto.v1.NodeRole;
import dev.skein.proto.v1.VolumeInventory;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.Locale;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/// A node with the units that the plan has placed on it so far.
final class Bin {
  /// The share at which a node is full, with room for rounding errors.
  static final double FULL = 1 + 1e-9;

  final Node node;
  final String name;
  final double cpus;
  final double memoryBytes;
  final LoadProfile load;
  final @Nullable VolumeInventory disk;
  final Set<PlacementUnit> items = new LinkedHashSet<>();

  /// The units that bring volumes.
  final Set<PlacementUnit> incoming = new HashSet<>();

  /// The names of the node's volumes.
  final Set<String> volumes = new HashSet<>();

  /// The volumes that no replica would take along.
  final Set<String> leftVolumes = new TreeSet<>();

  /// Whether the node may get replicas.
  boolean isOpen;

  /// Whether replicas move to the node only if they fit nowhere else.
  boolean isHeldBack;

  /// Whether the node gives up replicas because it is overloaded.
  boolean isRelieved;

  /// The reason why the node must stay, however much room the other nodes have.
  @Nullable String keeper;

  Bin(Node node, LoadProfile own, @Nullable VolumeInventory disk) {
    this.disk = disk;
    this.node = node;
    this.name = NodeNames.of(node);
    this.cpus = Math.max(1, node.getDescription().getResources().getNanoCpus()) / 1e9;
    this.memoryBytes = (double) Math.max(1, node.getDescription().getResources().getMemoryBytes());
    this.load = own;
  }

  String id() {
    return node.getId();
  }

  /// Adds an item that runs here before any move.
  void settle(PlacementUnit item) {
    item.bin = this;
    items.add(item);
    load.add(item.load, 1);
  }

  boolean isReady() {
    return NodeStates.isReady(node);
  }

  /// Whether the node's tasks stay unless the plan moves them.
  boolean isUp() {
    return isReady() && !NodeRequirements.isDrained(node);
  }

  boolean isPaused() {
    return node.getSpec().getAvailability() == NodeAvailability.NODE_AVAILABILITY_PAUSE;
  }

  boolean isManager() {
    return node.hasManagerStatus() || node.getSpec().getRole() == NodeRole.NODE_ROLE_MANAGER;
  }

  int replicas() {
    return items.stream().mapToInt(item -> item.home == null ? 0 : item.tasks.size()).sum();
  }

  /// Marks the node as one that must stay. The first reason counts.
  void keep(String reason) {
    keeper = keeper == null ? reason : keeper;
  }

  /// The share of the node that would be used at a position, with a further load.
  double share(LoadProfile more, int position) {
    return (load.values[position] + more.values[position])
        / (position < load.steps() ? cpus : memoryBytes);
  }

  /// The position at which the node would be fullest.
  int worst(LoadProfile more) {
    var cpu = load.peakWith(more, 0);
    var memory = load.peakWith(more, load.steps());
    return share(more, cpu) > share(more, memory) ? cpu : memory;
  }

  /// Returns the share at the peaks of the two loads, which is at most the share at [#worst].
  double estimate(LoadProfile more) {
    var cpu = higherSum(more, load.cpuPeak(), more.cpuPeak()) / cpus;
    var memory = higherSum(more, load.memoryPeak(), more.memoryPeak()) / memoryBytes;
    return cpu > memory ? cpu : memory;
  }

  private double higherSum(LoadProfile more, int first, int second) {
    var a = load.values[first] + more.values[first];
    var b = load.values[second] + more.values[second];
    return a > b ? a : b;
  }

  /// Describes the node's shortage, for example `0.40 CPUs at Monday 14:00 UTC`.
  String lack(LoadProfile more, MeasuredDemand demand) {
    var position = worst(more);
    var excess = share(more, position) - 1;
    var amount =
        position < load.steps()
            ? String.format(Locale.ROOT, "%.2f CPUs", Math.ceil(excess * cpus * 100 - 1e-6) / 100)
            : (long) Math.ceil(excess * memoryBytes / (1 << 20)) + " MiB of memory";
    return amount + " at " + demand.stepNames().get(position % load.steps());
  }
}
