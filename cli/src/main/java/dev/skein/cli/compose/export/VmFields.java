package dev.skein.cli.compose.export;

import dev.skein.model.Vms;
import java.util.ArrayList;

/// Writes a service's `x-skein.vm`.
final class VmFields {
  private VmFields() {}

  /// Takes the mounts too, which are the machine's disks.
  static Block of(Fields task, Declarations declared) {
    var vm = task.at("VM");
    // The managers find them again.
    vm.take("ImageLabels");
    var block =
        new Block()
            .put("cpus", vm.take("CPUs"))
            .put("memory", ContainerFields.size(vm.number("MemoryBytes")))
            .put("firmware", vm.take("Firmware"))
            .put("disk_bus", vm.take("DiskBus"))
            .put("network_card", vm.take("NetworkCard"))
            .put("machine_type", vm.take("MachineType"))
            .put("cpu_model", vm.take("CPUModel"))
            .put("ssh_keys", vm.take("SSHKeys"))
            .put("user_data", vm.take("UserData"))
            .put("pci_devices", vm.take("PCIDevices"))
            .put("qemu_args", vm.take("Arguments"));
    var disks = new ArrayList<Block>();
    for (var mount : task.at("ContainerSpec").each("Mounts")) {
      mount.take("Type");
      var options = mount.at("VolumeOptions");
      var disk =
          new Block()
              .put("source", declared.volume(mount.text("Source"), options))
              .put("size", ContainerFields.size(options.number("DiskBytes")))
              .put("read_only", mount.take("ReadOnly"));
      var target = mount.text("Target");
      if (target.equals(Vms.KEPT_TARGET)) {
        block.put("keep_disk", disk);
      } else {
        disks.add(disk.put("name", target.substring(Vms.DISK_TARGET.length())));
      }
    }
    return block.put("disks", disks);
  }
}
