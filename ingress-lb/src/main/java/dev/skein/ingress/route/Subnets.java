package dev.skein.ingress.route;

import dev.skein.common.net.Cidr;
import java.net.InetAddress;
import java.util.List;

/// A list of addresses and subnets, which admission has checked.
final class Subnets {
  private final List<Cidr> ranges;

  Subnets(List<String> texts) {
    ranges = texts.stream().map(Cidr::parseAddressOrRange).toList();
  }

  boolean contains(InetAddress address) {
    for (var range : ranges) {
      if (range.contains(address)) {
        return true;
      }
    }
    return false;
  }
}
