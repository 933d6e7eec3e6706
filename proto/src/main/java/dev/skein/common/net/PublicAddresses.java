package dev.skein.common.net;

import java.net.InetAddress;
import java.util.List;
import java.util.stream.Stream;

/// Tells the internet's addresses from private ones.
public final class PublicAddresses {
  /// The ranges that the internet does not route.
  private static final List<Cidr> PRIVATE =
      Stream.of(
              "10.0.0.0/8 172.16.0.0/12 192.168.0.0/16 100.64.0.0/10 198.18.0.0/15 127.0.0.0/8 169.254.0.0/16 ::1/128 fc00::/7 fe80::/10"
                  .split(" "))
          .map(Cidr::parse)
          .toList();

  private PublicAddresses() {}

  public static boolean contain(InetAddress address) {
    return PRIVATE.stream().noneMatch(range -> range.contains(address));
  }
}
