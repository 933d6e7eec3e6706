package dev.skein.overlay.wiring;

import dev.skein.host.net.Namespace;
import dev.skein.model.network.Networks;
import dev.skein.proto.v1.Guest;
import java.io.IOException;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.List;

/// One end of the VXLAN link between a guest's namespaces on the two nodes of a migration. Both
/// nodes derive its ids and addresses from the migration's id.
///
/// @param link its name in the namespace
record MigrationTunnel(String link, Guest.Relay end) {

  /// These names count in the task's statistics.
  static final String PREVIOUS = "gw1";

  static final String NEXT = "gw2";

  static List<MigrationTunnel> of(Guest guest) {
    var relays = new ArrayList<MigrationTunnel>();
    if (guest.hasPrevious()) {
      relays.add(new MigrationTunnel(PREVIOUS, guest.getPrevious()));
    }
    if (guest.hasNext()) {
      relays.add(new MigrationTunnel(NEXT, guest.getNext()));
    }
    return relays;
  }

  /// Far above the networks' ids, and below those of [Underlay#vni]. Each end has its own, because
  /// the nodes may share a kernel.
  int vni() {
    var hash = Integer.parseInt(IpArguments.digest(end.getMigrationId()), 0, 5, 16);
    return 1 << 22 | hash << 1 | (link.equals(NEXT) ? 1 : 0);
  }

  InetAddress peer() {
    return IpArguments.address(end.getPeer());
  }

  String ownAddress() {
    return address(vni());
  }

  /// The other end's address on the link.
  String farAddress() {
    return address(vni() ^ 1);
  }

  private static String address(int vni) {
    return "241.%d.%d.%d".formatted(vni >> 16, vni >> 8 & 0xff, vni & 0xff);
  }

  /// Makes or completes the link, and routes the relayed packets into it. It has the MTU of
  /// Ethernet whatever the path's, because open connections have agreed on their segment size.
  void plug(Underlay node, NetworkSandbox sandbox, int port) throws IOException {
    var namespace = sandbox.namespace();
    var own = ownAddress();
    var far = farAddress();
    var tunnel = peer().isLoopbackAddress() ? link + "vx" : link;
    var present = namespace.links();
    if (!present.contains(tunnel)) {
      var command =
          "link add %s mtu 1500 netns %s type vxlan id %d dstport %d local %s nolearning"
              .formatted(tunnel, namespace.file(), vni(), port, node.tunnelAddress());
      node.host().ip(List.of(command));
    }
    if (!tunnel.equals(link) && !present.contains(link)) {
      addDetour(namespace, tunnel);
    }
    namespace.bridge(
        List.of(
            "fdb replace %s dev %s dst %s vni %d self permanent"
                .formatted(Networks.mac(far), tunnel, peer().getHostAddress(), vni() ^ 1)));
    namespace.disableIpv6(link);
    var guest =
        Networks.bare(GuestLinks.routed(sandbox.record().getGuest()).getFirst().getAddresses(0));
    namespace.ip(
        List.of(
            "address replace %s peer %s dev %s".formatted(own, far, link),
            "link set %s address %s up".formatted(link, Networks.mac(own)),
            "neigh replace %s lladdr %s dev %s".formatted(far, Networks.mac(far), link),
            link.equals(NEXT)
                ? "route replace %s via %s table %d".formatted(guest, far, GuestNftRules.TO_GUEST)
                : "route replace default via %s table %d".formatted(far, GuestNftRules.RELAYED)));
  }

  /// Between nodes that share a kernel, VXLAN hands a packet over with the sender's route and
  /// conntrack entry. A veth pair clears them.
  private void addDetour(Namespace namespace, String tunnel) throws IOException {
    namespace.sysctl("net.bridge.bridge-nf-call-iptables", "0");
    namespace.ip(
        List.of(
            "link add %sbr up type bridge forward_delay 0".formatted(link),
            "link set %s master %sbr up".formatted(tunnel, link),
            "link add %1$sve master %1$sbr up type veth peer name %1$s".formatted(link)));
  }
}
