package dev.skein.worker.vm;

import dev.skein.host.process.Signal;
import dev.skein.model.vm.Discs;
import dev.skein.model.vm.ImageIdentity;
import dev.skein.model.vm.Vms;
import dev.skein.proto.v1.AssignedTask;
import dev.skein.proto.v1.Firmware;
import dev.skein.proto.v1.GuestCard;
import dev.skein.proto.v1.MountSpec;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.VmIdentity;
import dev.skein.proto.v1.VmSpec;
import dev.skein.proto.v1.VmStatus;
import dev.skein.proto.v1.VmSupport;
import dev.skein.worker.runtime.ContainerOptions;
import dev.skein.worker.runtime.RuntimeRejection;
import dev.skein.worker.runtime.StartResources;
import dev.skein.worker.runtime.TaskSpec;
import dev.skein.worker.runtime.container.VmImages;
import dev.skein.worker.runtime.process.ProcessRuntime;
import dev.skein.worker.volume.store.BaseImageRecord;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Base64;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;

/// A VM that has its image and its directory, and can be launched once. For one thread.
final class PreparedVm {
  private static final String PCI_ADDRESS = "[0-9a-f]{4}:[0-9a-f]{2}:[0-9a-f]{2}\\.[0-7]";

  private final TaskSpec spec;
  private final ContainerOptions options;
  private final VmDirectory directory;
  private final VmImages.Image image;
  private final VmSupport node;
  private final List<ImageDisks.Base> bases;
  private final Map<MountSpec, VmDiskFiles.Place> places = new LinkedHashMap<>();

  /// By the numbers of their drives.
  private final Map<Integer, ImageDisks.Base> discs = new TreeMap<>();

  /// Finds the files of a mount.
  interface Volumes {
    VmDiskFiles.Place place(MountSpec mount) throws IOException, RuntimeRejection;
  }

  PreparedVm(
      TaskSpec spec,
      VmDirectory directory,
      VmImages.Image image,
      VmImages.Held held,
      VmSupport node,
      Volumes volumes)
      throws IOException, RuntimeRejection {
    this.spec = spec;
    this.directory = directory;
    this.image = image;
    this.node = node;
    options = Objects.requireNonNull(spec.container(), "a machine has an image");
    bases = ImageDisks.find(image.name(), held.layers());
    for (var mount : options.spec().getMountsList()) {
      if (Discs.isDisc(mount)) {
        var layers = held.discs().getOrDefault(mount.getSource(), held.layers());
        discs.put(Discs.drive(mount), ImageDisks.find(mount.getSource(), layers).getFirst());
        continue;
      }
      if (mount.getType() != MountType.MOUNT_TYPE_VOLUME
          || mount.getVolumeOptions().getDriverConfig().getOptionsCount() > 0
          || !(Vms.isKept(mount) || mount.getTarget().startsWith(Vms.DISK_TARGET))) {
        throw new RuntimeRejection(
            "the mount at %s is no disk: a virtual machine takes only volumes without driver options, at / or /dev/NAME"
                .formatted(mount.getTarget()));
      }
      places.put(mount, volumes.place(mount));
    }
    if (volumes().size() < places.size()) {
      throw new RuntimeRejection("a volume can be only one disk of a virtual machine");
    }
    // A task that can't run should be rejected before the one that it replaces is stopped.
    hardware();
  }

  Set<String> volumes() {
    return places.values().stream().map(VmDiskFiles.Place::volume).collect(Collectors.toSet());
  }

  private Optional<MountSpec> kept() {
    return places.keySet().stream().filter(Vms::isKept).findFirst();
  }

  VmDiskFiles.Place root() {
    return kept().map(places::get).orElseGet(() -> new VmDiskFiles.Place("", directory.layers()));
  }

  private VmSpec hardware() throws IOException, RuntimeRejection {
    var pins = VmDiskFiles.pins(root());
    if (pins != null && !pins.files().equals(image.snapshot())) {
      throw new RuntimeRejection(
          new BaseImageRecord(pins.image(), pins.files()).conflict(root().volume(), image.name()));
    }
    var hardware = VmHardware.of(options.vm(), image.labels(), pins, node);
    VmFeatures.require(hardware);
    return hardware;
  }

  /// The identity for this task, from what its disk remembers. Changes no file.
  ///
  /// @param cards each has the MAC address that it must get, or none
  VmIdentity identity(AssignedTask task, List<GuestCard> cards)
      throws IOException, RuntimeRejection {
    var root = root();
    var known = VmIdentityFile.read(root.volume(), root.directory());
    if (known == null && VmDiskFiles.pins(root) != null) {
      // Only older releases have started this disk, and never with a disk that has no file yet.
      var old = places.entrySet().stream().filter(each -> VmDiskFiles.hasData(each.getValue()));
      var drives = VmSlots.drives(bases.size(), old.map(Map.Entry::getKey).toList());
      known = VmSlots.place(VmIdentities.older(spec.id(), cards), hardware(), drives);
    }
    var next =
        VmIdentities.next(
            Objects.requireNonNullElse(known, VmIdentity.getDefaultInstance()),
            spec.id(),
            task.getTask().getSlot() == 1 ? ImageIdentity.of(image.labels()) : ImageIdentity.NONE,
            cards);
    return VmIdentities.named(next, hardware(), known == null ? 0 : known.getCardsCount());
  }

