package dev.skein.worker.vm;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.TextFormat;
import dev.skein.model.vm.ImageIdentity;
import dev.skein.proto.v1.Guest;
import dev.skein.proto.v1.GuestCard;
import dev.skein.proto.v1.VmCard;
import dev.skein.proto.v1.VmIdentity;
import dev.skein.proto.v1.VmSpec;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class VmIdentitiesTest {
  private static final VmIdentity NEW = VmIdentity.getDefaultInstance();
  private static final String Q35 = "machine_type: 'pc-q35-7.2' disk_bus: DISK_BUS_VIRTIO";
  private static final ImageIdentity IMAGE =
      new ImageIdentity("564da6d2-1706-6343-dc2d-9959b533a7b3", List.of("", "00:50:56:00:00:02"));

  /// A network whose name begins with `lan` is a LAN.
  static List<GuestCard> cards(String... networks) {
    return Stream.of(networks)
        .map(id -> GuestCard.newBuilder().setNetworkId(id).setLan(id.startsWith("lan")).build())
        .toList();
  }

  private static VmIdentity next(VmIdentity known, String... networks) {
    return VmIdentities.next(known, "task", ImageIdentity.NONE, cards(networks));
  }

  private static List<String> macs(VmIdentity identity) {
    return VmIdentities.plugged(identity).stream().map(VmCard::getMacAddress).toList();
  }

  private static VmIdentity place(VmIdentity known, String hardware, String... drives)
      throws Exception {
    return VmSlots.place(known, TextFormat.parse(hardware, VmSpec.class), List.of(drives));
  }

  @Test
  void theFirstTaskDecidesTheUuidAndTheHostName() {
    var first = VmIdentities.next(NEW, "first", ImageIdentity.NONE, cards("bridge"));
    assertThat(first.getUuid()).matches(ImageIdentity::isUuid).isNotEqualTo(next(NEW).getUuid());
    assertThat(VmIdentities.next(first, "second", IMAGE, cards("bridge"))).isEqualTo(first);

    var asked = Guest.newBuilder().addAllCards(cards("bridge"));
    var guest = VmIdentities.complete(asked.build(), first);
    assertThat(guest.getHostname()).isEqualTo("first");
    assertThat(guest.getCards(0).getMac()).isEqualTo("52:54:00:53:4b:00");
    assertThat(VmIdentities.complete(asked.setHostname("erp").build(), first).getHostname())
        .isEqualTo("erp");
  }

  @Test
  void aCardStaysWithItsNetworkWhateverTheOrder() {
    var both = next(NEW, "a", "b");
    assertThat(next(both, "c", "b", "d", "a").getPluggedList()).containsExactly(2, 1, 3, 0);
    assertThat(macs(next(both, "b"))).containsExactly("52:54:00:53:4b:01");
    assertThat(next(next(both), "b", "a").getPluggedList()).containsExactly(1, 0);
  }

  @Test
  void aCardThatIsAddedAfterOneBehindARootPortComesAfterItForGood() throws Exception {
    var hardware = TextFormat.parse(Q35 + " card_names: 'ens192'", VmSpec.class);
    var added = VmIdentities.named(next(NEW, "a", "b"), hardware, 1);
    assertThat(added.getCardsList()).map(VmCard::getName).containsExactly("ens192", "ens7901");
    assertThat(VmIdentities.named(next(added, "b"), hardware, 2).getCards(1).getName())
        .isEqualTo("ens7901");
    // A card that the guest knows keeps its name.
    assertThat(VmIdentities.named(next(NEW, "a", "b"), hardware, 2).getCards(1).getName())
        .isEmpty();
  }

  @Test
  void aNewNetworkTakesOverTheCardThatWasLeftLast() {
    assertThat(next(next(NEW, "bridge"), "a", "b").getPluggedList()).containsExactly(0, 1);
    assertThat(next(next(next(NEW, "a", "b"), "b"), "c").getPluggedList()).containsExactly(1);
  }

  @Test
  void theSharedAddressIsReplacedOnceOnALan() {
    var onLan = next(next(NEW, "bridge"), "lan");
    assertThat(macs(onLan).getFirst()).matches(".[26ae](:..){5}").doesNotStartWith("52:54:00:53");
    assertThat(macs(next(next(onLan, "bridge"), "lan2"))).isEqualTo(macs(onLan));
    assertThat(macs(VmIdentities.next(NEW, "other", ImageIdentity.NONE, cards("lan"))))
        .isNotEqualTo(macs(onLan));
  }

  @Test
  void theImageNamesTheAddressOfANewCardUnlessTheServiceDoes() {
    var one = VmIdentities.next(NEW, "t", IMAGE, cards("a"));
    assertThat(one.getUuid()).isEqualTo(IMAGE.uuid());
    var two = VmIdentities.next(one, "t", IMAGE, cards("a", "lan"));
    assertThat(macs(two)).containsExactly("52:54:00:53:4b:00", "00:50:56:00:00:02");
    var fixed = cards("lan").getFirst().toBuilder().setMac("02:00:00:00:00:09").build();
    assertThat(macs(VmIdentities.next(two, "t", IMAGE, List.of(fixed))))
        .containsExactly("02:00:00:00:00:09");
  }

  @ParameterizedTest
  @ValueSource(strings = {"VIRTIO", "SATA", "IDE", "SCSI"})
  void noChangeMovesADeviceThatStaysOrPutsADiskBeforeTheBootDisk(String bus) throws Exception {
    var hardware = "machine_type: 'pc-i440fx-7.2' disk_bus: DISK_BUS_" + bus;
    var random = new Random(bus.hashCode());
    var before = NEW;
    var had = List.<String>of();
    for (var round = 0; round < 500; round++) {
      var names = new ArrayList<>(IntStream.range(0, 30).mapToObj(n -> "/dev/" + n).toList());
      Collections.shuffle(names, random);
      var drives = new ArrayList<>(List.of("disk0"));
      drives.addAll(names.subList(0, random.nextInt(bus.equals("IDE") ? 3 : 16)));
      drives.add("seed");
      var networks = names.subList(0, random.nextInt(5)).toArray(String[]::new);
      var after = place(next(before, networks), hardware, drives.toArray(String[]::new));

      var devices = new ArrayList<>(drives);
      after.getPluggedList().forEach(card -> devices.add("card" + card));
      for (var name : devices.stream().filter(had::contains).toList()) {
        assertThat(after.getDrivesMap().get(name)).isEqualTo(before.getDrivesMap().get(name));
        assertThat(after.getSlotsMap().get(name)).isEqualTo(before.getSlotsMap().get(name));
      }
      assertThat(after.getDrivesMap()).containsKeys(drives.toArray(String[]::new));
      assertThat(after.getDrivesMap()).containsEntry("disk0", 0);
      assertThat(after.getDrivesMap().values()).doesNotHaveDuplicates();
      assertThat(after.getSlotsMap().values()).doesNotHaveDuplicates();
      assertThat(after.getCardsCount()).isLessThan(5);
      before = VmIdentityFile.checked(after);
      had = devices;
    }
  }

  @Test
  void aNewDiskComesAfterAllOthersAndARemovedOneFindsItsSlotAgain() throws Exception {
    var first = place(next(NEW, "a"), Q35, "disk0", "/dev/a", "seed");
    var second = place(first, Q35, "disk0", "/dev/b", "seed");
    assertThat(second.getSlotsMap()).containsEntry("card0", 9).containsEntry("/dev/b", 10);
    assertThat(place(second, Q35, "disk0", "/dev/b", "/dev/a", "seed")).isEqualTo(second);
  }

  @Test
  void anotherBusOrChipsetLeavesTheCardItsSlot() throws Exception {
    var old = "machine_type: 'pc-i440fx-7.2' disk_bus: DISK_BUS_IDE";
    var ide = place(place(next(NEW, "a"), old, "disk0", "seed"), old, "disk0", "/dev/a", "seed");
    assertThat(place(ide, Q35, "disk0", "/dev/a", "seed").getSlotsMap())
        .containsEntry("card0", 7)
        .containsEntry("disk0", 8)
        .containsEntry("seed", 9)
        .containsEntry("/dev/a", 10);
    assertThat(place(place(next(NEW, "a"), Q35, "disk0", "seed"), old, "disk0").getSlotsMap())
        .containsEntry("card0", 8)
        .doesNotContainValue(1);
  }

  @Test
  void aMachineWithTooManyDevicesIsToldWhatToRemove() {
    var networks = IntStream.range(0, 24).mapToObj(n -> "n" + n).toArray(String[]::new);
    assertThatThrownBy(() -> place(next(NEW, networks), Q35, "disk0", "seed"))
        .hasMessageContaining("no slot left for card23");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "",
        "hostname: 'a b'",
        "hostname: 'a' uuid: '1,serial=2'",
        "hostname: 'a' cards { mac_address: '02:00:00:00:00:01,romfile=/x' }",
        "hostname: 'a' plugged: 0",
        "hostname: 'a' plugged: 4294967295",
        "hostname: 'a' cards { mac_address: '02:00:00:00:00:01' } plugged: [0, 0]"
      })
  void anIdentityThatCouldMisleadQemuIsRefused(String text) {
    assertThatThrownBy(() -> VmIdentityFile.checked(TextFormat.parse(text, VmIdentity.class)))
        .hasMessageContaining("identity is invalid");
  }
}
