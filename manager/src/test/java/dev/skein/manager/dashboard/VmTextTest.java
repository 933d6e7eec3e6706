package dev.skein.manager.dashboard;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.TextFormat;
import dev.skein.proto.v1.TaskSpec;
import dev.skein.proto.v1.VmStatus;
import dev.skein.proto.v1.VmSupport;
import org.junit.jupiter.api.Test;

final class VmTextTest {
  @Test
  void aMachineShowsItsDefaultsAndEveryDisk() throws Exception {
    var task =
        """
        runtime: 'vm' vm {cpus: 2 firmware: FIRMWARE_UEFI}
        container_spec {
          mounts {source: 'data' target: '/dev/db' read_only: true volume_options {disk_bytes: 1610612736}}
          mounts {source: 'root' target: '/'}
        }
        """;
    assertThat(SettingsText.ofVm(TextFormat.parse(task, TaskSpec.class), true))
        .extracting(fact -> fact.getName() + "=" + String.join("; ", fact.getValuesList()))
        .containsExactly(
            "Size=2 CPUs, 512 MiB",
            "Firmware=UEFI",
            "Network card=virtio",
            "Disk bus=virtio",
            "Disks=The image, with its changes kept in volume root; db: 1.5 GiB in volume data,"
                + " read-only");
  }

  @Test
  void tasksAndNodesSayWhetherTheyEmulate() throws Exception {
    var status = "accelerator: ACCELERATOR_KVM hardware {cpus: 1 memory_bytes: 4294967296}";
    assertThat(VmText.of(TextFormat.parse(status, VmStatus.class))).isEqualTo("KVM, 1 CPU, 4 GiB");
    var support = "accelerator: ACCELERATOR_EMULATION qemu_version: '7.2.22'";
    assertThat(VmText.of(TextFormat.parse(support, VmSupport.class)))
        .isEqualTo("Emulated, QEMU 7.2.22, BIOS only");
    assertThat(VmText.of(VmSupport.getDefaultInstance())).isEmpty();
  }
}
