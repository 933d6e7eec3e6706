package dev.skein.overlay.wiring;

import com.google.gson.JsonObject;
import dev.skein.host.net.Firewall;
import dev.skein.host.net.NetworkChanges;
import dev.skein.model.network.Lans;
import dev.skein.model.network.Networks;
import dev.skein.overlay.wiring.StaticNftTable.Chain;
import dev.skein.proto.v1.NodeInterface;
import dev.skein.proto.v1.SandboxRecord.Link;
import java.io.IOException;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/// The node's side of LAN networks: its interfaces, which it never changes, and its own VLAN links.
/// It lists the links again only after the kernel has reported a change. Thread-safe.
final class LanParents {
  private static final Map<String, Chain> MARKS =
      Map.of(
          "forward",
          new Chain(
              "filter hook forward priority -200",
              List.of(
                  "iifname \"%s*\" meta mark set %d".formatted(Firewall.LAN_PORTS, Firewall.LAN),
                  "oifname \"%s*\" meta mark set %d".formatted(Firewall.LAN_PORTS, Firewall.LAN))));

  private final Underlay node;
  private final NetworkChanges changes;
  private final StaticNftTable marks;
  private final String vlanPrefix;
  private @Nullable List<HostLink> listed;

  /// The packet filter's version after it was opened for the ports; null while it is closed.
  private @Nullable Object opened;

  /// False once [#follow] has found nothing to keep, so that a node without LANs lists nothing.
  private boolean inUse = true;

  /// A row of `ip -details -json link`.
  record HostLink(JsonObject row) {
    /// The value at a path of members; empty if there is none.
    String text(String... path) {
      var object = row;
      for (var i = 0; i < path.length - 1 && object != null; i++) {
        object = object.getAsJsonObject(path[i]);
      }
      return object == null ? "" : IpArguments.text(object, path[path.length - 1]);
    }

    String name() {
      return text("ifname");
    }

    boolean is(String kind) {
      return text("linkinfo", "info_kind").equals(kind);
    }

    boolean has(String flag) {
      return text("flags").contains('"' + flag + '"');
    }

    String setting(String name) {
      return text("linkinfo", "info_data", name);
    }

    int mtu() {
      return Integer.parseInt(text("mtu"));
    }
  }

  LanParents(Underlay node) {
    this.node = node;
    changes = new NetworkChanges(node.host(), NetworkChanges.LINKS);
    marks = new StaticNftTable(node.host(), "bridge", "skein_" + node.tag());
    vlanPrefix = "skv" + node.tag().substring(0, 6);
  }

  private synchronized List<HostLink> links() throws IOException {
    if (changes.any() || listed == null) {
      listed = null;
      var json = node.host().run("ip", "-details", "-json", "link");
      listed = IpArguments.rows(json).stream().map(HostLink::new).toList();
    }
    return listed;
  }

  Optional<HostLink> find(String name) throws IOException {
    return links().stream().filter(link -> link.name().equals(name)).findAny();
  }

  /// The interfaces that can be a parent. Those of other programs' containers are left out first.
  List<NodeInterface> describe() throws IOException {
    var all = links();
    return all.stream()
        .filter(link -> link.text("link_type").equals("ether") && link.text("master").isEmpty())
        .filter(link -> !link.name().startsWith("sk") && !link.is("tun"))
        .sorted(Comparator.comparing((HostLink link) -> link.is("veth")))
        .limit(Lans.INTERFACES_MAX)
        .sorted(Comparator.comparing(HostLink::name))
        .map(link ->
            NodeInterface.newBuilder()
                .setName(link.name())
                .setBridge(link.is("bridge"))
                .setNoCarrier(!hasCarrier(link, all))
                .build())
        .toList();
  }

  /// A task's port gives a bridge a carrier, so only the other ports count. A bridge without any is
  /// a LAN that the node routes for.
  private static boolean hasCarrier(HostLink link, List<HostLink> all) {
    var ports =
        all.stream()
            .filter(port -> port.text("master").equals(link.name()))
            .filter(port -> !port.name().startsWith(Firewall.LAN_PORTS))
            .toList();
    return link.is("bridge")
        ? link.has("UP")
            && (ports.isEmpty() || ports.stream().anyMatch(port -> port.has("LOWER_UP")))
        : link.has("LOWER_UP");
  }

