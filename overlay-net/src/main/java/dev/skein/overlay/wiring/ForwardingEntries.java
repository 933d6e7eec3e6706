package dev.skein.overlay.wiring;

import dev.skein.common.net.NumericAddress;
import dev.skein.host.net.Namespace;
import dev.skein.model.network.Networks;
import dev.skein.overlay.table.Overlay;
import java.io.IOException;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/// The static entries that lead one VXLAN link to the endpoints on other nodes, each in the words
/// of its command. With them nothing is learnt or flooded between nodes.
///
/// @param neighbours the MAC address of each IP address; the link answers ARP and NDP from them
/// @param fdb the node of each MAC address
record ForwardingEntries(Set<String> neighbours, Set<String> fdb) {

  static final ForwardingEntries NONE = new ForwardingEntries(Set.of(), Set.of());

  private static final String NEIGHBOUR = "%s lladdr %s dev %s nud permanent";
  private static final String TO_NODE = "%s dev %s dst %s vni %s self permanent";
  private static final String TO_LINK = "%s dev %s master static";

  /// Leaves out nodes whose address this node's tunnel can't send to; the doctor names them.
  static ForwardingEntries wanted(Underlay node, Overlay overlay, String link) {
    var wanted = new ForwardingEntries(new HashSet<>(), new HashSet<>());
    var encrypted = Networks.isEncrypted(overlay.network().getSpec());
    for (var endpoint : overlay.endpoints()) {
      var peer =
          NumericAddress.parse(endpoint.getNodeAddr())
              .filter(address ->
                  IpArguments.family(address).equals(IpArguments.family(node.dataAddress())));
      if (peer.isPresent() && !endpoint.getNodeId().equals(node.nodeId())) {
        var mac = Networks.mac(endpoint.getAddresses(0));
        var vni = Underlay.vni(overlay.network(), peer.get());
        var to = encrypted ? WireGuard.inside(peer.get()) : peer.get().getHostAddress();
        wanted.fdb.add(TO_NODE.formatted(mac, link, to, vni));
        wanted.fdb.add(TO_LINK.formatted(mac, link));
        endpoint
            .getAddressesList()
            .forEach(
                address -> wanted.neighbours.add(NEIGHBOUR.formatted(plain(address), mac, link)));
      }
    }
    return wanted;
  }

  /// @param vni the link's own, which listings leave out
  static ForwardingEntries found(Namespace namespace, String link, int vni) throws IOException {
    var found = new ForwardingEntries(new HashSet<>(), new HashSet<>());
    for (var row :
        IpArguments.rows(
            namespace.run("ip", "-json", "neigh", "show", "dev", link, "nud", "permanent"))) {
      found.neighbours.add(
          NEIGHBOUR.formatted(
              plain(IpArguments.text(row, "dst")), IpArguments.text(row, "lladdr"), link));
    }
    for (var row : IpArguments.rows(namespace.run("bridge", "-json", "fdb", "show", "dev", link))) {
      var mac = IpArguments.text(row, "mac");
      if (row.has("dst")) {
        var peer =
            plain(IpArguments.text(row, "dst"))
                + (row.has("port") ? " port " + IpArguments.text(row, "port") : "");
        found.fdb.add(
            TO_NODE.formatted(mac, link, peer, row.has("vni") ? row.get("vni").getAsInt() : vni));
      } else if (IpArguments.text(row, "state").equals("static")) {
        found.fdb.add(TO_LINK.formatted(mac, link));
      }
    }
    return found;
  }

  private static String plain(String address) {
    return IpArguments.address(address).getHostAddress();
  }

  /// Turns the entries that are there into these.
  void replace(Namespace namespace, ForwardingEntries before) throws IOException {
    namespace.bridge(commands("fdb", before.fdb, fdb));
    namespace.ip(commands("neigh", before.neighbours, neighbours));
  }

  private static List<String> commands(String object, Set<String> before, Set<String> after) {
    return Stream.concat(
            before.stream()
                .filter(entry -> !after.contains(entry))
                .map(entry -> object + " del " + entry),
            after.stream()
                .filter(entry -> !before.contains(entry))
                .map(entry -> object + " replace " + entry))
        .toList();
  }
}
