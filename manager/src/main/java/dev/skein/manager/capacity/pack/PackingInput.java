package dev.skein.manager.capacity.pack;

import dev.skein.common.time.Times;
import dev.skein.manager.node.NodeNames;
import dev.skein.manager.plan.MeasuredDemand;
import dev.skein.manager.plan.schedule.NodeRequirements;
import dev.skein.manager.service.state.Slot;
import dev.skein.manager.service.state.SlotHistory;
import dev.skein.manager.service.state.UpdateStates;
import dev.skein.manager.vm.plan.MigrationRules;
import dev.skein.manager.vm.state.Migrations;
import dev.skein.manager.volume.state.Replicas;
import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.manager.volume.state.VolumeLocator;
import dev.skein.model.service.Defaults;
import dev.skein.model.service.ManualJobs;
import dev.skein.model.service.Mode;
import dev.skein.model.task.TaskStates;
import dev.skein.model.vm.Vms;
import dev.skein.proto.v1.ConsolidationQuery;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Resources;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.StoredVolume;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.TaskStatus;
import dev.skein.proto.v1.VolumeInventory;
import dev.skein.state.ClusterState;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/// Turns a state and its demand into bins and placement units, as they are before any move.
final class PackingInput {
  /// The maximum number of a service's replicas that get room although they do not run.
  private static final int EXPECTED_MAX = 1_000;

  /// The bins by node id.
  final Map<String, Bin> bins = new LinkedHashMap<>();

  /// The units that need room but do not run. Those that volumes tie to a node have a bin.
  final List<PlacementUnit> expected = new ArrayList<>();

  private final ClusterState state;
  private final MeasuredDemand demand;
  private final ConsolidationQuery query;
  private final double factor;
  private final Consumer<String> warnings;
  // The running replicas by task id, until they are in their bins.
  private final Map<String, PlacementUnit> replicas = new LinkedHashMap<>();

  PackingInput(
      ClusterState state,
      MeasuredDemand demand,
      Map<String, VolumeInventory> disks,
      ConsolidationQuery query,
      Consumer<String> warnings) {
    this.state = state;
    this.demand = demand;
    this.query = query;
    this.factor = query.getLoadFactor() > 0 ? query.getLoadFactor() : 1;
    this.warnings = warnings;
    state.nodes().values().stream()
        .sorted(Comparator.comparing(NodeNames::of).thenComparing(Node::getId))
        .forEach(node -> bins.put(node.getId(), site(node, disks.get(node.getId()))));
    state.services().values().stream().filter(each -> !each.getPendingDelete()).forEach(this::add);
    bins.values().forEach(this::addVolumes);
    for (var job : VolumeJobs.unfinished(state)) {
      var target = bins.get(job.getTargetNodeId());
      if (target != null) {
        target.keep(VolumeJobs.describe(state, job) + " has not ended");
      }
    }
    replicas.values().forEach(item -> Objects.requireNonNull(item.home).settle(item));
  }

  private Bin site(Node node, @Nullable VolumeInventory disk) {
    var own =
        LoadProfile.of(
            demand.steps(), demand.ownLoads().get(node.getId()), MeasuredDemand.MARGIN, 0, 0);
    var bin = new Bin(node, own, disk);
    bin.isOpen = bin.isUp() && !bin.isPaused() && !query.getWithoutList().contains(node.getId());
    if (bin.isOpen && !demand.ownLoads().containsKey(node.getId())) {
      warnings.accept("node %s has no history, so its own load counts as 0".formatted(bin.name));
    }
    return bin;
  }

  private void add(Service service) {
    var mode = Mode.of(service.getSpec());
    var name = service.getSpec().getName();
    var wanted = wanted(service);
    var load = load(service, wanted);
    var running = new TreeSet<Integer>();
    for (var task : state.tasksOfService(service.getId())) {
      var bin = bins.get(task.getNodeId());
      if (bin == null || !bin.isUp() || !TaskStates.isPlaced(task)) {
        continue;
      }
      if (mode.isJob()) {
        bin.keep("job %s runs on it".formatted(name));
      }
      if (mode != Mode.REPLICATED) {
        bin.load.add(load, 1);
        continue;
      }
      var item = new PlacementUnit(name + "." + task.getSlot(), List.of(task), load, bin);
      item.obstacle = obstacle(service, task, item.name);
      item.isLive = MigrationRules.canMigrate(state, task);
      replicas.put(task.getId(), item);
      running.add(task.getSlot());
    }
    var asked = NodeRequirements.of(service);
    var homes = asked.homes(state, service.getId());
    homes.forEach((slot, home) -> {
      var bin = bins.get(home.node().getId());
      // A replica's data keeps the node, unless the replica was scaled away and others remain.
      if (bin != null && !running.contains(slot) && (slot <= wanted || running.isEmpty())) {
        bin.keep("%s.%d has its volume data on this node".formatted(name, slot));
      }
    });
    for (int slot = 1, missing = Math.min(wanted - running.size(), EXPECTED_MAX);
        missing > 0;
        slot++) {
      if (!running.contains(slot)) {
        expect(service, slot, load, homes.get(slot));
        missing--;
      }
    }
  }

  /// How many tasks need room at the service's busiest time, wherever they are.
  private int wanted(Service service) {
    var spec = service.getSpec();
    if (!Defaults.isReplicated(spec)) {
      var isDue =
          Mode.of(spec) == Mode.REPLICATED_JOB && spec.hasSchedule() && !ManualJobs.isManual(spec);
      return isDue ? Math.clamp(Defaults.maxConcurrent(spec), 1, EXPECTED_MAX) : 0;
    }
    var wanted = Defaults.replicas(spec);
    var one = demand.replicas().get(service.getId());
    var all = demand.services().get(service.getId());
    if (spec.hasAutoscale() && one != null && all != null) {
      for (var step = 0; step < demand.steps(); step++) {
        var then = Math.round(factor * all.memoryBytes(step) / Math.max(1, one.memoryBytes(step)));
        wanted = Math.max(wanted, Math.min(then, spec.getAutoscale().getMax()));
      }
    }
    return Math.clamp(wanted, spec.hasAutoscale() ? 1 : 0, Integer.MAX_VALUE);
  }

