package dev.skein.manager.vm.plan;

import dev.skein.manager.node.NodeNames;
import dev.skein.manager.plan.schedule.RequirementsCache;
import dev.skein.manager.service.state.ServiceStates;
import dev.skein.manager.service.state.Slot;
import dev.skein.manager.service.state.SlotHistory;
import dev.skein.manager.vm.state.Migrations;
import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.manager.volume.state.VolumeLocator;
import dev.skein.model.node.NodeStates;
import dev.skein.model.task.TaskStates;
import dev.skein.model.vm.CpuModels;
import dev.skein.model.vm.Discs;
import dev.skein.model.vm.Vms;
import dev.skein.proto.v1.Firmware;
import dev.skein.proto.v1.GenericResource;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.VmSpec;
import dev.skein.proto.v1.VmSupport;
import dev.skein.state.ClusterState;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// Finds the lasting reasons why a task can't migrate live, regardless of the nodes' current room
/// and jobs. Pure.
public final class MigrationRules {
  /// The maximum number of unfinished migrations that a node may take part in, as source or target.
  public static final int PER_NODE_MAX = 2;

  /// How often a drain or a rearrangement tries to migrate one VM, and the pause in between.
  public static final int ATTEMPTS_MAX = 3;

  public static final Duration PAUSE = Duration.ofSeconds(10);

  private static final Pattern RELEASE = Pattern.compile("([0-9]{1,4})\\.([0-9]{1,4})");

  private MigrationRules() {}

  /// Whether the task is a started VM that some active node suits.
  public static boolean canMigrate(ClusterState state, Task task) {
    return task.getStatus().hasVm() && whyNot(state, task) == null;
  }

  /// Returns why the task can migrate to no active node, or null if a node suits it.
  public static @Nullable String whyNot(ClusterState state, Task task) {
    var obstacle = obstacle(state, task);
    if (obstacle != null) {
      return obstacle;
    }
    var reason = "no other node is active";
    for (var node : state.nodes().values()) {
      if (!node.getId().equals(task.getNodeId())
          && !NodeStates.isDown(node)
          && NodeStates.isActive(node)) {
        var misfit = misfit(state, task, node);
        if (misfit == null) {
          return null;
        }
        reason = "no other node suits it (%s: %s)".formatted(NodeNames.of(node), misfit);
      }
    }
    return reason;
  }

  /// Returns why the task can't migrate to this node, or null if the node suits it.
  public static @Nullable String whyNot(ClusterState state, Task task, Node node) {
    var obstacle = obstacle(state, task);
    var misfit = obstacle == null ? misfit(state, task, node) : null;
    return misfit == null
        ? obstacle
        : "node %s does not suit it: %s".formatted(NodeNames.of(node), misfit);
  }

  /// Returns the warning for a task that moves cold.
  public static String warning(ClusterState state, Task task, String whyNot) {
    return "%s can't migrate, and has to stop: %s"
        .formatted(ServiceStates.replicaName(state, task.getId()), whyNot);
  }

  /// Returns the reason that ties the task to its node, or null if there is none.
  public static @Nullable String obstacle(ClusterState state, Task task) {
    var spec = revisions(state, task).of(task).getTask();
    if (!Vms.isVm(spec)) {
      return "it is no virtual machine";
    }
    if (!TaskStates.isRunning(task)
        || !task.getStatus().hasVm()
        || SlotHistory.isLost(task, state)
        || !SlotHistory.of(state, Slot.of(task)).filling().equals(List.of(task))) {
      return "it does not run, or is being stopped or replaced";
    }
    if (task.getSlot() == 0) {
      return "it belongs to its node, because the service is global";
    }
    if (spec.getVm().getPciDevicesCount() > 0
        || task.getGenericResourcesList().stream()
            .anyMatch(GenericResource::hasNamedResourceSpec)) {
      return "it has PCI devices or named resources of its node";
    }
    if (spec.getVm().getArgumentsCount() > 0) {
      return "it has further arguments of QEMU, whose effect Skein does not know";
    }
    if (Discs.of(spec).stream().anyMatch(disc -> !disc.getSource().contains("@"))) {
      return "it has a disc without a digest, which may differ on another node: eject it first";
    }
    var local = VolumeLocator.volumesOf(spec);
    for (var mount : Discs.others(spec.getContainerSpec())) {
      if (!local.contains(mount.getSource())) {
        return "its disk %s is no named volume of its node, or has driver options"
            .formatted(mount.getTarget());
      }
    }
    var group = Migrations.group(state, task);
    return group.tasks().size() > 1 || VolumeGroup.replicas(group.claims()).size() > 1
        ? "it shares its volumes with other tasks"
        : group.obstacle(VolumeGroup.Need.MOVE);
  }

