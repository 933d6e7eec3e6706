package dev.skein.worker.vm;

import static dev.skein.proto.v1.Accelerator.ACCELERATOR_EMULATION;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonParser;
import dev.skein.host.process.Programs;
import dev.skein.model.vm.ImageIdentity;
import dev.skein.proto.v1.DiskBus;
import dev.skein.proto.v1.GuestCard;
import dev.skein.proto.v1.NetworkCard;
import dev.skein.proto.v1.VmIdentity;
import dev.skein.proto.v1.VmSpec;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Asks a real QEMU, which boots nothing, where it has put the devices.
@Tag("root")
class QemuSlotsTest {
  private static final List<GuestCard> CARDS = VmIdentitiesTest.cards("a", "b", "c");

  private static VmSpec.Builder hardware(String chipset, String bus) {
    return VmSpec.newBuilder()
        .setMachineType("pc-%s-7.2".formatted(chipset))
        .setDiskBus(DiskBus.valueOf("DISK_BUS_" + bus))
        .setNetworkCard(NetworkCard.NETWORK_CARD_E1000);
  }

  /// The devices of the releases before identities, with two cards, in their order.
  private static List<String> released(String controller, int ports, List<String> nodes) {
    var devices =
        new ArrayList<>(
            List.of(
                "VGA,id=display",
                "piix3-usb-uhci,id=usb",
                "virtio-balloon-pci,id=balloon",
                "virtio-rng-pci,id=rng",
                "virtio-serial-pci,id=ports"));
    for (var index = 0; index < nodes.size(); index++) {
      if (controller.equals("virtio-blk-pci")) {
        devices.add("virtio-blk-pci,id=%1$s-device,drive=%1$s".formatted(nodes.get(index)));
      } else if (!controller.equals("none") && index % ports == 0) {
        devices.add(controller + ",id=controller" + index / ports);
      }
    }
    devices.addAll(List.of("e1000,id=card0,romfile=", "e1000,id=card1,romfile="));
    return devices;
  }

  private static List<String> nodes(int dataDisks) {
    var nodes = new ArrayList<>(List.of("disk0"));
    IntStream.range(0, dataDisks).forEach(index -> nodes.add("data" + index));
    nodes.add("seed");
    return nodes;
  }

  private static VmDiskFiles.Drive drive(String node) {
    var file = node.startsWith("data") ? "disk.raw" : "";
    return new VmDiskFiles.Drive(
        new VmDisk(node, "", file, 0, false, false), node, Path.of(node), null);
  }

  private static VmIdentity place(VmIdentity known, VmSpec hardware, List<String> nodes)
      throws Exception {
    return VmSlots.place(known, hardware, nodes.stream().map(node -> drive(node).name()).toList());
  }

  /// The devices of a stored machine whose first task of this release has a third card and `now`.
  private static List<String> updated(VmSpec hardware, List<String> before, List<String> now)
      throws Exception {
    var stored = place(VmIdentities.older("old", CARDS.subList(0, 2)), hardware, before);
    var next = VmIdentities.next(stored, "t", ImageIdentity.NONE, CARDS);
    var identity = place(VmIdentities.named(next, hardware, next.getCardsCount()), hardware, now);
    var bare = hardware.toBuilder().clearArguments().build();
    var command = new QemuCommand("t", bare, identity, ACCELERATOR_EMULATION);
    for (var node : now) {
      command.drive(drive(node));
    }
    command.network(
        CARDS.stream().map(card -> card.toBuilder().setMac("02:00:00:00:00:01").build()).toList());
    var words = command.words(Path.of("qemu"));
    return IntStream.range(1, words.size())
        .filter(index -> words.get(index - 1).equals("-device"))
        .mapToObj(index -> words.get(index).replaceAll(",(netdev|chardev|rng)=\\w+", ""))
        .toList();
  }

