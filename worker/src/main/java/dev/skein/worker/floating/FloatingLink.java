package dev.skein.worker.floating;

import dev.skein.host.net.ArpSocket;
import java.io.IOException;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.net.InterfaceAddress;
import java.net.NetworkInterface;
import java.nio.ByteBuffer;
import java.util.HashSet;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// The interface in the floating address's subnet.
///
/// @param localMacs the hardware addresses of all interfaces, since several may be on one LAN
record FloatingLink(NetworkInterface link, long mac, Set<Long> localMacs) {
  private static final int MAC_BYTES = 6;

  /// Looks in the calling thread's namespace for an Ethernet interface that is up.
  ///
  /// @throws IOException if the address stands for the subnet itself, or for its broadcasts
  static Optional<FloatingLink> find(InetAddress address) throws IOException {
    var macs = new HashSet<Long>();
    FloatingLink found = null;
    for (var link : NetworkInterface.networkInterfaces().toList()) {
      var hardware = hardwareAddress(link);
      if (hardware != null && hardware.length == MAC_BYTES) {
        var mac = ArpSocket.mac(ByteBuffer.wrap(hardware));
        macs.add(mac);
        for (var own : link.getInterfaceAddresses()) {
          if (isInSubnet(address, own) && link.isUp()) {
            found = new FloatingLink(link, mac, macs);
          }
        }
      }
    }
    return Optional.ofNullable(found);
  }

  private static byte @Nullable [] hardwareAddress(NetworkInterface link) {
    try {
      return link.getHardwareAddress();
    } catch (IOException gone) {
      // The links of tasks come and go.
      return null;
    }
  }

  private static boolean isInSubnet(InetAddress address, InterfaceAddress own) throws IOException {
    var length = own.getNetworkPrefixLength();
    if (!(own.getAddress() instanceof Inet4Address) || length >= Integer.SIZE - 1) {
      return false;
    }
    var hostBits = -1 >>> length;
    if ((number(address) & ~hostBits) != (number(own.getAddress()) & ~hostBits)) {
      return false;
    }
    var host = number(address) & hostBits;
    if (host == 0 || host == hostBits) {
      throw new IOException("it is the first or the last address of the subnet");
    }
    return true;
  }

  static int number(InetAddress address) {
    return ByteBuffer.wrap(address.getAddress()).getInt();
  }
}
