package dev.skein.worker.vm;

import static dev.skein.proto.v1.Accelerator.ACCELERATOR_KVM;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.TextFormat;
import dev.skein.proto.v1.VmIdentity;
import dev.skein.proto.v1.VmSpec;
import dev.skein.proto.v1.VmSupport;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class VmHardwareTest {
  private static final VmSupport NODE =
      VmSupport.newBuilder()
          .addAllMachineTypes(List.of("pc-i440fx-7.2", "pc-q35-7.2", "pc-q35-6.0"))
          .addAllCpuModels(List.of("486-v1", "Nehalem-v1", "qemu64-v1"))
          .addAllCpuFlags(List.of("avx", "ssbd"))
          .build();

  private static VmSpec hardware(String spec, VmDiskFiles.@Nullable Pins pins) throws Exception {
    return VmHardware.of(TextFormat.parse(spec, VmSpec.class), Map.of(), pins, NODE);
  }

  @Test
  void theSpecOverridesTheKeptDiskWhichOverridesTheNodesChoice() throws Exception {
    assertThat(hardware("", null))
        .extracting(VmSpec::getMachineType, VmSpec::getCpuModel)
        .containsExactly("pc-q35-7.2", "Nehalem-v1");
    assertThat(
            hardware(
                "cpu_model: '486-v1'", new VmDiskFiles.Pins("", "", "pc-q35-6.0", "qemu64-v1")))
        .extracting(VmSpec::getMachineType, VmSpec::getCpuModel)
        .containsExactly("pc-q35-6.0", "486-v1");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "cpu_model: \"486-v1,+vmx\" | run the CPU flag",
        "machine_type: \"pc-q35-9.0\" | run the machine type",
        "machine_type: \"pc-q35-7.2\" disk_bus: DISK_BUS_IDE | has no IDE controller",
        "secure_boot: true | install the package ovmf",
        "firmware: FIRMWARE_BIOS secure_boot: true | Secure Boot needs UEFI",
        "firmware: FIRMWARE_UEFI | install the package ovmf"
      })
  void whatTheNodeLacksIsNamed(String spec, String reason) {
    assertThatThrownBy(() -> hardware(spec, null)).hasMessageContaining(reason);
  }

  @Test
  void aCardNameThatTheKeptDisksChipsetLacksIsRefusedButNotInAMigration() throws Exception {
    var pins = new VmDiskFiles.Pins("", "", "pc-i440fx-7.2", "qemu64-v1");
    assertThatThrownBy(() -> hardware("card_names: 'ens192'", pins))
        .hasMessageContaining("--machine-type pc-q35-");
    var arriving = hardware("card_names: 'ens192' machine_type: 'pc-i440fx-7.2'", pins);
    assertThat(arriving.getCardNames()).isEqualTo("ens192");
  }

  private static void attach(String bus, int disks, boolean readOnly) throws Exception {
    var hardware = hardware("disk_bus: DISK_BUS_" + bus, null);
    var drives = IntStream.range(0, disks).mapToObj(index -> "/dev/s" + index).toList();
    var identity = VmSlots.place(VmIdentity.getDefaultInstance(), hardware, drives);
    var command = new QemuCommand("t", hardware, identity, ACCELERATOR_KVM);
    for (var index = 0; index < disks; index++) {
      var disk = new VmDisk("data" + index, "v", "disk.raw", 512, false, readOnly);
      command.drive(new VmDiskFiles.Drive(disk, "s" + index, Path.of("file"), null));
    }
  }

  @Test
  void aBusHasItsLimits() throws Exception {
    attach("SCSI", 16, true);
    attach("IDE", 3, false);
    assertThatThrownBy(() -> attach("VIRTIO", 17, false)).hasMessageContaining("at most 16 disks");
    assertThatThrownBy(() -> attach("IDE", 4, false)).hasMessageContaining("at most 3 disks");
    assertThatThrownBy(() -> attach("SATA", 1, true)).hasMessageContaining("no read-only disks");
  }
}
