package dev.skein.manager.capacity.pack;

import dev.skein.common.time.Times;
import dev.skein.manager.plan.MeasuredDemand;
import dev.skein.manager.plan.World;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.Consolidation;
import dev.skein.proto.v1.ConsolidationQuery;
import dev.skein.proto.v1.MountSpec;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.NodeRole;
import dev.skein.proto.v1.Placement;
import dev.skein.proto.v1.PlannedNode;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.StoredVolume;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.TaskStatus;
import dev.skein.proto.v1.VolumeInventory;
import dev.skein.state.ChangeSets;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/// Nodes of 4 CPUs and 4 GB with services whose usage is known by day and by night.
final class Fleet {
  static final double GB = 1e9;
  static final Duration WEEK = Duration.ofDays(7);

  final World world = new World();
  final Map<String, MeasuredDemand.Profile> replicas = new HashMap<>();
  final Map<String, MeasuredDemand.Profile> sums = new HashMap<>();
  final Map<String, MeasuredDemand.Profile> ownLoads = new HashMap<>();
  final Map<String, VolumeInventory> disks = new HashMap<>();
  final ConsolidationQuery.Builder query = ConsolidationQuery.newBuilder();

  Fleet(String... nodes) {
    world.change(
        ChangeSets.create(
            Cluster.newBuilder().setId("cluster").setFeatureLevel(FeatureLevels.PROGRAM).build()));
    query.getHistoryBuilder().setMinHistory(Times.proto(Duration.ofDays(1)));
    for (var name : nodes) {
      world.node(
          name,
          node -> {
            node.getDescriptionBuilder().setFeatureLevel(FeatureLevels.PROGRAM);
            return node;
          });
      ownLoads.put(name, cpus(0, 0));
      disks.put(name, VolumeInventory.newBuilder().setFreeBytes(100_000).build());
    }
  }

  static MeasuredDemand.Profile cpus(double day, double night) {
    return new MeasuredDemand.Profile(new double[] {day, night}, new double[] {1e6, 1e6}, WEEK);
  }

  static ServiceSpec.Builder service(String name) {
    return World.replicated(name, 0);
  }

  static Placement.Builder placement(ServiceSpec.Builder spec) {
    return spec.getTaskTemplateBuilder().getPlacementBuilder();
  }

  static ServiceSpec.Builder mounting(String name, String volume) {
    var spec = service(name);
    spec.getTaskTemplateBuilder()
        .getContainerSpecBuilder()
        .addMounts(
            MountSpec.newBuilder()
                .setType(MountType.MOUNT_TYPE_VOLUME)
                .setSource(volume)
                .setTarget("/data"));
    return spec;
  }

  Fleet managers(String... names) {
    for (var name : names) {
      world.node(
          name,
          node -> node.setSpec(node.getSpec().toBuilder().setRole(NodeRole.NODE_ROLE_MANAGER)));
    }
    return this;
  }

  Fleet size(String name, long cpus, double gigabytes) {
    world.node(
        name,
        node -> {
          node.getDescriptionBuilder()
              .getResourcesBuilder()
              .setNanoCpus(cpus * 1_000_000_000)
              .setMemoryBytes((long) (gigabytes * GB));
          return node;
        });
    return this;
  }

  Fleet run(String name, double cpus, String... nodes) {
    return run(service(name), cpus(cpus, cpus), nodes);
  }

  /// Runs one replica on each of the nodes.
  Fleet run(ServiceSpec.Builder spec, MeasuredDemand.Profile usage, String... nodes) {
    var name = spec.getName();
    spec.getModeBuilder().getReplicatedBuilder().setReplicas(nodes.length);
    world.create(spec);
    replicas.put(name, usage);
    for (var slot = 1; slot <= nodes.length; slot++) {
      world.change(
          ChangeSets.create(
              Task.newBuilder()
                  .setId(name + "-" + slot)
                  .setServiceId(name)
                  .setSpecVersion(1)
                  .setSlot(slot)
                  .setRunningSince(Times.timestamp(world.now()))
                  .setNodeId(nodes[slot - 1])
                  .setDesiredState(TaskState.TASK_STATE_RUNNING)
                  .setStatus(TaskStatus.newBuilder().setState(TaskState.TASK_STATE_RUNNING))
                  .build()));
    }
    return this;
  }

  Fleet stores(String node, String volume, long bytes) {
    var stored = StoredVolume.newBuilder().setName(volume).setBytes(bytes);
    disks.computeIfPresent(node, (_, disk) -> disk.toBuilder().addVolumes(stored).build());
    return this;
  }

  Consolidation plan() {
    var demand =
        new MeasuredDemand(
            List.of("noon", "midnight"), WEEK, replicas, sums, Map.of(), ownLoads, List.of());
    return UsageConsolidation.of(world.state(), demand, disks, query.build());
  }

  List<String> emptied() {
    return plan().getNodesList().stream()
        .filter(PlannedNode::getEmptied)
        .map(PlannedNode::getName)
        .toList();
  }

  String reason(String node) {
    return plan().getNodesList().stream()
        .filter(each -> each.getName().equals(node))
        .findFirst()
        .orElseThrow()
        .getReason();
  }

  List<String> moves() {
    return plan().getMovesList().stream()
        .map(move -> move.getReplica() + " " + move.getFrom() + ">" + move.getTo())
        .toList();
  }
}
