package dev.skein.worker.vm;

import dev.skein.model.vm.CardName;
import dev.skein.model.vm.CpuModels;
import dev.skein.model.vm.Vms;
import dev.skein.proto.v1.DiskBus;
import dev.skein.proto.v1.Firmware;
import dev.skein.proto.v1.VmSpec;
import dev.skein.proto.v1.VmSupport;
import dev.skein.worker.runtime.RuntimeRejection;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Completes a VM's hardware, and checks it against the node. Pure.
final class VmHardware {
  /// The models that a node prefers. Westmere is x86-64-v2 with AES, which servers have had since
  /// 2011, so that a VM can migrate to almost any node.
  private static final List<String> CPU_MODELS = List.of("Westmere-v1", "Nehalem-v1", "qemu64-v1");

  static final String Q35 = "pc-q35-";
  static final String I440FX = "pc-i440fx-";

  private VmHardware() {}

  /// The spec with every setting filled in.
  ///
  /// @param pins what the kept disk remembers; the spec overrides it
  static VmSpec of(
      VmSpec spec, Map<String, String> labels, VmDiskFiles.@Nullable Pins pins, VmSupport node)
      throws RuntimeRejection {
    VmSpec.Builder hardware;
    try {
      hardware = Vms.filled(spec, labels).toBuilder();
    } catch (IllegalArgumentException e) {
      throw new RuntimeRejection(String.valueOf(e.getMessage()));
    }
    var ide = hardware.getDiskBus() == DiskBus.DISK_BUS_IDE;
    if (spec.getMachineType().isEmpty()) {
      // A node lists the newest version first.
      var newest =
          node.getMachineTypesList().stream().filter(type -> type.startsWith(ide ? I440FX : Q35));
      hardware.setMachineType(pins == null ? newest.findFirst().orElse("") : pins.machineType());
    }
    if (spec.getCpuModel().isEmpty()) {
      var best = CPU_MODELS.stream().filter(node.getCpuModelsList()::contains);
      hardware.setCpuModel(pins == null ? best.findFirst().orElse("") : pins.cpuModel());
    }
    require("machine type", hardware.getMachineType(), node.getMachineTypesList());
    require("CPU model", CpuModels.base(hardware.getCpuModel()), node.getCpuModelsList());
    for (var flag : CpuModels.flags(hardware.getCpuModel())) {
      require("CPU flag", flag, node.getCpuFlagsList());
    }
    if (ide && !hardware.getMachineType().startsWith(I440FX)) {
      throw new RuntimeRejection(
          "the machine type %s has no IDE controller: name a type that begins with %s"
              .formatted(hardware.getMachineType(), I440FX));
    }
    if (hardware.getFirmware() == Firmware.FIRMWARE_UEFI && !node.getUefi()) {
      throw new RuntimeRejection("this node has no UEFI firmware: install the package ovmf");
    }
    var conflict = Vms.secureBootConflict(hardware.build());
    if (conflict.isEmpty() && spec.getMachineType().isEmpty()) {
      // The managers don't know the type that a kept disk remembers. An image's names are a wish.
      conflict = CardName.conflict(spec.getCardNames(), VmSlots.isQ35(hardware.build()));
    }
    if (!conflict.isEmpty()) {
      throw new RuntimeRejection(conflict);
    }
    return hardware.build();
  }

  private static void require(String what, String name, List<String> offered)
      throws RuntimeRejection {
    if (!offered.contains(name)) {
      throw new RuntimeRejection(
          "this node can't run the %s \"%s\": name one that \"skein node inspect\" lists"
              .formatted(what, name));
    }
  }
}
