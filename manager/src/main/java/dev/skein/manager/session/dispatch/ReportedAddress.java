package dev.skein.manager.session.dispatch;

import dev.skein.manager.session.feed.ReportSanitizer;
import dev.skein.proto.v1.Node;
import dev.skein.state.ClusterState;
import java.net.InetAddress;
import org.jspecify.annotations.Nullable;

/// Checks the addresses that nodes report for themselves. The mesh of every node sends clients
/// there, so none may lead to that node's own local services or to its cloud's metadata.
public final class ReportedAddress {

  private ReportedAddress() {}

  /// Why a node can't be reached at the address; null if it can. Loopback and link-local addresses
  /// are only for a cluster on one machine: its managers have loopback addresses too.
  ///
  /// @param known the node's address until now, which it keeps; empty for none
  public static @Nullable String problem(ClusterState state, String text, String known) {
    InetAddress address;
    try {
      address = InetAddress.ofLiteral(text);
    } catch (IllegalArgumentException e) {
      return notOfNode(text);
    }
    if (address.isAnyLocalAddress() || address.isMulticastAddress()) {
      return notOfNode(text);
    }
    if ((address.isLoopbackAddress() || address.isLinkLocalAddress())
        && !text.equals(known)
        && !isOnOneMachine(state)) {
      return "\"%s\" is no address at which other machines reach this node: join the swarm with --advertise-addr and one at which they do"
          .formatted(text);
    }
    return null;
  }

  private static String notOfNode(String text) {
    return "\"%s\" is not the address of a node: give an IPv4 or IPv6 address"
        .formatted(new ReportSanitizer().line("address", text, ReportSanitizer.HOSTNAME_CHARS));
  }

  /// Every node connects to every manager, so one at a loopback address has no node elsewhere.
  private static boolean isOnOneMachine(ClusterState state) {
    return state.nodes().values().stream().anyMatch(ReportedAddress::isLocalManager);
  }

  private static boolean isLocalManager(Node node) {
    var addr = node.getManagerStatus().getAddr();
    var host = addr.substring(0, Math.max(0, addr.lastIndexOf(':')));
    try {
      return InetAddress.ofLiteral(host).isLoopbackAddress();
    } catch (IllegalArgumentException e) {
      return false;
    }
  }
}
