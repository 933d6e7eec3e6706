package dev.skein.ingress.socket;

import java.io.IOException;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.NetworkInterface;
import java.net.ServerSocket;
import java.util.Set;
import java.util.stream.Collectors;

/// The machine's current IP addresses.
public final class LocalAddresses {
  private LocalAddresses() {}

  /// All reachable addresses, loopback included. IPv6 link-local ones are left out: every interface
  /// has one, so a machine with containers has hundreds, and no port is published there.
  public static Set<InetAddress> all() throws IOException {
    return NetworkInterface.networkInterfaces()
        .flatMap(NetworkInterface::inetAddresses)
        .filter(address -> !address.isLinkLocalAddress())
        .filter(LocalAddresses::usable)
        .collect(Collectors.toUnmodifiableSet());
  }

  /// Addresses on which another program listens at this TCP port.
  public static Set<InetAddress> taken(int port) throws IOException {
    return all().stream()
        .filter(address -> !isFree(new InetSocketAddress(address, port)))
        .collect(Collectors.toUnmodifiableSet());
  }

  private static boolean isFree(InetSocketAddress at) {
    try (var probe = new ServerSocket()) {
      probe.setReuseAddress(true);
      probe.bind(at);
      return true;
    } catch (IOException e) {
      return false;
    }
  }

  /// Whether the machine has the address. An IPv6 address can't be used until the kernel has
  /// checked it for duplicates.
  public static boolean usable(InetAddress address) {
    try (var probe = new DatagramSocket(new InetSocketAddress(address, 0))) {
      return probe.isBound();
    } catch (IOException e) {
      return false;
    }
  }
}
