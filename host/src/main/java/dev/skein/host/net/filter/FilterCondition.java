package dev.skein.host.net.filter;

import dev.skein.common.net.Cidr;
import dev.skein.common.net.NumericAddress;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Predicate;

/// One condition of a firewall's rule. The values of addresses, ports and links are safe in a
/// script of `nft`.
///
/// @param values the field must have one of them, or none if the condition is negated
public record FilterCondition(Field field, boolean negated, List<String> values) {

  /// The trait of every packet.
  static final String ALWAYS = "always";

  static final FilterCondition UNKNOWN = new FilterCondition(Field.UNKNOWN, false, List.of());

  /// Holds for the clients outside a set that can't be read, such as an ipset.
  static final FilterCondition OUTSIDE_SET = new FilterCondition(Field.UNKNOWN, true, List.of());

  private static final Map<String, String> PROTOCOLS =
      Map.of("6", "tcp", "17", "udp", "132", "sctp");
  private static final int LAST_PORT = 0xffff;

  /// What a condition looks at.
  public enum Field {
    /// `ipv4` or `ipv6`.
    FAMILY,
    PROTOCOL,
    /// Ports are `N` or `N-N`.
    PORT,
    ORIGINAL_PORT,
    SOURCE_PORT,
    /// Addresses are `IP`, `IP/BITS` or `IP-IP`.
    SOURCE,
    DESTINATION,
    ORIGINAL_DESTINATION,
    /// Links are `NAME` or `PREFIX*`.
    IN,
    OUT,
    /// A state or direction of conntrack, `dnat`, `syn`, or `local` for a packet to the host.
    TRAIT,
    /// Anything else, such as an ipset.
    UNKNOWN
  }

  /// Returns [#UNKNOWN] if a value is not understood.
  static FilterCondition of(Field field, boolean negated, List<String> values) {
    Predicate<String> valid =
        switch (field) {
          case PORT, ORIGINAL_PORT, SOURCE_PORT -> FilterCondition::isPorts;
          case SOURCE, DESTINATION, ORIGINAL_DESTINATION -> FilterCondition::isAddresses;
          case IN, OUT -> value -> value.matches("[\\w.:@-]{1,15}\\*?");
          case FAMILY, PROTOCOL, TRAIT, UNKNOWN -> _ -> true;
        };
    if (values.isEmpty() || !values.stream().allMatch(valid)) {
      return field == Field.SOURCE && negated ? OUTSIDE_SET : UNKNOWN;
    }
    var words =
        switch (field) {
          case PROTOCOL -> values.stream().map(each -> PROTOCOLS.getOrDefault(each, each)).toList();
          case TRAIT -> values.stream().map(each -> each.toLowerCase(Locale.ROOT)).toList();
          default -> values;
        };
    return new FilterCondition(field, negated, words);
  }

  /// A condition whose outcome is the same for all packets that Skein asks about.
  public static FilterCondition constant(boolean holds) {
    return new FilterCondition(Field.TRAIT, !holds, List.of(ALWAYS));
  }

  private static boolean isPorts(String value) {
    return value.matches("\\d{1,5}(-\\d{1,5})?")
        && first(value) <= last(value)
        && last(value) <= LAST_PORT;
  }

  private static boolean isAddresses(String value) {
    if (!value.matches("[\\p{XDigit}.:]+(/\\d{1,3}|-[\\p{XDigit}.:]+)?")) {
      return false;
    }
    try {
      var ends = Arrays.stream(value.split("-")).map(Cidr::parseAddressOrRange).toList();
      return ends.getFirst().isIpv4() == ends.getLast().isIpv4()
          && compare(ends.getFirst().network(), ends.getLast().network()) <= 0;
    } catch (IllegalArgumentException e) {
      return false;
    }
  }

  /// The first port of a value.
  public static int first(String ports) {
    return Integer.parseInt(ports.split("-", 2)[0]);
  }

  /// The last port of a value.
  public static int last(String ports) {
    return Integer.parseInt(ports.substring(ports.indexOf('-') + 1));
  }

  /// Whether Skein can't interpret it.
  public boolean isUnknown() {
    return field == Field.UNKNOWN;
  }

  /// Whether it looks at the destination port.
  public boolean isAboutPort() {
    return field == Field.PORT || field == Field.ORIGINAL_PORT;
  }

  /// Whether the packet may meet it: true if the field is unknown.
  public boolean admits(Packet packet) {
    return field == Field.UNKNOWN
        || values.stream().anyMatch(value -> has(packet, value)) != negated;
  }

  /// Whether an address meets it. It must be about addresses.
  public boolean admits(InetAddress address) {
    return values.stream().anyMatch(value -> hasAddress(value, address)) != negated;
  }

  private boolean has(Packet packet, String value) {
    return switch (field) {
      case FAMILY -> value.equals(packet.source() instanceof Inet4Address ? "ipv4" : "ipv6");
      case PROTOCOL -> value.equals(packet.protocol());
      case PORT -> hasPort(value, packet.port()) || hasPort(value, packet.originalPort());
      case ORIGINAL_PORT -> hasPort(value, packet.originalPort());
      case SOURCE_PORT -> hasPort(value, packet.sourcePort());
      case SOURCE -> hasAddress(value, packet.source());
      case DESTINATION, ORIGINAL_DESTINATION -> hasAddress(value, packet.destination());
      case IN -> hasLink(value, packet.in());
      case OUT -> hasLink(value, packet.out());
      case TRAIT -> value.equals(ALWAYS) || packet.traits().contains(value);
      case UNKNOWN -> false;
    };
  }

  private static boolean hasPort(String value, int port) {
    return first(value) <= port && port <= last(value);
  }

  private static boolean hasAddress(String value, InetAddress address) {
    if (!value.contains("-")) {
      return Cidr.parseAddressOrRange(value).contains(address);
    }
    var ends =
        Arrays.stream(value.split("-")).flatMap(end -> NumericAddress.parse(end).stream()).toList();
    return ends.getFirst().getClass() == address.getClass()
        && compare(ends.getFirst(), address) <= 0
        && compare(address, ends.getLast()) <= 0;
  }

  private static int compare(InetAddress one, InetAddress other) {
    return Arrays.compareUnsigned(one.getAddress(), other.getAddress());
  }

  private static boolean hasLink(String value, String link) {
    return value.endsWith("*")
        ? link.startsWith(value.substring(0, value.length() - 1))
        : link.equals(value);
  }
}