  /// Returns why the node can't continue the VM, or null if it can.
  public static @Nullable String misfit(ClusterState state, Task task, Node node) {
    var has = node.getDescription().getVm();
    var machine = task.getStatus().getVm();
    var hardware = machine.getHardware();
    if (!node.getDescription().hasVm()) {
      return "it runs no virtual machines";
    }
    if (has.getAccelerator() != machine.getAccelerator()) {
      return "its accelerator is %s, and the machine's is %s"
          .formatted(Vms.name(has.getAccelerator()), Vms.name(machine.getAccelerator()));
    }
    var lack = lack(has, hardware);
    if (lack != null) {
      return lack;
    }
    var source = state.node(task.getNodeId());
    var version = source == null ? "" : source.getDescription().getVm().getQemuVersion();
    if (release(has.getQemuVersion()) < release(version)) {
      return "its QEMU %s is older than the machine's %s".formatted(has.getQemuVersion(), version);
    }
    if (hardware.getFirmware() == Firmware.FIRMWARE_UEFI && !has.getUefi()) {
      return "it lacks the firmware for UEFI: install the package ovmf";
    }
    var securityLack = Vms.securityLack(hardware, node.getDescription());
    if (!securityLack.isEmpty()) {
      return securityLack;
    }
    var violated = revisions(state, task).requirementsOf(task).violated(node);
    return violated.isEmpty() ? null : "the constraint '%s' does not hold".formatted(violated);
  }

  /// Returns why one of the tasks could not even restart on the node with its kept disk, or null.
  public static @Nullable String pinned(ClusterState state, List<Task> tasks, Node node) {
    for (var task : tasks) {
      var status = task.getStatus();
      var lack =
          status.hasVm() ? lack(node.getDescription().getVm(), status.getVm().getHardware()) : null;
      if (lack != null
          && (task.getKeepsDisk()
              || !Vms.keptVolume(revisions(state, task).of(task).getTask().getContainerSpec())
                  .isEmpty())) {
        return "%s, which the kept disk of %s pins: first give the service a --cpu-model and a --machine-type that both nodes have"
            .formatted(lack, ServiceStates.replicaName(state, task.getId()));
      }
    }
    return null;
  }

  private static @Nullable String lack(VmSupport has, VmSpec hardware) {
    var missing = CpuModels.lack(has, hardware.getCpuModel());
    if (missing != null) {
      return "it lacks the " + missing;
    }
    return has.getMachineTypesList().contains(hardware.getMachineType())
        ? null
        : "its QEMU lacks the machine type " + hardware.getMachineType();
  }

  /// Orders QEMU's versions. Versions that differ only in the third number migrate both ways.
  private static int release(String version) {
    var parts = RELEASE.matcher(version);
    return parts.lookingAt()
        ? Integer.parseInt(parts.group(1)) * 10_000 + Integer.parseInt(parts.group(2))
        : 0;
  }

  private static RequirementsCache revisions(ClusterState state, Task task) {
    return new RequirementsCache(Objects.requireNonNull(state.service(task.getServiceId())));
  }
}
