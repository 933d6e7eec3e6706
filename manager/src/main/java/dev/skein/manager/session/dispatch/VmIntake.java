package dev.skein.manager.session.dispatch;

import dev.skein.proto.v1.VmSpec;
import dev.skein.proto.v1.VmStatus;
import dev.skein.proto.v1.VmSupport;
import java.util.List;

/// As [Intake], for what nodes say about virtual machines.
final class VmIntake {
  private static final int NAME_CHARS = 64;
  private static final int MACHINE_TYPES = 128;
  private static final int CPU_MODELS = 256;

  private VmIntake() {}

  static VmSupport support(Intake intake, VmSupport told) {
    return VmSupport.newBuilder()
        .setAccelerator(known(told.getAccelerator()))
        .setQemuVersion(name(intake, told.getQemuVersion()))
        .addAllMachineTypes(names(intake, told.getMachineTypesList(), MACHINE_TYPES))
        .addAllCpuModels(names(intake, told.getCpuModelsList(), CPU_MODELS))
        .setUefi(told.getUefi())
        .build();
  }

  static VmStatus status(Intake intake, VmStatus told) {
    var hardware = told.getHardware();
    return VmStatus.newBuilder()
        .setAccelerator(known(told.getAccelerator()))
        .setHardware(
            VmSpec.newBuilder()
                .setCpus((int) intake.amount("CPUs", hardware.getCpus()))
                .setMemoryBytes(intake.amount("memory", hardware.getMemoryBytes()))
                .setFirmware(known(hardware.getFirmware()))
                .setDiskBus(known(hardware.getDiskBus()))
                .setNetworkCard(known(hardware.getNetworkCard()))
                .setMachineType(name(intake, hardware.getMachineType()))
                .setCpuModel(name(intake, hardware.getCpuModel())))
        .build();
  }

  /// A value of a newer version becomes UNSPECIFIED.
  private static <E extends Enum<E>> E known(E told) {
    return told.name().equals("UNRECOGNIZED")
        ? told.getDeclaringClass().getEnumConstants()[0]
        : told;
  }

  private static List<String> names(Intake intake, List<String> told, int max) {
    if (told.size() > max) {
      intake.remark("%d of QEMU's names left out", told.size() - max);
    }
    return told.stream().limit(max).map(each -> name(intake, each)).toList();
  }

  private static String name(Intake intake, String told) {
    return intake.line("name of QEMU's", told, NAME_CHARS);
  }
}
