package dev.skein.cli.vm;

import dev.skein.model.vm.CardName;
import dev.skein.model.vm.Vms;
import dev.skein.proto.v1.DiskBus;
import dev.skein.proto.v1.Firmware;
import dev.skein.proto.v1.NetworkCard;
import dev.skein.proto.v1.VmExport;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/// The shell commands that boot an exported machine with QEMU alone. Pure.
public final class BootCommands {
  private static final int PORTS = 6;

  private static final Map<DiskBus, String> CONTROLLERS =
      Map.of(
          DiskBus.DISK_BUS_SATA, "ich9-ahci",
          DiskBus.DISK_BUS_SCSI, "lsi53c895a",
          DiskBus.DISK_BUS_SAS, "mptsas1068",
          DiskBus.DISK_BUS_PVSCSI, "pvscsi");

  private BootCommands() {}

  /// Returns the commands, in their order.
  ///
  /// @param file the absolute path of the OVA or the qcow2 file
  public static List<String> of(VmExport export, String file, boolean isOva) {
    var lines = new ArrayList<String>();
    var disks = new ArrayList<String>();
    if (isOva) {
      lines.add("tar -xf " + quoted(file));
      for (var index = 0; index < export.getDisksCount(); index++) {
        // QEMU can't overwrite the blocks of a stream-optimized disk.
        var vmdk = OvaWriter.diskFile(export, index);
        disks.add(vmdk.replaceFirst("vmdk$", "qcow2"));
        lines.add("qemu-img convert -f vmdk -O qcow2 %s %s".formatted(vmdk, disks.getLast()));
      }
    } else {
      disks.add(file);
    }
    var words = new ArrayList<>(machine(export));
    // The cards come first, so that no other device takes the slots by which the guest names them.
    words.addAll(cards(export));
    for (var index = 0; index < disks.size(); index++) {
      words.addAll(disk(export, index, disks.get(index)));
    }
    lines.add(String.join(" ", words.stream().map(BootCommands::quoted).toList()));
    return lines;
  }

  static boolean isQ35(VmExport export) {
    return !export.getHardware().getMachineType().startsWith("pc-i440fx-");
  }

  private static List<String> machine(VmExport export) {
    var hardware = export.getHardware();
    var chipset = isQ35(export) ? "q35" : "pc";
    var line =
        "qemu-system-x86_64 -machine %s,accel=kvm:tcg -cpu max -smp %d -m %d"
            .formatted(
                chipset, hardware.getCpus(), Math.ceilDiv(hardware.getMemoryBytes(), 1 << 20));
    var words = new ArrayList<>(List.of(line.split(" ")));
    if (hardware.getFirmware() == Firmware.FIRMWARE_UEFI) {
      words.addAll(List.of("-bios", "/usr/share/ovmf/OVMF.fd"));
    }
    var uuid = export.getIdentity().getUuid();
    if (!uuid.isEmpty()) {
      words.addAll(List.of("-uuid", uuid, "-smbios", "type=1,serial=" + uuid));
    }
    return words;
  }

  private static List<String> cards(VmExport export) {
    var identity = export.getIdentity();
    var card = export.getHardware().getNetworkCard();
    var model = card == NetworkCard.NETWORK_CARD_VIRTIO ? "virtio-net-pci" : Vms.name(card);
    var words = new ArrayList<>(CardName.arguments(identity.getCardsList(), isQ35(export)));
    for (int number : identity.getPluggedList()) {
      var mac = identity.getCards(number).getMacAddress();
      var device = "%s,netdev=net%d,mac=%s,romfile=".formatted(model, number, mac);
      var slot = identity.getSlotsMap().get("card" + number);
      words.addAll(List.of("-netdev", "user,id=net" + number, "-device"));
      var address = slot == null ? "" : ",addr=0x%x".formatted(slot);
      var port = new CardName(identity.getCards(number).getName(), isQ35(export)).rootPort(number);
      words.addAll(
          port.isEmpty()
              ? List.of(device + address)
              : List.of(port + address, "-device", device + ",bus=port" + number));
    }
    return words;
  }

  private static List<String> disk(VmExport export, int index, String file) {
    var bus = export.getHardware().getDiskBus();
    var words = new ArrayList<String>();
    var controller = "controller" + index / PORTS;
    var model = CONTROLLERS.getOrDefault(bus, "");
    if (!model.isEmpty() && index % PORTS == 0) {
      words.addAll(List.of("-device", model + ",id=" + controller));
    }
    var place =
        switch (bus) {
          case DISK_BUS_IDE -> "ide-hd,bus=ide.%d,unit=%d".formatted(index / 2, index % 2);
          case DISK_BUS_SATA -> "ide-hd,bus=%s.%d".formatted(controller, index % PORTS);
          case DISK_BUS_SCSI, DISK_BUS_SAS, DISK_BUS_PVSCSI ->
              "scsi-hd,bus=%s.0,scsi-id=%d".formatted(controller, index % PORTS);
          default -> "virtio-blk-pci";
        };
    var serial = export.getDisks(index).getName().replace(",", ",,");
    words.add("-drive");
    words.add("if=none,id=disk%d,format=qcow2,file=%s".formatted(index, file.replace(",", ",,")));
    words.add("-device");
    words.add("%s,drive=disk%d,serial=%s,bootindex=%2$d".formatted(place, index, serial));
    return words;
  }

  private static String quoted(String word) {
    return word.matches("[\\w./:,=-]+") ? word : "'" + word.replace("'", "'\\''") + "'";
  }
}
