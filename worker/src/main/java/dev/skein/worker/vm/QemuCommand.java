package dev.skein.worker.vm;

import com.google.gson.JsonNull;
import com.google.gson.JsonObject;
import dev.skein.model.vm.CardName;
import dev.skein.model.vm.Vms;
import dev.skein.proto.v1.Accelerator;
import dev.skein.proto.v1.GuestCard;
import dev.skein.proto.v1.NetworkCard;
import dev.skein.proto.v1.VmIdentity;
import dev.skein.proto.v1.VmSpec;
import dev.skein.worker.runtime.RuntimeRejection;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/// The arguments of `jail.sh` and of QEMU for one VM. The same hardware and identity give the same
/// devices in the same places, which a migration needs. Pure.
final class QemuCommand {
  /// The size of the emulator's cache of translated code, for which admission leaves room in a
  /// memory limit. QEMU's own default is 1 GiB.
  private static final int TRANSLATIONS_MIB = 128;

  private static final String VIRTIO_DISK = "virtio-blk-pci";
  private static final int FIRST_DESCRIPTOR = 10;

  private final List<String> jail = new ArrayList<>();
  private final List<String> qemu = new ArrayList<>();
  private final VmSpec hardware;
  private final VmIdentity identity;
  private final BitSet filledSlots = new BitSet();
  private int descriptors;

  /// The VM starts paused.
  ///
  /// @param identity has a place for each device, from [VmSlots#place]
  QemuCommand(String taskId, VmSpec hardware, VmIdentity identity, Accelerator accelerator) {
    this.hardware = hardware;
    this.identity = identity;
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
    if (!identity.getUuid().isEmpty()) {
      add("-uuid", identity.getUuid());
      // QEMU refuses fields for a table that an argument gives as a file.
      if (hardware.getArgumentsList().stream().noneMatch(word -> word.matches("--?smbios"))) {
        add("-smbios", "type=1,serial=" + identity.getUuid());
        add("-smbios", "type=3,serial=" + identity.getUuid());
      }
    }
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
    pci("display", "VGA,id=display");
    pci("usb", "piix3-usb-uhci,id=usb");
    device("usb-tablet,id=tablet,bus=usb.0");
    device("pvpanic,id=panic");
    pci(
        "balloon",
        "virtio-balloon-pci,id=balloon,free-page-reporting="
            + (hardware.getPciDevicesCount() == 0 ? "on" : "off"));
    pci("rng", "virtio-rng-pci,id=rng,rng=random");
    pci("ports", "virtio-serial-pci,id=ports");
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
    if (hardware.getSecureBoot()) {
      // Only the firmware's code in System Management Mode may write to the keys.
      add("-machine", "smm=on", "-global", "driver=cfi.pflash01,property=secure,value=on");
    }
  }

  /// Adds a TPM, which takes no PCI slot.
  ///
  /// @param state its open file
  void tpm(Path state) {
    jail.addAll(List.of("-t", state.toString()));
    add("-chardev", "socket,id=swtpm,path=" + Swtpm.SOCKET);
    add("-tpmdev", "emulator,id=tpm,chardev=swtpm", "-device", "tpm-tis,id=tpm-device,tpmdev=tpm");
  }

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
      attach(drive);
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

  private void attach(VmDiskFiles.Drive drive) throws RuntimeRejection {
    var disk = drive.disk();
    var index = identity.getDrivesOrThrow(drive.name());
    var bus = hardware.getDiskBus();
    // Linux probes SCSI disks in parallel, so a seed among them could take the first one's name.
    var isCd = disk.node().equals(VmDisk.SEED) && !(Vms.isScsi(bus) && identity.getOlderStart());
    var kind = isCd ? "cd" : "hd";
    var port = index % VmSlots.ports(bus);
    var scsi = "scsi-" + kind + ",bus=%s.0,scsi-id=" + port;
    var place =
        switch (bus) {
          case DISK_BUS_IDE -> "ide-%s,bus=ide.%d,unit=%d".formatted(kind, index / 2, index % 2);
          case DISK_BUS_SATA ->
              "ide-%s,bus=%s.%d".formatted(kind, controller("ich9-ahci", index), port);
          case DISK_BUS_SCSI -> scsi.formatted(controller("lsi53c895a", index));
          case DISK_BUS_SAS -> scsi.formatted(controller("mptsas1068", index));
          case DISK_BUS_PVSCSI -> scsi.formatted(controller("pvscsi", index));
          case DISK_BUS_VIRTIO, DISK_BUS_UNSPECIFIED, UNRECOGNIZED -> VIRTIO_DISK;
        };
    if (disk.readOnly() && place.startsWith("ide-hd")) {
      throw new RuntimeRejection(
          "the bus %s has no read-only disks, so volume %s needs virtio or scsi"
              .formatted(Vms.name(bus), disk.volume()));
    }
    var boot = disk.node().equals("disk0") ? ",bootindex=1" : "";
    var options =
        "%1$s,id=%2$s-device,drive=%2$s,serial=%3$s%4$s"
            .formatted(place, disk.node(), text(drive.serial()), boot);
    if (place.equals(VIRTIO_DISK)) {
      pci(drive.name(), options);
    } else {
      device(options);
    }
  }

  /// The id of a disk's controller, which its first disk adds.
  private String controller(String model, int index) {
    var id = VmSlots.controller(hardware.getDiskBus(), index);
    if (!filledSlots.get(identity.getSlotsOrThrow(id))) {
      pci(id, model + ",id=" + id);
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
    var isQ35 = VmSlots.isQ35(hardware);
    qemu.addAll(CardName.arguments(VmIdentities.plugged(identity), isQ35));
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
      var options =
          "%1$s,id=card%2$d,netdev=net%2$d,mac=%3$s,romfile=".formatted(model, index, tap.getMac());
      var number = identity.getPlugged(index);
      var port = new CardName(identity.getCards(number).getName(), isQ35).rootPort(number);
      pci("card" + number, port.isEmpty() ? options : port);
      if (!port.isEmpty()) {
        device(options + ",bus=port" + number);
      }
    }
  }

  /// @param group the device's file below `/dev/vfio`
  void pciDevice(String address, Path group) {
    for (var device : List.of("/dev/vfio/vfio", group.toString())) {
      if (!jail.contains(device)) {
        jail.addAll(List.of("-d", device));
      }
    }
    pci(address, "vfio-pci,host=" + text(address));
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

  /// Names the slot only if QEMU would choose another. An argument such as `-nic` takes the first
  /// slot before all devices, and a VM that has always had it must find them shifted as before.
  private void pci(String name, String options) {
    var slot = identity.getSlotsOrThrow(name);
    var isNext = slot == filledSlots.nextClearBit(VmSlots.first(hardware));
    device(isNext ? options : options + ",addr=0x%x".formatted(slot));
    filledSlots.set(slot);
  }

  private void device(String options) {
    add("-device", options);
  }

  private void add(String... words) {
    qemu.addAll(List.of(words));
  }
}
