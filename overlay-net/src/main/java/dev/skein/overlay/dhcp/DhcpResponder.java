package dev.skein.overlay.dhcp;

import static java.nio.charset.StandardCharsets.US_ASCII;

import dev.skein.common.net.Cidr;
import dev.skein.model.network.Networks;
import dev.skein.proto.v1.Guest;
import dev.skein.proto.v1.GuestCard;
import java.io.ByteArrayOutputStream;
import java.net.InetAddress;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Pattern;

/// The answers to a guest's DHCP messages (RFC 2131 and 2132). Each card has one address, and its
/// lease never ends. Pure.
public final class DhcpResponder {

  /// Every client takes a message of this size. An option that does not fit is left out.
  public static final int ANSWER_BYTES_MAX = 548;

  private static final InetAddress EVERYONE = InetAddress.ofLiteral("255.255.255.255");
  private static final int BOOTP_BYTES_MIN = 300;
  private static final int OPTION_BYTES_MAX = 255;
  private static final Pattern DOMAIN = Pattern.compile("([\\w-]{1,63}\\.){0,16}[\\w-]{1,63}\\.?");

  // The offsets of fields.
  private static final int CLIENT_ADDRESS = 12;
  private static final int YOUR_ADDRESS = 16;
  private static final int HARDWARE_ADDRESS = 28;
  private static final int COOKIE_AT = 236;
  private static final int OPTIONS = 240;
  private static final int COOKIE = 0x63825363;

  private static final int MASK = 1;
  private static final int ROUTER = 3;
  private static final int NAME_SERVER = 6;
  private static final int HOSTNAME = 12;
  private static final int DOMAIN_NAME = 15;
  private static final int MTU = 26;
  private static final int REQUESTED_ADDRESS = 50;
  private static final int LEASE_TIME = 51;
  private static final int TYPE = 53;
  private static final int SERVER = 54;
  private static final int CLIENT_ID = 61;
  private static final int SEARCH = 119;
  private static final byte END = -1;

  private static final byte DISCOVER = 1;
  private static final byte OFFER = 2;
  private static final byte REQUEST = 3;
  private static final byte ACK = 5;
  private static final byte NAK = 6;
  private static final byte INFORM = 8;

  /// A message for the guest, from the gateway of one of its cards.
  public record Answer(GuestCard card, InetAddress to, ByteBuffer message) {}

  private DhcpResponder() {}

  /// Answers a message, unless it is malformed, comes from an unknown card or needs no answer.
  public static Optional<Answer> answer(Guest guest, byte[] message) {
    if (message.length < OPTIONS
        || message[0] != 1
        || ByteBuffer.wrap(message).getInt(COOKIE_AT) != COOKIE) {
      return Optional.empty();
    }
    var options = options(message);
    var type = options.getOrDefault(TYPE, new byte[0]);
    if (type.length != 1 || (type[0] != DISCOVER && type[0] != REQUEST && type[0] != INFORM)) {
      return Optional.empty();
    }
    var mac = HexFormat.ofDelimiter(":").formatHex(message, HARDWARE_ADDRESS, HARDWARE_ADDRESS + 6);
    return guest.getCardsList().stream()
        .filter(card -> !card.getLan() && card.getMac().equals(mac))
        .findFirst()
        .map(card -> answer(guest, card, message, type[0], options));
  }

  private static Answer answer(
      Guest guest, GuestCard card, byte[] request, byte type, Map<Integer, byte[]> options) {
    var address = InetAddress.ofLiteral(Networks.bare(card.getAddresses(0)));
    var gateway = InetAddress.ofLiteral(card.getGateway()).getAddress();
    var held = Arrays.copyOfRange(request, CLIENT_ADDRESS, YOUR_ADDRESS);
    // A kept disk remembers the address of an earlier task.
    var refused =
        type == REQUEST
            && !Arrays.equals(options.getOrDefault(REQUESTED_ADDRESS, held), address.getAddress());
    var out = ByteBuffer.allocate(ANSWER_BYTES_MAX);
    out.put(0, request, 0, YOUR_ADDRESS).put(0, (byte) 2);
    out.put(HARDWARE_ADDRESS, request, HARDWARE_ADDRESS, 16).position(COOKIE_AT).putInt(COOKIE);
    put(out, TYPE, refused ? NAK : type == DISCOVER ? OFFER : ACK);
    put(out, SERVER, gateway);
    if (!refused) {
      if (type != INFORM) {
        out.put(YOUR_ADDRESS, address.getAddress());
        put(out, LEASE_TIME, END, END, END, END);
      }
      var mask = -1 << (Integer.SIZE - Cidr.parse(card.getAddresses(0)).prefixLength());
      put(out, MASK, ByteBuffer.allocate(4).putInt(mask).array());
      put(out, MTU, (byte) (card.getMtu() >> 8), (byte) card.getMtu());
      if (card.equals(guest.getCards(0))) {
        put(out, ROUTER, gateway);
      }
      if (guest.getCardsList().stream()
          .takeWhile(each -> !each.equals(card))
          .allMatch(GuestCard::getLan)) {
        put(out, NAME_SERVER, gateway);
      }
    }
    put(out, CLIENT_ID, options.getOrDefault(CLIENT_ID, new byte[0]));
    if (!refused && card.equals(guest.getCards(0))) {
      putNames(out, guest);
    }
    out.put(END).limit(Math.max(out.position(), BOOTP_BYTES_MIN)).rewind();
    var direct = !refused && Arrays.equals(held, address.getAddress());
    return new Answer(card, direct ? address : EVERYONE, out);
  }

  /// Guests' scripts pass these names to shells, so only well-formed ones are sent.
  private static void putNames(ByteBuffer out, Guest guest) {
    if (DOMAIN.matcher(guest.getHostname()).matches()) {
      put(out, HOSTNAME, guest.getHostname().getBytes(US_ASCII));
    }
    var domains = guest.getSearchDomainsList().stream().filter(DOMAIN.asMatchPredicate()).toList();
    // Windows may ignore the search list, but takes one domain.
    domains.stream().limit(1).forEach(first -> put(out, DOMAIN_NAME, first.getBytes(US_ASCII)));
    for (var count = domains.size(); count > 0; count--) {
      if (put(out, SEARCH, encode(domains.subList(0, count)))) {
        return;
      }
    }
  }

  /// Encodes domains as in DNS, without compression (RFC 3397).
  private static byte[] encode(List<String> domains) {
    var bytes = new ByteArrayOutputStream();
    for (var domain : domains) {
      for (var label : (domain.endsWith(".") ? domain : domain + ".").split("\\.", -1)) {
        bytes.write(label.length());
        bytes.writeBytes(label.getBytes(US_ASCII));
      }
    }
    return bytes.toByteArray();
  }

  private static boolean put(ByteBuffer out, int option, byte... value) {
    var fits = value.length <= Math.min(OPTION_BYTES_MAX, out.remaining() - 3);
    if (fits && value.length > 0) {
      out.put((byte) option).put((byte) value.length).put(value);
    }
    return fits;
  }

  /// The options before the end, or before the first that is cut short.
  private static Map<Integer, byte[]> options(byte[] message) {
    var options = new HashMap<Integer, byte[]>();
    var at = OPTIONS;
    while (at + 1 < message.length && message[at] != END) {
      var end = message[at] == 0 ? at + 1 : at + 2 + Byte.toUnsignedInt(message[at + 1]);
      if (message[at] != 0 && end <= message.length) {
        options.put(Byte.toUnsignedInt(message[at]), Arrays.copyOfRange(message, at + 2, end));
      }
      at = end;
    }
    return options;
  }
}