  /// Returns the load of one task. Reservations are assumed to include a margin.
  private LoadProfile load(Service service, int wanted) {
    var floor = isMeasured(service) ? Resources.getDefaultInstance() : reserved(service);
    var isShared = service.getSpec().hasAutoscale() && wanted > 0;
    return LoadProfile.of(
        demand.steps(),
        (isShared ? demand.services() : demand.replicas()).get(service.getId()),
        factor * MeasuredDemand.MARGIN / (isShared ? wanted : 1),
        factor * floor.getNanoCpus() / 1e9,
        factor * floor.getMemoryBytes());
  }

  private boolean isMeasured(Service service) {
    var profile = demand.replicas().get(service.getId());
    return profile != null
        && profile.measured().compareTo(Times.duration(query.getHistory().getMinHistory())) >= 0;
  }

  private static Resources reserved(Service service) {
    return Vms.reservations(service.getSpec().getTaskTemplate());
  }

  private @Nullable String obstacle(Service service, Task task, String name) {
    var reserved = reserved(service);
    if (!isMeasured(service) && reserved.getNanoCpus() == 0 && reserved.getMemoryBytes() == 0) {
      return name + " has too little history, and reserves neither CPU nor memory";
    }
    if (UpdateStates.isRolling(service)) {
      return "service " + service.getSpec().getName() + " is being updated";
    }
    if (Migrations.isMigrating(state, task)) {
      return name + " is migrating";
    }
    if (task.getGenericResourcesCount() > 0) {
      return name + " has generic resources of this node";
    }
    if (query.getKeepVolumes() && Replicas.traits(state, service).isPinned()) {
      return name + " has its volume data on this node";
    }
    return TaskStates.isRunning(task) && SlotHistory.of(state, Slot.of(task)).filling().size() == 1
        ? null
        : name + " does not run, or is being replaced";
  }

  private void expect(
      Service service, int slot, LoadProfile load, VolumeLocator.@Nullable Home home) {
    var spec = service.getSpec();
    var task =
        Task.newBuilder()
            .setServiceId(service.getId())
            .setSpecVersion(service.getSpecVersion())
            .setSlot(slot)
            .setStatus(TaskStatus.newBuilder().setState(TaskState.TASK_STATE_RUNNING));

    var item =
        new PlacementUnit(
            (spec.hasSchedule() ? "job " : "a further replica of ") + spec.getName(),
            List.of(task.build()),
            load,
            null);

    var bin = home == null ? null : bins.get(home.node().getId());
    if (bin != null) {
      item.obstacle = item.name + " has its volume data on this node";

      item.bin = bin.isUp() ? bin : null;
    }
    expected.add(item);
  }

  /// Makes one unit of the replicas that volumes tie together.
  private void addVolumes(Bin bin) {
    var stored = new TreeMap<String, StoredVolume>();
    if (bin.disk != null) {
      bin.disk.getVolumesList().forEach(volume -> stored.put(volume.getName(), volume));
    }
    bin.volumes.addAll(stored.keySet());
    for (var volume : stored.values()) {
      if (volume.getContainersCount() > 0) {
        bin.keep(
            "container %s uses volume %s".formatted(volume.getContainers(0), volume.getName()));
      }
    }
    for (var group : VolumeGroup.allOn(state, bin.id())) {
      bin.volumes.addAll(group.volumes());
      var members =
          group.tasks().stream()
              .filter(task -> replicas.containsKey(task.getId()))
              .filter(task ->
                  Replicas.traits(state, Objects.requireNonNull(state.service(task.getServiceId())))
                      .isPinned())
              .map(task -> replicas.remove(task.getId()))
              .sorted(Comparator.comparing(member -> member.name))
              .toList();
      if (members.isEmpty()) {
        bin.leftVolumes.addAll(group.volumes());
        continue;
      }
      var item = joined(members, group, bin);
      for (var name : group.volumes()) {
        var volume = stored.remove(name);
        item.bytes += volume == null ? 0 : Math.max(0, volume.getBytes());
        item.isSizeKnown &= volume != null && volume.getBytes() >= 0;
        if (volume != null && (volume.getExternal() || volume.getContainersCount() > 0)) {
          item.obstacle = "volume %s has driver options, or a container uses it".formatted(name);
        }
      }
      bin.settle(item);
    }
    stored.values().removeIf(StoredVolume::getAnonymous);
    bin.leftVolumes.addAll(stored.keySet());
  }

  private PlacementUnit joined(List<PlacementUnit> members, VolumeGroup group, Bin bin) {
    var item =
        new PlacementUnit(
            "%s with volume %s"
                .formatted(
                    BinPacking.some(members.stream().map(member -> member.name).toList()),
                    BinPacking.some(group.volumes())),
            members.stream().map(member -> member.task()).toList(),
            new LoadProfile(demand.steps()),
            bin);
    item.group = group;
    item.isLive = members.getFirst().isLive;
    item.obstacle = group.obstacle(VolumeGroup.Need.MOVE);
    for (var member : members) {
      item.load.add(member.load, 1);
      item.obstacle = item.obstacle == null ? member.obstacle : item.obstacle;
    }
    if (VolumeJobs.of(state, group.nodeId(), group.volumes()) != null) {
      item.obstacle = item.name + " is being moved, backed up or restored";
    }
    return item;
  }
}
