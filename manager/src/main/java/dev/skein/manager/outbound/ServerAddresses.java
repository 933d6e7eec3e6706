package dev.skein.manager.outbound;

import java.net.Inet4Address;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/// The addresses of a server, in the order in which a client tries them.
///
/// @param all alternates between IPv4 and IPv6, so that a family that does not work delays the
///   other by one attempt
public record ServerAddresses(List<InetAddress> all) {
  /// So many addresses that don't answer use up a request's time.
  private static final int SILENT_MAX = 3;

  /// Looks a name up, as [InetAddress#getAllByName] does.
  public interface Lookup {
    InetAddress[] of(String host) throws UnknownHostException;
  }

  public static ServerAddresses of(String host, Lookup lookup) throws UnknownHostException {
    var found = lookup.of(host);
    var ipv4 = Stream.of(found).filter(Inet4Address.class::isInstance).toList();
    var ipv6 = Stream.of(found).filter(each -> !(each instanceof Inet4Address)).toList();
    var all = new ArrayList<InetAddress>();
    for (var i = 0; all.size() < found.length; i++) {
      ipv4.stream().skip(i).findFirst().ifPresent(all::add);
      ipv6.stream().skip(i).findFirst().ifPresent(all::add);
    }
    return new ServerAddresses(List.copyOf(all));
  }

  /// The time for connecting to one address, as a part of the whole request's.
  public Duration share(Duration limit) {
    return limit.dividedBy(Math.clamp(all.size(), 1, SILENT_MAX));
  }
}
