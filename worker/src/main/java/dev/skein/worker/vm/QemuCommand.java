package dev.skein.worker.vm;

import com.google.gson.JsonNull;
import com.google.gson.JsonObject;
import dev.skein.model.Vms;
import dev.skein.proto.v1.Accelerator;
import dev.skein.proto.v1.DiskBus;
import dev.skein.proto.v1.GuestCard;
import dev.skein.proto.v1.NetworkCard;
import dev.skein.proto.v1.VmSpec;
import dev.skein.worker.runtime.RuntimeRejection;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/// The arguments of `jail.sh` and of QEMU for one VM. The same hardware and disks give the same
/// devices in the same order, which a migration needs. Pure.
final class QemuCommand {
  /// The size of the emulator's cache of translated code, for which admission leaves room in a
  /// memory limit. QEMU's own default is 1 GiB.
  private static final int TRANSLATIONS_MIB = 128;

  private static final int SATA_PORTS = 6;
  private static final int SCSI_TARGETS = 7;
  private static final int FIRST_DESCRIPTOR = 10;

  private final List<String> jail = new ArrayList<>();
  private final List<String> qemu = new ArrayList<>();
  private final VmSpec hardware;
  private int descriptors;
  private int attached;

  /// The VM starts paused.
  QemuCommand(String taskId, VmSpec hardware, Accelerator accelerator) {
    this.hardware = hardware;
    add("-name", taskId, "-nodefaults", "-no-user-config", "-S");
    add("-sandbox", "on,obsolete=deny,elevateprivileges=deny,spawn=deny,resourcecontrol=deny");
    if (accelerator == Accelerator.ACCELERATOR_KVM) {
      jail.addAll(List.of("-d", "/dev/kvm"));
      add("-accel", "kvm");
    } else {
      add("-accel", "tcg,tb-size=" + TRANSLATIONS_MIB);
    }
    add("-machine", hardware.getMachineType() + ",dump-guest-core=off");
    add("-cpu", hardware.getCpuModel());
    // The VM has one socket, because Windows limits their number.
    add("-smp", "%1$d,sockets=1,cores=%1$d".formatted(hardware.getCpus()));
    // An emulated guest loses writes to its memory in a migration of more than two passes, unless
    // the size is no multiple of 256 KiB: QEMU 7.2's fast scan of dirty pages leaves the TLB stale.
    var odd = accelerator == Accelerator.ACCELERATOR_KVM ? 0 : 8;
    add("-m", (Math.ceilDiv(hardware.getMemoryBytes(), 1 << 20) * 1024 + odd) + "K");
    add("-boot", "strict=on", "-action", "panic=exit-failure");
    // Nothing would wake a guest that has suspended itself.
    var power = hardware.getMachineType().startsWith(VmHardware.Q35) ? "ICH9-LPC" : "PIIX4_PM";
    add("-global", power + ".disable_s3=1");

    add(
        "-chardev",
        socket(RunningVm.MONITOR),
        "-mon",
        "chardev=%s,mode=control".formatted(RunningVm.MONITOR));
    add("-add-fd", "fd=3,set=3");
    add("-chardev", socket(RunningVm.SERIAL) + ",logfile=/dev/fdset/3,logappend=on");
    add("-serial", "chardev:" + RunningVm.SERIAL, "-chardev", socket(RunningVm.AGENT));
    add("-display", "none", "-vnc", "unix:/run/" + RunningVm.SCREEN);
    add("-object", "rng-builtin,id=random");
    device("VGA,id=display");
    device("piix3-usb-uhci,id=usb");
    device("usb-tablet,id=tablet,bus=usb.0");
    device("pvpanic,id=panic");
    device(
        "virtio-balloon-pci,id=balloon,free-page-reporting="
            + (hardware.getPciDevicesCount() == 0 ? "on" : "off"));
    device("virtio-rng-pci,id=rng,rng=random");
    device("virtio-serial-pci,id=ports");
    device("virtserialport,id=agent-port,name=org.qemu.guest_agent.0,chardev=" + RunningVm.AGENT);
  }

