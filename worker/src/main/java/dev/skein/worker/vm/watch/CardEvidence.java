package dev.skein.worker.vm.watch;

import dev.skein.common.net.NumericAddress;
import dev.skein.model.network.Networks;
import dev.skein.model.vm.Vms;
import dev.skein.proto.v1.CardReport;
import dev.skein.proto.v1.CardReport.State;
import dev.skein.proto.v1.GuestCard;
import java.net.InetAddress;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.HexFormat;

/// Judges one card of a guest by the frames that the guest sends, which are untrusted. Has no
/// effects; owned by one thread.
public final class CardEvidence {
  /// The beginning of a frame that [#sent] needs.
  public static final int FRAME_BYTES = 64;

  /// A guest that uses another address has booted, and has this long to use its own as well.
  static final Duration OTHER_ADDRESS_MAX = Duration.ofSeconds(30);

  private static final int MAC_BYTES = 6;
  private static final int HEADER_BYTES = 14;
  private static final int ARP = 0x0806;
  private static final int IPV4 = 0x0800;
  private static final int IPV6 = 0x86dd;
  private static final int UDP = 17;
  private static final int DHCP_SERVER_PORT = 67;

  /// How a request of ARP begins: Ethernet, IPv4, the lengths of their addresses, the operation.
  private static final long ARP_REQUEST = 0x0001_0800_06_04_0001L;

  private final GuestCard card;
  private final byte[] mac;
  private final CardReport.Builder report;

  /// How long the guest may still run without using the card.
  private Duration left;

  /// @param known what this node or another has reported before
  public CardEvidence(GuestCard card, CardReport known) {
    this.card = card;
    mac = HexFormat.ofDelimiter(":").parseHex(card.getMac());
    report = known.toBuilder().setMacAddress(card.getMac());
    report.setAssigned(card.getLan() ? "" : Networks.bare(card.getAddresses(0)));
    left = known.getState() == State.STATE_SILENT ? Duration.ZERO : Vms.BOOT_MAX;
  }

  /// Takes a frame from the guest. Other protocols don't count: QEMU announces a card by RARP.
  public void sent(byte[] start) {
    var frame = ByteBuffer.wrap(Arrays.copyOf(start, FRAME_BYTES));
    var type = frame.getChar(2 * MAC_BYTES);
    if (type != ARP && type != IPV4 && type != IPV6) {
      return;
    }
    report.setSent(true);
    if (type == IPV4 && frame.get(HEADER_BYTES + 9) == UDP) {
      // A request has no options of IP.
      var isRequest = frame.getChar(HEADER_BYTES + 22) == DHCP_SERVER_PORT;
      report.setAskedDhcp(report.getAskedDhcp() || isRequest);
    }
    var source = new byte[type == IPV6 ? 16 : 4];
    frame.get(HEADER_BYTES + (type == ARP ? 14 : type == IPV4 ? 12 : 8), source);
    var address = NumericAddress.of(source);
    // The namespace sends only to the card's own MAC address.
    if (address.getHostAddress().equals(report.getAssigned())
        && Arrays.equals(mac, 0, MAC_BYTES, frame.array(), MAC_BYTES, 2 * MAC_BYTES)) {
      report.setState(State.STATE_WORKS).clearAddresses();
    }
    has(address);
  }

  /// Takes an address that the guest has on this card.
  void has(InetAddress address) {
    var text = address.getHostAddress();
    var isOfNoUse =
        address.isAnyLocalAddress() || address.isLinkLocalAddress() || address.isLoopbackAddress();
    var isOther = !text.equals(report.getAssigned()) && address.getAddress().length == 4;
    if (isOfNoUse || !(card.getLan() || (isOther && !works()))) {
      return;
    }
    if (report.getAddressesCount() < Vms.SEEN_ADDRESSES_MAX
        && !report.getAddressesList().contains(text)) {
      report.addAddresses(text);
    }
    if (!card.getLan() && left.compareTo(OTHER_ADDRESS_MAX) > 0) {
      left = OTHER_ADDRESS_MAX;
    }
  }

  /// Judges the card after the guest has run for some more time.
  public CardReport after(Duration time) {
    left = left.minus(time);
    // On a LAN any address is right, and a guest with a static one may keep it to itself.
    var works =
        card.getLan()
            ? report.getAddressesCount() > 0 || (report.getSent() && !report.getAskedDhcp())
            : works();
    var otherwise = left.isPositive() ? State.STATE_UNSPECIFIED : State.STATE_SILENT;
    return report.setState(works ? State.STATE_WORKS : otherwise).build();
  }

  boolean works() {
    return report.getState() == State.STATE_WORKS;
  }

  /// Whether nothing is left to learn. A LAN's card is watched a while for its IPv4 address.
  boolean isSettled() {
    var hasIpv4 = report.getAddressesList().stream().anyMatch(text -> text.contains("."));
    return works() && (!card.getLan() || hasIpv4 || !left.isPositive());
  }

  /// Returns a request of ARP from the gateway of a routed card. A guest that has its address
  /// answers, however quiet it is and whatever its firewall drops.
  byte[] question(byte[] routerMac) {
    var frame = ByteBuffer.allocate(FRAME_BYTES).put(mac).put(routerMac).putChar((char) ARP);
    frame.putLong(ARP_REQUEST).put(routerMac).put(octets(card.getGateway()));
    return frame.put(mac).put(octets(report.getAssigned())).array();
  }

  private static byte[] octets(String address) {
    return InetAddress.ofLiteral(address).getAddress();
  }
}
