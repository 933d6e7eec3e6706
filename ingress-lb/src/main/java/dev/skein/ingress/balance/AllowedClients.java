package dev.skein.ingress.balance;

import dev.skein.common.net.Cidr;
import dev.skein.proto.v1.PortOptions;
import java.net.InetAddress;
import java.util.List;

/// The address list of a published port, prepared for connections. Immutable.
///
/// @param list as it is written; empty for all clients
public record AllowedClients(List<String> list, List<Cidr> ranges) {
  public static AllowedClients of(PortOptions options) {
    var list = options.getAllowList();
    return new AllowedClients(list, list.stream().map(Cidr::parseAddressOrRange).toList());
  }

  public boolean admits(InetAddress client) {
    return ranges.isEmpty() || ranges.stream().anyMatch(range -> range.contains(client));
  }
}
