package dev.skein.system.sim;

import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.vm.plan.VmDrainAction;
import dev.skein.manager.vm.state.Migrations;
import dev.skein.manager.volume.plan.VolumeJobRules;
import dev.skein.model.task.TaskStates;
import dev.skein.model.vm.Vms;
import dev.skein.proto.v1.Accelerator;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.NodeDescription;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskSpec;
import dev.skein.proto.v1.VmSpec;
import dev.skein.proto.v1.VmStatus;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.state.ChangeSets;
import dev.skein.state.Commit;
import dev.skein.state.IdSource;
import dev.skein.state.Kinds;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// A user who migrates virtual machines, and the record of their guests.
final class SimulatedVms {
  static final int SEEDS_START = 120;
  static final int SEEDS_END = 170;

  static final VmStatus STATUS =
      VmStatus.newBuilder()
          .setAccelerator(Accelerator.ACCELERATOR_KVM)
          .setHardware(
              VmSpec.newBuilder()
                  .setMemoryBytes(Vms.MEMORY_MIN)
                  .setCpuModel("Westmere")
                  .setMachineType("pc-q35-7.2"))
          .build();

  private final SimulatedCluster cluster;
  private final Chance chance;
  private final IdSource ids;

  // By task.
  private final Map<String, SimulatedQemu.Guest> guests = new HashMap<>();
  private final Map<String, String> formerNodes = new HashMap<>();

  SimulatedVms(SimulatedCluster cluster, Chance chance, IdSource ids) {
    this.cluster = cluster;
    this.chance = chance;
    this.ids = ids;
  }

  /// Whether a seed's cluster has machines: half of those with volumes.
  static boolean areIn(long seed) {
    return seed % 1_000 >= SEEDS_START && seed % 1_000 < SEEDS_END;
  }

  /// Lets a node run machines. Those without a reservation of their own always find room.
  static void equip(NodeDescription.Builder node) {
    node.addCapabilitiesBuilder().setName("vm").setAvailable(true);
    node.getResourcesBuilder().setMemoryBytes(4_999_000_000L);
    node.getVmBuilder()
        .setAccelerator(STATUS.getAccelerator())
        .setQemuVersion("7.2.0")
        .addCpuModels(STATUS.getHardware().getCpuModel())
        .addMachineTypes(STATUS.getHardware().getMachineType());
  }

  /// Makes a machine of a task, mostly with volumes of its own or with none.
  static void convert(TaskSpec.Builder spec, Chance chance) {
    spec.setRuntime("vm").getVmBuilder().setMemoryBytes(Vms.MEMORY_MIN);
    var container = spec.getContainerSpecBuilder();
    if (container.getMountsCount() > 0) {
      var kept = container.getMountsBuilder(0).setTarget(Vms.KEPT_TARGET);
      if (!chance.in(4)) {
        kept.setSource("{{.Service.Name}}-{{.Task.Slot}}");
      }
      if (chance.in(3)) {
        container
            .addMountsBuilder()
            .setType(MountType.MOUNT_TYPE_VOLUME)
            .setSource("{{.Service.Name}}-more-{{.Task.Slot}}")
            .setTarget(Vms.DISK_TARGET + "more");
      }
    }
  }

  void act() {
    var state = cluster.state();
    var machines =
        state.tasks().values().stream()
            .filter(task -> task.getStatus().hasVm() && TaskStates.isLive(task))
            .toList();
    if (machines.isEmpty()) {
      return;
    }
    var task = chance.of(machines);
    var target =
        chance.in(4)
            ? chance.of(List.copyOf(state.nodes().keys()))
            : formerNodes.getOrDefault(task.getId(), "");
    try {
      // Sometimes two users ask at the same time.
      do {
        var draft = VolumeJob.newBuilder().setId(ids.next()).setTargetNodeId(target);
        var job = new VolumeJobRules(state, cluster.now()).migrate(draft, task, List.of());
        cluster.propose(ChangeSets.create(Kinds.VOLUME_JOB, job));
      } while (chance.in(8));
    } catch (Rejection refused) {
      // A user whose request is rejected does something else.
    }
  }

  void cancel(String jobId) {
    var job = cluster.state().objects(Kinds.VOLUME_JOB).get(jobId);
    try {
      if (job != null) {
        var cancelled = VolumeJobRules.cancelled(job, cluster.now());
        cluster.propose(ChangeSets.update(Kinds.VOLUME_JOB, cancelled));
      }
    } catch (Rejection tooLate) {
      // It has switched.
    }
  }

  SimulatedQemu.Guest boot(String taskId, String nodeId) {
    if (formerNodes.containsKey(taskId)) {
      throw new Violation("guest %s boots anew on %s after a migration".formatted(taskId, nodeId));
    }
    var guest = new SimulatedQemu.Guest(taskId, nodeId);
    guests.put(taskId, guest);
    return guest;
  }

  void reach(String what) {
    cluster.reach(what);
  }

  /// A guest belongs to its task's node.
  void check(Commit commit) {
    for (var change : commit.changes()) {
      if (change.before() instanceof Task before
          && change.after() instanceof Task task
          && guests.containsKey(task.getId())
          && !task.getNodeId().equals(before.getNodeId())) {
        guests.get(task.getId()).passTo(task.getNodeId());
        if (task.getNodeId().equals(formerNodes.put(task.getId(), before.getNodeId()))) {
          reach("a switch back");
        }
      } else if (change.before() instanceof VolumeJob before
          && change.after() instanceof VolumeJob job
          && Migrations.is(job)
          && job.getPhase() != before.getPhase()) {
        entered(job, before.getPhase());
      }
    }
  }

  private void entered(VolumeJob job, VolumeJobPhase from) {
    if (job.getPhase() == VolumeJobPhase.VOLUME_JOB_PHASE_SWITCHING) {
      reach(job.getVolumesCount() > 0 ? "a switch with volumes" : "a switch without volumes");
      reach(
          switch (job.getOrigin()) {
            case "" -> "a switch for a user";
            case VmDrainAction.ORIGIN -> "a switch for a drain";
            default -> "a switch for a plan";
          });
      cluster.aimAtSwitch(job);
    } else if (!job.getMessage().isEmpty()) {
      reach(Vms.name(from) + ": " + job.getMessage().replaceAll("node-\\d+", "N"));
    }
  }

  /// Null if no guest is paused, and no machine waits for one.
  @Nullable String whyNot() {
    for (var nodeId : cluster.state().nodes().keys()) {
      var leftover = cluster.worker(nodeId).migrator().leftover();
      if (leftover != null) {
        return "node %s has %s".formatted(nodeId, leftover);
      }
    }
    return null;
  }
}