  private static Map<String, Integer> slots(
      VmSpec hardware, List<String> nodes, List<String> devices) throws Exception {
    var words = new ArrayList<>(List.of(Qemu.program().toString(), "-nodefaults", "-S"));
    words.addAll(List.of("-accel", "tcg", "-display", "none", "-qmp", "stdio", "-m", "32"));
    words.addAll(List.of("-machine", hardware.getMachineType()));
    nodes.forEach(node -> words.addAll(List.of("-blockdev", "null-co,node-name=" + node)));
    devices.forEach(device -> words.addAll(List.of("-device", device)));
    words.addAll(hardware.getArgumentsList());
    var commands = "{'execute':'qmp_capabilities'}{'execute':'query-pci'}{'execute':'quit'}\n";
    var answer =
        Programs.run("QEMU", words, commands)
            .lines()
            .filter(line -> line.contains("qdev_id"))
            .findFirst()
            .orElseThrow();
    var bus = JsonParser.parseString(answer).getAsJsonObject().getAsJsonArray("return").get(0);
    var slots = new TreeMap<String, Integer>();
    for (var each : bus.getAsJsonObject().getAsJsonArray("devices")) {
      var device = each.getAsJsonObject();
      slots.put(device.get("qdev_id").getAsString(), device.get("slot").getAsInt());
    }
    slots.remove("");
    return slots;
  }

  @ParameterizedTest
  @CsvSource({
    "q35, VIRTIO, virtio-blk-pci, 1, 2",
    "q35, SATA, ich9-ahci, 6, 10",
    "q35, SCSI, lsi53c895a, 7, 5",
    "q35, SAS, mptsas1068, 7, 6",
    "q35, PVSCSI, pvscsi, 7, 12",
    "i440fx, VIRTIO, virtio-blk-pci, 1, 14",
    "i440fx, IDE, none, 1, 1",
    "i440fx, SATA, ich9-ahci, 6, 4",
    "i440fx, SCSI, lsi53c895a, 7, 6",
    "i440fx, SAS, mptsas1068, 7, 5",
    "i440fx, PVSCSI, pvscsi, 7, 0"
  })
  void aStoredMachineKeepsItsSlotsWhenADiskAndACardAreAdded(
      String chipset, String bus, String controller, int ports, int dataDisks) throws Exception {
    var hardware = hardware(chipset, bus).build();
    var before = nodes(dataDisks);
    var now = nodes(dataDisks + 1);
    var devices = updated(hardware, before, now);
    assertThat(slots(hardware, now, devices))
        .containsKey("card2")
        .containsAllEntriesOf(slots(hardware, before, released(controller, ports, before)));
    assertThat(devices)
        .filteredOn(device -> device.contains("drive=seed"))
        .singleElement()
        .asString()
        .matches(bus.equals("VIRTIO") ? "virtio-blk.*" : "(ide|scsi)-cd.*");
  }

  @ParameterizedTest
  @CsvSource({"q35, ens192, port0, 8", "q35, enp0s3, card0, 3", "i440fx, ens18, card0, 18"})
  void aCardIsWhereLinuxGivesItItsName(String chipset, String name, String device, int slot)
      throws Exception {
    var hardware = hardware(chipset, "VIRTIO").setCardNames(name).build();

    var devices = updated(hardware, nodes(0), nodes(1));

    assertThat(slots(hardware, nodes(1), devices))
        .containsEntry(device, slot)
        .containsKeys("balloon", "card1", "card2");
  }

  @Test
  void theDevicesOfArgumentsKeepTheirSlotsToo() throws Exception {
    var arguments = "-device pci-testdev,id=free -device pci-testdev,id=fixed,addr=0xb";
    var hardware = hardware("q35", "VIRTIO").addAllArguments(List.of(arguments.split(" "))).build();
    assertThat(slots(hardware, nodes(1), updated(hardware, nodes(0), nodes(1))))
        .containsKeys("free", "fixed")
        .containsAllEntriesOf(slots(hardware, nodes(0), released("virtio-blk-pci", 1, nodes(0))));
  }

  @Test
  void aCardThatTheBoardMakesShiftsTheDevicesAsBefore() throws Exception {
    var hardware = hardware("q35", "SATA").addArguments("-nic").addArguments("hubport,hubid=0");
    assertThat(slots(hardware.build(), nodes(0), updated(hardware.build(), nodes(0), nodes(0))))
        .containsEntry("display", 2)
        .containsAllEntriesOf(
            slots(hardware.build(), nodes(0), released("ich9-ahci", 6, nodes(0))));
  }
}
