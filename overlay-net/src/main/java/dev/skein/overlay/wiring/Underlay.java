package dev.skein.overlay.wiring;

import dev.skein.host.net.Namespace;
import dev.skein.model.network.Networks;
import dev.skein.proto.v1.Network;
import java.io.IOException;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.net.NetworkInterface;
import java.nio.file.Path;

/// A node's place in the real network.
///
/// @param host the node's own namespace
/// @param directory holds the node's namespaces and their records; a reboot must empty it
/// @param address where other nodes reach the ports of this node's tasks
/// @param dataAddress where other nodes send overlay traffic
/// @param everyAddress whether host-mode ports are served on all addresses of the machine
/// @param resolverFile the node's `resolv.conf`
public record Underlay(
    Namespace host,
    Path directory,
    String nodeId,
    InetAddress address,
    InetAddress dataAddress,
    boolean everyAddress,
    Path resolverFile) {

  /// Where each node of this machine has its directory, named by its id.
  public static final Path NODES = Path.of("/run/skein-net");

  /// UDP, VXLAN and the inner Ethernet header.
  private static final int VXLAN_BYTES = 8 + 8 + 14;

  /// UDP, WireGuard's header and its tag.
  private static final int WIREGUARD_BYTES = 8 + 16 + 16;

  /// A node in this process's own network.
  public static Underlay of(
      String nodeId, InetAddress address, InetAddress dataAddress, boolean everyAddress) {
    return new Underlay(
        Namespace.HOST,
        NODES.resolve(IpArguments.name(nodeId)),
        nodeId,
        address,
        dataAddress,
        everyAddress,
        Path.of("/etc/resolv.conf"));
  }

  /// A node of this machine, for work that needs none of its addresses.
  public static Underlay of(String nodeId) {
    return of(nodeId, InetAddress.getLoopbackAddress(), InetAddress.getLoopbackAddress(), false);
  }

  /// This place for a node whose directory keeps the name that it had before the node joined.
  public Underlay withNodeId(String id) {
    return new Underlay(host, directory, id, address, dataAddress, everyAddress, resolverFile);
  }

  /// Tells this node's things in the host's namespace from those of other nodes that share it.
  String tag() {
    return IpArguments.digest(String.valueOf(directory.getFileName()));
  }

  /// The source of VXLAN packets: the data address, or any if no link has it, as behind NAT.
  String tunnelAddress() throws IOException {
    var owned =
        dataAddress.isLoopbackAddress()
            || host.call(() -> NetworkInterface.getByInetAddress(dataAddress) != null);
    return owned
        ? dataAddress.getHostAddress()
        : dataAddress instanceof Inet4Address ? "0.0.0.0" : "::";
  }

  /// The MTU of the link with the data address; see [Namespace#mtu].
  int mtu() throws IOException {
    return host.mtu(dataAddress);
  }

  /// The MTU that a network's tasks get.
  int mtu(Network network) throws IOException {
    var chosen = Networks.mtu(network.getSpec());
    var ip = dataAddress instanceof Inet4Address ? 20 : 40;
    var encryption = Networks.isEncrypted(network.getSpec()) ? ip + WIREGUARD_BYTES : 0;
    return (chosen == 0 ? mtu() : chosen) - ip - VXLAN_BYTES - encryption;
  }

  /// The VXLAN id with which the node at an address receives a network. Nodes on loopback addresses
  /// share one kernel, which takes each id once, so each derives its own in the upper half.
  static int vni(Network network, InetAddress node) {
    return node.isLoopbackAddress()
        ? 1 << 23
            | Integer.parseInt(
                IpArguments.digest(network.getId() + node.getHostAddress()), 0, 6, 16)
        : network.getVni();
  }
}