  private static String socket(String name) {
    return "socket,id=%1$s,path=/run/%1$s,server=on,wait=off".formatted(name);
  }

  /// Lets the devices wait until the layers have grown: SATA and IDE keep the size that they found.
  void deferDevices() {
    add(RunningVm.PRECONFIG);
  }

  /// @param code the read-only part of UEFI, whose variables are a drive
  void firmware(UefiFirmware.Image code) {
    blockdev(node("firmware", code.format(), code.file(), true));
    add("-machine", "pflash0=firmware,pflash1=" + VmDisk.VARIABLES);
  }

  /// The first drive is the one to boot from, and the seed comes last.
  void drive(VmDiskFiles.Drive drive) throws RuntimeRejection {
    var disk = drive.disk();
    var base = drive.base();
    var top =
        node(
            disk.node(),
            base == null ? DiskHeader.RAW : DiskHeader.QCOW2,
            drive.file(),
            disk.readOnly());
    if (base != null) {
      var below = disk.node() + "-base";
      blockdev(node(below, base.header().format(), base.file(), true));
      top.addProperty("backing", below);
    }
    blockdev(top);
    if (disk.node().equals(VmDisk.SEED)) {
      jail.addAll(List.of("-s", drive.file().toString()));
    }
    if (!disk.node().equals(VmDisk.VARIABLES)) {
      attach(disk, drive.serial());
    }
  }

  /// Names format and backing, so that QEMU takes neither from the file.
  private JsonObject node(String name, String format, Path path, boolean readOnly) {
    var descriptor = FIRST_DESCRIPTOR + descriptors++;
    jail.addAll(List.of(readOnly ? "-r" : "-w", path.toString()));
    add("-add-fd", "fd=%1$d,set=%1$d".formatted(descriptor));
    var file = new JsonObject();
    file.addProperty("driver", "file");
    file.addProperty("node-name", name + "-file");
    file.addProperty("filename", "/dev/fdset/" + descriptor);
    var node = new JsonObject();
    node.addProperty("driver", format);
    node.addProperty("node-name", name);
    node.addProperty("read-only", readOnly);
    node.addProperty("discard", "unmap");
    node.add("file", file);
    if (format.equals(DiskHeader.QCOW2)) {
      node.add("backing", JsonNull.INSTANCE);
    }
    return node;
  }

  private void blockdev(JsonObject node) {
    add("-blockdev", node.toString());
  }

  private void attach(VmDisk disk, String serial) throws RuntimeRejection {
    var index = attached++;
    var bus = hardware.getDiskBus();
    var seed = disk.node().equals(VmDisk.SEED);
    var most = bus == DiskBus.DISK_BUS_IDE ? Vms.IDE_DISKS_MAX : Vms.DISKS_MAX;
    if (index >= most && !seed) {
      throw new RuntimeRejection(
          "a machine has at most %d disks on the bus %s".formatted(most, Vms.name(bus)));
    }
    var ata = seed ? "ide-cd" : "ide-hd";
    var place =
        switch (bus) {
          case DISK_BUS_IDE -> "%s,bus=ide.%d,unit=%d".formatted(ata, index / 2, index % 2);
          case DISK_BUS_SATA ->
              "%s,bus=%s.%d"
                  .formatted(ata, controller("ich9-ahci", index, SATA_PORTS), index % SATA_PORTS);
          case DISK_BUS_SCSI -> scsi("lsi53c895a", index);
          case DISK_BUS_SAS -> scsi("mptsas1068", index);
          case DISK_BUS_PVSCSI -> scsi("pvscsi", index);
          case DISK_BUS_VIRTIO, DISK_BUS_UNSPECIFIED, UNRECOGNIZED -> "virtio-blk-pci";
        };
    if (disk.readOnly() && place.startsWith("ide-hd")) {
      throw new RuntimeRejection(
          "the bus %s has no read-only disks, so volume %s needs virtio or scsi"
              .formatted(Vms.name(bus), disk.volume()));
    }
    device(
        "%1$s,id=%2$s-device,drive=%2$s,serial=%3$s%4$s"
            .formatted(place, disk.node(), text(serial), index == 0 ? ",bootindex=1" : ""));
  }

