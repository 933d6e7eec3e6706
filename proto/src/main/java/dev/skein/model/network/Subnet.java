package dev.skein.model.network;

import static dev.skein.common.net.NumericAddress.text;

import dev.skein.common.net.Cidr;
import dev.skein.common.net.NumericAddress;
import dev.skein.proto.v1.IpamConfig;
import java.math.BigInteger;
import java.net.InetAddress;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// The addresses of one subnet that services, tasks and containers may get. Immutable.
public final class Subnet {
  /// Host bits that the smallest subnet has: a gateway and one address.
  private static final int HOST_BITS_MIN = 2;

  /// Host bits that are used at most; no cluster has more tasks.
  private static final int HOST_BITS_MAX = 24;

  private final IpamConfig config;
  private final Cidr cidr;
  private final Cidr range;
  private final Set<InetAddress> reserved = new HashSet<>();

  /// @throws IllegalArgumentException with a message for the user, if the settings are invalid
  public Subnet(IpamConfig given) {
    cidr = Cidr.parse(given.getSubnet());
    var first = cidr.network();
    if (hostBits(cidr) < HOST_BITS_MIN) {
      throw new IllegalArgumentException(
          "subnet %s has no room for a task: use a shorter prefix".formatted(given.getSubnet()));
    }
    if (cidr.prefixLength() < Byte.SIZE
        || first.isAnyLocalAddress()
        || first.isLoopbackAddress()
        || first.isLinkLocalAddress()
        || first.isMulticastAddress()) {
      throw new IllegalArgumentException(
          "subnet %s is reserved or too large: use one like 10.20.0.0/24"
              .formatted(given.getSubnet()));
    }
    range = given.getIpRange().isEmpty() ? cidr : Cidr.parse(given.getIpRange());
    if (range.prefixLength() < cidr.prefixLength() || !cidr.contains(range.network())) {
      throw new IllegalArgumentException(
          "ip-range %s is not within subnet %s".formatted(given.getIpRange(), given.getSubnet()));
    }
    reserved.add(first);
    if (cidr.isIpv4()) {
      reserved.add(plus(first, size(cidr) - 1));
    }
    var gateway = given.getGateway().isEmpty() ? text(plus(first, 1)) : given.getGateway();
    config =
        normalize(given).toBuilder()
            .setSubnet(withPrefix(first))
            .setGateway(reserve("gateway", gateway))
            .build();
    given.getAuxiliaryAddressesMap().values().forEach(each -> reserve("aux-address", each));
  }

  /// Returns the settings with the usual spelling of the range and the auxiliary addresses.
  public static IpamConfig normalize(IpamConfig given) {
    var usual = given.toBuilder().setIpRange(NumericAddress.normalize(given.getIpRange()));
    given
        .getAuxiliaryAddressesMap()
        .forEach((name, it) -> usual.putAuxiliaryAddresses(name, NumericAddress.normalize(it)));
    return usual.build();
  }

  private String reserve(String what, String given) {
    var address = NumericAddress.parse(given).orElse(null);
    if (address == null || !cidr.contains(address) || !reserved.add(address)) {
      throw new IllegalArgumentException(
          "%s %s is not a free address of subnet %s"
              .formatted(what, given, withPrefix(cidr.network())));
    }
    return text(address);
  }

  /// The first subnet of the pools that overlaps none of the used ranges; null if there is none.
  ///
  /// @param pools IPv4 ranges
  public static @Nullable Cidr firstFree(List<Cidr> pools, int prefixLength, List<Cidr> used) {
    var sorted =
        used.stream()
            .filter(Cidr::isIpv4)
            .sorted(Comparator.comparing(each -> number(each.network())))
            .toList();
    for (var pool : pools) {
      var next = new Cidr(pool.network(), prefixLength);
      for (var taken : sorted) {
        if (taken.overlaps(next)) {
          var wider = taken.prefixLength() < prefixLength ? taken : next;
          next = new Cidr(plus(wider.network(), 1L << hostBits(wider)), prefixLength);
        }
      }
      if (pool.contains(next.network())) {
        return next;
      }
    }
    return null;
  }

  /// The settings in their usual spelling, with the gateway.
  public IpamConfig config() {
    return config;
  }

  public Cidr cidr() {
    return cidr;
  }

  /// The number of addresses in the range, reserved ones included.
  public int size() {
    return size(range);
  }

  private static int size(Cidr cidr) {
    return 1 << Math.min(hostBits(cidr), HOST_BITS_MAX);
  }

  /// An address of the range with the subnet's prefix length; null if it is reserved.
  ///
  /// @param offset from 0, less than [#size()]
  public @Nullable String address(int offset) {
    var address = plus(range.network(), offset);
    return reserved.contains(address) ? null : withPrefix(address);
  }

  /// An address that a user has chosen, with the subnet's prefix length. It may lie outside the
  /// range.
  ///
  /// @throws IllegalArgumentException if it is reserved or not in the subnet
  public String fixed(String given) {
    var address = NumericAddress.parse(given).orElse(null);
    if (address == null || !cidr.contains(address) || reserved.contains(address)) {
      throw new IllegalArgumentException(
          "%s is not a free address of subnet %s".formatted(given, config.getSubnet()));
    }
    return withPrefix(address);
  }

  /// The range, for messages.
  @Override
  public String toString() {
    return text(range.network()) + "/" + range.prefixLength();
  }

  private String withPrefix(InetAddress address) {
    return text(address) + "/" + cidr.prefixLength();
  }

  private static int hostBits(Cidr cidr) {
    return cidr.network().getAddress().length * Byte.SIZE - cidr.prefixLength();
  }

  private static BigInteger number(InetAddress address) {
    return new BigInteger(1, address.getAddress());
  }

  private static InetAddress plus(InetAddress address, long offset) {
    var bytes = address.getAddress();
    var carry = offset;
    for (var i = bytes.length - 1; i >= 0; i--) {
      carry += Byte.toUnsignedInt(bytes[i]);
      bytes[i] = (byte) carry;
      carry >>>= Byte.SIZE;
    }
    return NumericAddress.of(bytes);
  }
}
