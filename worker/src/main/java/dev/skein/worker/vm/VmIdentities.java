package dev.skein.worker.vm;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.skein.common.crypto.Sha256;
import dev.skein.model.network.Networks;
import dev.skein.model.vm.CardName;
import dev.skein.model.vm.ImageIdentity;
import dev.skein.model.vm.Vms;
import dev.skein.proto.v1.Guest;
import dev.skein.proto.v1.GuestCard;
import dev.skein.proto.v1.VmCard;
import dev.skein.proto.v1.VmIdentity;
import dev.skein.proto.v1.VmSpec;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.UUID;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/// Decides a VM's UUID, host name, cards and MAC addresses. [VmSlots] adds the places. Pure.
public final class VmIdentities {
  /// The number of the first root port that no other platform is likely to have used.
  private static final int SPARE_PORTS = 7900;

  private VmIdentities() {}

  /// The identity, without places, of a VM that an older release has started with these cards.
  public static VmIdentity older(String taskId, List<GuestCard> cards) {
    var identity = VmIdentity.newBuilder().setHostname(Networks.shortId(taskId));
    for (var number = 0; number < cards.size(); number++) {
      identity.addPlugged(number).addCards(card(cards.get(number), Vms.routedMac(number)));
    }
    return identity.setOlderStart(true).build();
  }

  /// The identity for a task that starts.
  ///
  /// @param known that of the disk's last task; empty for a new disk
  /// @param cards each has the MAC address that it must get, or none
  static VmIdentity next(
      VmIdentity known, String taskId, ImageIdentity image, List<GuestCard> cards) {
    var next = known.toBuilder().clearOlderStart().clearPlugged();
    if (known.getUuid().isEmpty()) {
      var own = UUID.nameUUIDFromBytes(taskId.getBytes(UTF_8)).toString();
      next.setUuid(image.uuid().isEmpty() ? own : image.uuid());
    }
    if (known.getHostname().isEmpty()) {
      next.setHostname(Networks.shortId(taskId));
    }
    for (var card : cards) {
      int number = number(known, cards, next.getPluggedList(), card);
      if (number == next.getCardsCount()) {
        var first = image.mac(number).isEmpty() ? Vms.routedMac(number) : image.mac(number);
        next.addCards(card(card, first));
      }
      var mac = next.getCards(number).getMacAddress();
      if (!card.getMac().isEmpty()) {
        mac = card.getMac();
      } else if (card.getLan() && mac.equals(Vms.routedMac(number))) {
        mac = ownMac(next.getUuid(), number);
      }
      var name = next.getCards(number).getName();
      next.addPlugged(number).setCards(number, card(card, mac).toBuilder().setName(name));
    }
    return next.build();
  }

  /// Gives the cards the names that the hardware asks for. Linux finds the cards behind root ports
  /// last, so a card that is added after one gets a port too, or it would become `eth0`.
  ///
  /// @param known how many of the cards the guest has seen before
  static VmIdentity named(VmIdentity identity, VmSpec hardware, int known) {
    var names = CardName.split("card-names", hardware.getCardNames());
    var named = identity.toBuilder();
    var afterPort = false;
    for (var number = 0; number < named.getCardsCount(); number++) {
      var card = named.getCardsBuilder(number);
      var spare = "ens" + (SPARE_PORTS + number);
      var needsPort = number < known ? card.getName().equals(spare) : afterPort;
      var asked = number < names.size() ? names.get(number) : "";
      card.setName(asked.isEmpty() && needsPort ? spare : asked);
      afterPort |= card.getName().startsWith("ens") && VmSlots.isQ35(hardware);
    }
    return named.build();
  }

  /// A network gets the card that it had. A new network takes over a card whose network has left,
  /// preferably one of the last start, so that the guest's settings for that card go on working.
  private static int number(
      VmIdentity known, List<GuestCard> cards, List<Integer> taken, GuestCard card) {
    var networks = cards.stream().map(GuestCard::getNetworkId).toList();
    var all = IntStream.range(0, known.getCardsCount()).boxed();
    var spare = new ArrayList<Integer>();
    for (int number : Stream.concat(known.getPluggedList().stream(), all).toList()) {
      var network = known.getCards(number).getNetworkId();
      if (!taken.contains(number) && network.equals(card.getNetworkId())) {
        return number;
      } else if (!taken.contains(number) && !networks.contains(network)) {
        spare.add(number);
      }
    }
    var added = taken.stream().filter(number -> number >= known.getCardsCount()).count();
    return spare.isEmpty() ? known.getCardsCount() + (int) added : spare.getFirst();
  }

  /// A locally administered address.
  private static String ownMac(String uuid, int card) {
    var digest = HexFormat.of().parseHex(Sha256.hex((uuid + "/" + card).getBytes(UTF_8)));
    digest[0] = (byte) ((digest[0] & 0xfc) | 2);
    return HexFormat.ofDelimiter(":").formatHex(digest, 0, 6);
  }

  private static VmCard card(GuestCard card, String mac) {
    return VmCard.newBuilder().setNetworkId(card.getNetworkId()).setMacAddress(mac).build();
  }

  /// The cards that the VM has now, in the order of its networks.
  public static List<VmCard> plugged(VmIdentity identity) {
    return identity.getPluggedList().stream().map(identity::getCards).toList();
  }

  /// Adds the MAC addresses and the default host name to the guest of a request to attach.
  public static Guest complete(Guest asked, VmIdentity identity) {
    var guest = asked.toBuilder();
    for (var card : guest.getCardsBuilderList()) {
      plugged(identity).stream()
          .filter(own -> own.getNetworkId().equals(card.getNetworkId()))
          .forEach(own -> card.setMac(own.getMacAddress()));
    }
    return (asked.getHostname().isEmpty() ? guest.setHostname(identity.getHostname()) : guest)
        .build();
  }
}