  /// Gives the devices their places, and records them before any other file of the disk is made.
  private VmIdentity record(VmIdentity identity, VmSpec hardware)
      throws IOException, RuntimeRejection {
    var drives = VmSlots.drives(bases.size(), places.keySet());
    var placed = VmSlots.place(identity, hardware, drives);
    var root = root();
    // An arriving guest that an older release has started runs without what its disk may
    // remember.
    if (!placed.getOlderStart() || VmIdentityFile.read(root.volume(), root.directory()) == null) {
      VmIdentityFile.write(root, placed);
    }
    return placed;
  }

  /// Starts QEMU with a paused guest. The files must stay open until its monitor answers.
  ///
  /// @param seed cloud-init's disk, or empty
  RunningVm launch(
      ProcessRuntime processes,
      StartResources given,
      VmDiskFiles files,
      byte[] seed,
      VmIdentity wanted)
      throws IOException, RuntimeRejection {
    var hardware = hardware();
    var identity = record(wanted, hardware);
    var command = new QemuCommand(spec.id(), hardware, identity, node.getAccelerator());
    open(files, hardware);
    if (hardware.getFirmware() == Firmware.FIRMWARE_UEFI) {
      command.firmware(files.variables(root(), hardware).code());
    }
    if (hardware.getTpm()) {
      command.tpm(files.tpm(root()));
    }
    if (seed.length > 0) {
      files.seed(seed);
    }
    for (var drive : files.drives()) {
      command.drive(drive);
    }
    command.discs(discs);
    if (files.isGrowing()) {
      command.deferDevices();
    }
    command.network(given.cards());
    for (var address : hardware.getPciDevicesList()) {
      command.pciDevice(address, vfioGroup(address));
    }
    if (Files.exists(directory.arriving())) {
      command.incoming();
    }
    var status = VmStatus.newBuilder().setAccelerator(node.getAccelerator());
    status.setUuid(identity.getUuid()).addAllCards(VmIdentities.plugged(identity));
    status.setHardware(
        hardware.toBuilder().clearSshKeys().clearUserData().clearPciDevices().clearArguments());
    var note =
        new VmDirectory.StateFile(
            directory.claimUser(),
            Base64.getEncoder().encodeToString(status.build().toByteArray()),
            files.drives().stream().map(VmDiskFiles.Drive::disk).toList(),
            Base64.getEncoder().encodeToString(identity.toByteArray()));
    directory.write(note);
    var words = new ArrayList<>(List.of("unshare", "--mount", "--propagation=slave", "bash"));
    words.addAll(
        List.of(
            directory.script().toString(),
            directory.path().toString(),
            Integer.toString(note.uid())));
    words.addAll(command.words(Qemu.program()));
    // The task's variables are the guest's: the script runs as root, and must not get them.
    var qemu =
        new TaskSpec(
            spec.id(),
            words,
            Map.of(),
            null,
            null,
            Signal.TERM,
            spec.stopGrace(),
            spec.limits(),
            spec.metadata(),
            options);
    var process =
        processes
            .fetch(spec.id(), List.of(), _ -> {})
            .prepare(qemu)
            .start(new StartResources(Map.of(), given.metadata(), given.network(), List.of()));
    return new RunningVm(directory, note, process, processes);
  }

  private void open(VmDiskFiles files, VmSpec hardware) throws IOException, RuntimeRejection {
    var root = root();
    var pins =
        new VmDiskFiles.Pins(
            image.name(), image.snapshot(), hardware.getMachineType(), hardware.getCpuModel());
    if (kept().isPresent() && !pins.equals(VmDiskFiles.pins(root))) {
      files.pin(root, pins);
    }
    long bootBytes = kept().map(mount -> mount.getVolumeOptions().getDiskBytes()).orElse(0L);
    for (var index = 0; index < bases.size(); index++) {
      files.layer(root, index, bases.get(index), index == 0 ? bootBytes : 0);
    }
    var index = 0;
    for (var place : places.entrySet()) {
      var mount = place.getKey();
      if (!Vms.isKept(mount)) {
        var serial = mount.getTarget().substring(Vms.DISK_TARGET.length());
        var bytes = mount.getVolumeOptions().getDiskBytes();
        files.data(place.getValue(), index++, serial, bytes, mount.getReadOnly());
      }
    }
  }

  private static Path vfioGroup(String address) throws IOException, RuntimeRejection {
    var name = address.toLowerCase(Locale.ROOT);
    if (!name.matches(PCI_ADDRESS) || !Files.exists(Path.of("/sys/bus/pci/devices", name))) {
      throw new RuntimeRejection("this node has no PCI device " + address);
    }
    var link = Path.of("/sys/bus/pci/devices", name, "iommu_group");
    if (Files.isSymbolicLink(link)) {
      var group = Path.of("/dev/vfio").resolve(Files.readSymbolicLink(link).getFileName());
      if (Files.exists(group)) {
        return group;
      }
    }
    throw new RuntimeRejection(
        "the PCI device %s can't be passed: enable the IOMMU, and bind the device to the driver vfio-pci"
            .formatted(address));
  }
}
