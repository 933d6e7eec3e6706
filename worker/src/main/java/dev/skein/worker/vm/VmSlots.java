package dev.skein.worker.vm;

import dev.skein.model.vm.CardName;
import dev.skein.model.vm.Vms;
import dev.skein.proto.v1.DiskBus;
import dev.skein.proto.v1.MountSpec;
import dev.skein.proto.v1.VmIdentity;
import dev.skein.proto.v1.VmSpec;
import dev.skein.worker.runtime.RuntimeRejection;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.IntStream;

/// Gives a VM's devices their PCI slots, and its drives their positions on the bus. Pure.
///
/// A device keeps its place. A new one comes after all that the VM has ever had, because guests
/// name disks in the order of their places. Without a history, the places are those that QEMU
/// chooses for the devices in the order of [#devices], as it did for older releases.
final class VmSlots {
  private static final List<String> BUILT_IN = List.of("display", "usb", "balloon", "rng", "ports");
  private static final int IDE_POSITIONS = 4;

  /// As many as fit on three controllers.
  private static final int POSITIONS = 18;

  /// The slot in the options of a device that is on no other bus than the main one.
  private static final Pattern ADDRESS =
      Pattern.compile("^(?!.*,bus=(?!pcie?\\.0\\b)).*,addr=(?:0x)?(\\p{XDigit}{1,2})\\b");

  private VmSlots() {}

  /// The names of a VM's drives: the image's disks, the further disks, and cloud-init's.
  static List<String> drives(int imageDisks, Collection<MountSpec> mounts) {
    var drives = new ArrayList<String>();
    IntStream.range(0, imageDisks).forEach(index -> drives.add("disk" + index));
    mounts.stream().filter(mount -> !Vms.isKept(mount)).forEach(m -> drives.add(m.getTarget()));
    drives.add(VmDisk.SEED);
    return drives;
  }

  /// The first slot that the chipset leaves free.
  static int first(VmSpec hardware) {
    return isQ35(hardware) ? 1 : 2;
  }

  static boolean isQ35(VmSpec hardware) {
    return hardware.getMachineType().startsWith(VmHardware.Q35);
  }

  /// How many drives one controller has, on a bus with controllers that are PCI devices.
  static int ports(DiskBus bus) {
    return bus == DiskBus.DISK_BUS_SATA ? 6 : 7;
  }

  /// The name of the controller that has the drive at this position.
  static String controller(DiskBus bus, int position) {
    return "controller" + position / ports(bus);
  }

  /// Returns the identity with a place for each of these drives, its plugged cards and the rest of
  /// the hardware.
  static VmIdentity place(VmIdentity known, VmSpec hardware, List<String> drives)
      throws RuntimeRejection {
    var bus = hardware.getDiskBus();
    var isIde = bus == DiskBus.DISK_BUS_IDE;
    var most = isIde ? Vms.IDE_DISKS_MAX : Vms.DISKS_MAX;
    if (drives.stream().filter(drive -> !drive.equals(VmDisk.SEED)).count() > most) {
      throw new RuntimeRejection(
          "a machine has at most %d disks on the bus %s".formatted(most, Vms.name(bus)));
    }
    var positions =
        assign(known.getDrivesMap(), drives, range(0, isIde ? IDE_POSITIONS : POSITIONS));
    var usable = range(first(hardware), isQ35(hardware) ? 31 : 32);
    var automatic = 0;
    var arguments = hardware.getArgumentsList();
    for (var index = 1; index < arguments.size(); index++) {
      if (arguments.get(index - 1).matches("--?device")) {
        var address = ADDRESS.matcher(arguments.get(index));
        if (address.find()) {
          usable.remove(Integer.parseInt(address.group(1), 16));
        } else {
          automatic++;
        }
      }
    }
    var devices = new ArrayList<>(devices(known, hardware, drives, positions));
    var named = new HashMap<String, Integer>();
    for (int card : known.getPluggedList()) {
      var slot = new CardName(known.getCards(card).getName(), isQ35(hardware)).slot();
      if (usable.remove(slot)) {
        named.put("card" + card, slot);
        devices.remove("card" + card);
      }
    }
    var slots = assign(known.getSlotsMap(), devices, usable);
    slots.putAll(named);
    // QEMU gives the devices of the arguments the first free slots, which later devices must skip.
    for (var index = 0; index < automatic; index++) {
      var next = usable.higher(highest(slots.values()));
      if (next != null) {
        slots.putIfAbsent("argument" + index, next);
      }
    }
    return known.toBuilder()
        .clearDrives()
        .putAllDrives(positions)
        .clearSlots()
        .putAllSlots(slots)
        .build();
  }

  private static List<String> devices(
      VmIdentity known, VmSpec hardware, List<String> drives, Map<String, Integer> positions) {
    var bus = hardware.getDiskBus();
    var devices = new LinkedHashSet<>(BUILT_IN);
    var ordered = new ArrayList<>(drives);
    ordered.sort(Comparator.comparing(drive -> positions.getOrDefault(drive, 0)));
    for (var drive : ordered) {
      if (bus == DiskBus.DISK_BUS_VIRTIO) {
        devices.add(drive);
      } else if (bus != DiskBus.DISK_BUS_IDE) {
        devices.add(controller(bus, positions.getOrDefault(drive, 0)));
      }
    }
    known.getPluggedList().forEach(card -> devices.add("card" + card));
    devices.addAll(hardware.getPciDevicesList());
    return List.copyOf(devices);
  }

  /// The result also has the places of former devices, which are taken only when no other is left.
  private static Map<String, Integer> assign(
      Map<String, Integer> known, List<String> wanted, NavigableSet<Integer> usable)
      throws RuntimeRejection {
    var places = new HashMap<String, Integer>();
    new TreeMap<>(known)
        .forEach((name, place) -> {
          if (usable.contains(place) && !places.containsValue(place)) {
            places.put(name, place);
          }
        });
    for (var name : wanted) {
      if (!places.containsKey(name)) {
        var taken = wanted.stream().filter(places::containsKey).map(places::get).toList();
        var free = new TreeSet<>(usable);
        taken.forEach(free::remove);
        if (free.isEmpty()) {
          throw new RuntimeRejection(
              "the machine has no slot left for %s: remove a disk, a network or a PCI device"
                  .formatted(name));
        }
        var place = free.higher(highest(places.values()));
        place = place != null ? place : free.higher(highest(taken));
        place = place != null ? place : free.last();
        places.values().remove(place);
        places.put(name, place);
      }
    }
    return places;
  }

  private static int highest(Collection<Integer> places) {
    return places.stream().max(Comparator.naturalOrder()).orElse(-1);
  }

  private static NavigableSet<Integer> range(int from, int until) {
    return new TreeSet<>(IntStream.range(from, until).boxed().toList());
  }
}
