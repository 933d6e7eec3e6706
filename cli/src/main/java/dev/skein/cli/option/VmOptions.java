package dev.skein.cli.option;

import static dev.skein.cli.option.OptionType.BYTES;
import static dev.skein.cli.option.OptionType.SWITCH;
import static dev.skein.cli.option.OptionType.TEXT;
import static dev.skein.cli.option.OptionType.TEXT_SET;
import static dev.skein.cli.option.OptionType.choice;
import static dev.skein.cli.option.ServiceOption.NONE;
import static dev.skein.cli.option.ServiceOption.row;
import static dev.skein.cli.option.SpecPart.VM;

import dev.skein.proto.v1.DiskBus;
import dev.skein.proto.v1.Firmware;
import dev.skein.proto.v1.NetworkCard;

/// The rows of [ServiceOptions] for a virtual machine.
public final class VmOptions {
  /// Leaves a setting of a virtual machine to the image, or else to its default.
  public static final String AUTO = "auto";

  public static final OptionGroup ROWS =
      new OptionGroup(
          row(VM, "CPUs", VmOptionTypes.PROCESSORS, "x-skein.vm.cpus", "CPUs")
              .flag("cpus", "Number of virtual CPUs")
              .byDefault("the image's, or 1"),
          row(VM, "MemoryBytes", BYTES, "x-skein.vm.memory", "Memory")
              .flag("memory", "VM memory size")
              .byDefault("the image's, or 512M"),
          row(
                  VM,
                  "Firmware",
                  choice(Firmware::values, AUTO, "bios", "uefi"),
                  "x-skein.vm.firmware",
                  "Firmware")
              .flag("firmware", "VM firmware"),
          row(VM, "SecureBoot", SWITCH, "x-skein.vm.secure_boot", "Secure Boot")
              .flag("secure-boot", "Enable UEFI Secure Boot")
              .exportsZero(),
          row(VM, "TPM", SWITCH, "x-skein.vm.tpm", "TPM")
              .flag("tpm", "Add a virtual TPM 2.0")
              .exportsZero(),
          row(
                  VM,
                  "DiskBus",
                  choice(DiskBus::values, AUTO, "virtio", "sata", "ide", "scsi", "sas", "pvscsi"),
                  "x-skein.vm.disk_bus",
                  "Disk Bus")
              .flag("disk-bus", "Disk controller type"),
          row(
                  VM,
                  "NetworkCard",
                  choice(
                      NetworkCard::values, AUTO, "virtio", "e1000", "e1000e", "vmxnet3", "pcnet"),
                  "x-skein.vm.network_card",
                  "Network Card")
              .flag("network-card", "Network card model"),
          row(VM, "CardNames", TEXT, "x-skein.vm.card_names", "Card Names")
              .flag(
                  "card-names", "Network interface names in a Linux guest, such as ens192,ens224"),
          row(VM, "MachineType", TEXT, "x-skein.vm.machine_type", "Machine Type")
              .flag("machine-type", "QEMU machine type, such as pc-q35-7.2"),
          row(VM, "CPUModel", TEXT, "x-skein.vm.cpu_model", "CPU Model")
              .flag("cpu-model", "QEMU CPU model and flags, such as Nehalem or Westmere,+pcid"),
          row(VM, "BootCDROM", SWITCH, "x-skein.vm.boot_cdrom", "Boot CD-ROM")
              .flag("boot-cdrom", "Boot from the first CD-ROM before the disk"),
          row(VM, "SSHKeys", VmOptionTypes.SSH_KEYS, "x-skein.vm.ssh_keys", "SSH Key")
              .flag("ssh-key", "SSH public keys to authorize in the VM")
              .addAndRemove("Add SSH public keys", "Remove SSH keys by file or comment"),
          row(VM, "UserData", VmOptionTypes.USER_DATA, "x-skein.vm.user_data", "User Data")
              .flag("user-data", "cloud-init user data; \"\" for none"),
          // An export never has this key, because the row above takes the field.
          row(VM, "UserData", VmOptionTypes.USER_DATA_FILE, "x-skein.vm.user_data_file", NONE),
          row(VM, "PCIDevices", TEXT_SET.named("address"), "x-skein.vm.pci_devices", "PCI Devices")
              .flag("pci-device", "Pass through a host PCI device, such as 0000:01:00.0")
              .addAndRemove("Add a PCI device", "Remove a PCI device"),
          row(
                  VM,
                  "Arguments",
                  VmOptionTypes.QEMU_ARGUMENTS,
                  "x-skein.vm.qemu_args",
                  "QEMU Arguments")
              .flag("qemu-arg", "Extra QEMU argument; replaces the current list, \"\" for none"));

  private VmOptions() {}
}