  private String scsi(String model, int index) {
    return "scsi-hd,bus=%s.0,scsi-id=%d"
        .formatted(controller(model, index, SCSI_TARGETS), index % SCSI_TARGETS);
  }

  /// The id of a disk's controller, which its first disk adds.
  private String controller(String model, int index, int places) {
    var id = "controller" + index / places;
    if (index % places == 0) {
      device(model + ",id=" + id);
    }
    return id;
  }

  /// Adds CD-ROM drives, after the disks. They are on the chipset's own controller, which is SATA
  /// or IDE, so they need no driver and move no other device.
  void discs(Map<Integer, ImageDisks.Base> discs) throws RuntimeRejection {
    // The disk has the boot index 1, so an empty one falls through to the discs.
    var next = 2;
    var isFirst = hardware.getBootCdrom();
    for (var disc : discs.entrySet()) {
      var name = "cdrom" + disc.getKey();
      blockdev(node(name, disc.getValue().header().format(), disc.getValue().file(), true));
      var place =
          hardware.getMachineType().startsWith(VmHardware.Q35)
              ? "bus=ide." + disc.getKey()
              : freeIdePlace();
      device(
          "ide-cd,%1$s,id=%2$s-device,drive=%2$s,bootindex=%3$d"
              .formatted(place, name, isFirst ? 0 : next++));
      isFirst = false;
    }
  }

  private String freeIdePlace() throws RuntimeRejection {
    for (var index = Vms.IDE_DISKS_MAX; index >= 0; index--) {
      var place = "bus=ide.%d,unit=%d".formatted(index / 2, index % 2);
      if (qemu.stream().noneMatch(word -> word.startsWith("ide-") && word.contains(place))) {
        return place;
      }
    }
    throw new RuntimeRejection(
        "the bus ide has four places for disks, discs and cloud-init's disk: leave a disc out");
  }

  void network(List<GuestCard> taps) {
    if (!taps.isEmpty()) {
      jail.addAll(List.of("-d", "/dev/net/tun", "-g", Integer.toString(Vms.TAP_GROUP)));
    }
    for (var index = 0; index < taps.size(); index++) {
      var tap = taps.get(index);
      add(
          "-netdev",
          "tap,id=net%d,ifname=%s,script=no,downscript=no".formatted(index, tap.getTap()));
      var card = hardware.getNetworkCard();
      var model =
          card == NetworkCard.NETWORK_CARD_VIRTIO
              ? "virtio-net-pci,host_mtu=" + tap.getMtu()
              : Vms.name(card);
      device(
          "%1$s,id=card%2$d,netdev=net%2$d,mac=%3$s,romfile="
              .formatted(model, index, tap.getMac()));
    }
  }

  /// @param group the device's file below `/dev/vfio`
  void pciDevice(String address, Path group) {
    for (var device : List.of("/dev/vfio/vfio", group.toString())) {
      if (!jail.contains(device)) {
        jail.addAll(List.of("-d", device));
      }
    }
    device("vfio-pci,host=" + text(address));
  }

  void incoming() {
    add("-incoming", "defer");
  }

  /// Returns the arguments of `jail.sh` that follow the directory and the uid.
  List<String> words(Path program) {
    return Stream.of(jail, List.of("--", program.toString()), qemu, hardware.getArgumentsList())
        .flatMap(List::stream)
        .toList();
  }

  private static String text(String value) {
    return value.replace(",", ",,");
  }

  private void device(String options) {
    add("-device", options);
  }

  private void add(String... words) {
    qemu.addAll(List.of(words));
  }
}