  /// The interface with the parent's whole name, or else the one below its VLAN.
  HostLink parent(Link link) throws IOException {
    var parent = Lans.Parent.parse(link.getParent());
    var bridge = Lans.isBridge(link.getNetwork().getSpec());
    for (var name : List.of(parent.toString(), parent.link())) {
      var found = find(name).filter(each -> !bridge || each.is("bridge"));
      if (found.isPresent()) {
        return found.get();
      }
    }
    throw new IOException(
        "this node has no %s %s".formatted(bridge ? "bridge" : "interface", parent.link()));
  }

  /// The VLAN that Skein must add to the [#parent]; 0 for none.
  int vlan(Link link) throws IOException {
    return parent(link).name().equals(link.getParent())
        ? 0
        : Lans.Parent.parse(link.getParent()).vlan();
  }

  void requireCarrier(Link link) throws IOException {
    var parent = parent(link);
    if (!hasCarrier(parent, links())) {
      throw new IOException("this node's interface " + parent.name() + " has no carrier");
    }
  }

  /// The MTU of a task's link.
  int mtu(Link link) throws IOException {
    var parent = parent(link);
    var most = vlanLink(parent, vlan(link)).orElse(parent).mtu();
    var chosen = Networks.mtu(link.getNetwork().getSpec());
    if (chosen > most) {
      throw new IOException(
          "the MTU %d is above the %d of this node's %s".formatted(chosen, most, link.getParent()));
    }
    return chosen == 0 ? most : chosen;
  }

  /// The kernel allows one link for each VLAN, whatever its name is.
  private Optional<HostLink> vlanLink(HostLink parent, int vlan) throws IOException {
    return links().stream()
        .filter(each -> vlan != 0 && each.is("vlan") && each.setting("protocol").equals("802.1Q"))
        .filter(each -> each.text("link").equals(parent.name()))
        .filter(each -> each.setting("id").equals(Integer.toString(vlan)))
        .findAny();
  }

  /// The link that carries a task's macvlan link. Makes a missing VLAN link, on which the node
  /// itself neither gets an address nor answers.
  synchronized String lower(Link link) throws IOException {
    var parent = parent(link);
    var vlan = vlan(link);
    if (vlan == 0) {
      return parent.name();
    }
    var found = vlanLink(parent, vlan);
    var name = found.map(HostLink::name).orElse(ownVlan(link));
    if (found.isEmpty()) {
      inUse = true;
      var add = "link add link %s name %s type vlan id %d".formatted(parent.name(), name, vlan);
      node.host().ip(List.of(add));
    }
    if (name.equals(ownVlan(link))) {
      node.host().disableIpv6(name);
      var ipv4 = "net.ipv4.conf." + name;
      node.host().sysctl(Map.of(ipv4 + ".arp_ignore", "8", ipv4 + ".rp_filter", "1"));
      node.host().ip(List.of("link set dev " + name + " up"));
    }
    return name;
  }

  private String ownVlan(Link link) {
    return vlanPrefix + IpArguments.digest(link.getParent()).substring(0, 6);
  }

  /// Makes the host's namespace hold what these links need, and removes the rest of what is ours.
  ///
  /// @param check whether to compare the rules with the kernel's
  synchronized void follow(List<Link> used, boolean check) throws IOException {
    if (used.isEmpty() && !inUse) {
      return;
    }
    inUse = true;
    var vlans = used.stream().map(this::ownVlan).toList();
    var names = node.host().links();
    for (var name : names) {
      if (name.startsWith(vlanPrefix) && !vlans.contains(name)) {
        node.host().ip(List.of("link delete dev " + name));
      }
    }
    if (used.stream().anyMatch(link -> Lans.isBridge(link.getNetwork().getSpec()))) {
      var version = check || opened == null ? Firewall.version(node.host()) : opened;
      if (!version.equals(opened)) {
        marks.apply(MARKS, true);
        Firewall.open(node.host(), Firewall.LAN_PORTS);
        opened = version;
      }
    } else if (opened != null) {
      marks.delete();
      if (names.stream().noneMatch(name -> name.startsWith(Firewall.LAN_PORTS))) {
        Firewall.close(node.host(), Firewall.LAN_PORTS);
      }
      opened = null;
    }
    inUse = !used.isEmpty();
  }

  /// Notes a link that an earlier daemon has made, so that [#follow] removes what it needed.
  synchronized void inherit(Link link) {
    if (Lans.isBridge(link.getNetwork().getSpec())) {
      opened = new Object();
    }
  }

  /// Closes the socket that the first listing has opened.
  synchronized void close() throws IOException {
    changes.close();
  }
}
