package dev.skein.overlay.wiring;

import dev.skein.common.net.Cidr;
import dev.skein.host.net.Firewall;
import dev.skein.host.net.Namespace;
import dev.skein.host.net.Netlink;
import dev.skein.model.network.Lans;
import dev.skein.overlay.wiring.StaticNftTable.Chain;
import dev.skein.proto.v1.Guest.Stage;
import dev.skein.proto.v1.GuestCard;
import dev.skein.proto.v1.IpamConfig;
import dev.skein.proto.v1.SandboxRecord;
import dev.skein.proto.v1.SandboxRecord.Link;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/// One task's links to LANs: macvlan links, or veth pairs that lead to the admin's bridge. A
/// guest's link has no address, and nftables passes all frames between it and the tap device. Not
/// thread-safe.
final class LanLinks {
  private final Underlay node;
  private final String taskId;
  private final Namespace namespace;
  private final StaticNftTable cables;

  /// The links that this daemon has set up to the end, and the task's stage at that time.
  private final Map<Link, Stage> completed = new HashMap<>();

  LanLinks(Underlay node, String taskId, Namespace namespace) {
    this.node = node;
    this.taskId = taskId;
    this.namespace = namespace;
    cables = new StaticNftTable(namespace, "netdev", "skein_lan");
  }

  static boolean isLan(Link link) {
    return Lans.isLan(link.getNetwork().getSpec());
  }

  static List<Link> of(SandboxRecord task) {
    return task.getLinksList().stream().filter(LanLinks::isLan).toList();
  }

  /// The link that has a container's default route: the first, if that leads to a LAN's gateway.
  static Optional<Link> leading(SandboxRecord task) {
    return task.getLinksList().stream()
        .limit(1)
        .filter(link -> isLan(link) && !task.getBridged() && !gateways(link).isEmpty())
        .findFirst();
  }

  /// The gateways of the subnets in which a link has an address, IPv4 first.
  static List<String> gateways(Link link) {
    var own = link.getAddressesList().stream().map(Cidr::parse).toList();
    return link.getNetwork().getSubnetsList().stream()
        .filter(config -> own.contains(Cidr.parse(config.getSubnet())))
        .map(IpamConfig::getGateway)
        .filter(gateway -> !gateway.isEmpty())
        .toList();
  }

  /// The name of a link's port in the admin's bridge, and the first name of a macvlan link.
  String port(Link link) {
    return Firewall.LAN_PORTS + IpArguments.digest(node.tag() + taskId + link.getName());
  }

  /// A locally administered MAC address that only this link of this task has.
  String ownMac(String firstByte, Link link) {
    return firstByte + port(link).substring(5).replaceAll("..", ":$0");
  }

  /// Makes a silent link that has neither the task's MAC address nor its IP addresses yet.
  void make(Link link, LanParents parents) throws IOException {
    completed.remove(link);
    var name = link.getName();
    var port = port(link);
    if (Lans.isBridge(link.getNetwork().getSpec())) {
      try (var host = new Netlink(node.host())) {
        // A bridge takes the lowest MAC address and the lowest MTU of its ports.
        host.addVeth(port, ownMac("fe", link), parents.parent(link).mtu(), name, namespace);
      }
      join(link, parents);
    } else {
      // Older kernels refuse a name that the node's namespace has.
      if (!namespace.links().contains(port)) {
        var add =
            "link add link %s name %s netns %s type macvlan mode bridge"
                .formatted(parents.lower(link), port, namespace.file());
        node.host().ip(List.of(add));
      }
      namespace.ip(List.of("link set dev %s name %s".formatted(port, name)));
    }
    namespace.disableIpv6(name);
    // The LAN must not hear of the addresses on the task's other links.
    var ipv4 = "net.ipv4.conf." + name;
    namespace.sysctl(Map.of(ipv4 + ".arp_ignore", "1", ipv4 + ".arp_announce", "2"));
    namespace.ip(List.of("link set dev %s address %s up".formatted(name, ownMac("06", link))));
  }

  /// Adds the port to its bridge. The port comes up last, when it is in no other VLAN.
  private void join(Link link, LanParents parents) throws IOException {
    var bridge = parents.parent(link);
    var port = port(link);
    var vlan = parents.vlan(link);
    if (vlan != 0 && !bridge.setting("vlan_filtering").equals("1")) {
      throw new IOException(
          "this node's bridge %s does not filter VLANs: give it vlan_filtering 1, and VLAN %d on its port to the LAN"
              .formatted(bridge.name(), vlan));
    }
    node.host().disableIpv6(port);
    node.host().ip(List.of("link set dev %s down master %s".formatted(port, bridge.name())));
    if (vlan != 0) {
      node.host()
          .bridge(
              List.of(
                  "vlan del dev %s vid 1-4094".formatted(port),
                  "vlan add dev %s vid %d pvid untagged".formatted(port, vlan)));
    }
    node.host().ip(List.of("link set dev %s up".formatted(port)));
  }

  /// Makes or completes the task's links.
  ///
  /// @param check whether to compare the rules with the kernel's
  void plug(SandboxRecord task, LanParents parents, boolean check) throws IOException {
    var stage = task.getGuest().getStage();
    var chains = new HashMap<String, Chain>();
    var changed = false;
    for (var link : of(task)) {
      var parent = parents.parent(link);
      if (!namespace.links().contains(link.getName())) {
        make(link, parents);
      } else if (Lans.isBridge(link.getNetwork().getSpec())
          && parents
              .find(port(link))
              .filter(port -> port.has("UP") && port.text("master").equals(parent.name()))
              .isEmpty()) {
        join(link, parents);
      }
      if (completed.get(link) != stage) {
        complete(task, link, parents.mtu(link));
        completed.put(link, stage);
        changed = true;
      }
      if (task.hasGuest()) {
        var tap = card(task, link).getTap();
        chains.put(tap, cable(tap, link.getName()));
        chains.put(link.getName(), cable(link.getName(), tap));
      }
    }
    if (changed && task.hasGuest()) {
      // A rule knows a link by its number, which a new link does not have.
      cables.repair(chains);
    } else if (!chains.isEmpty()) {
      cables.apply(chains, check);
    }
  }

  private static GuestCard card(SandboxRecord task, Link link) {
    return task.getGuest().getCards(task.getLinksList().indexOf(link));
  }

  /// The gate of a lease comes earlier.
  private static Chain cable(String from, String to) {
    return new Chain(
        "filter hook ingress device \"%s\" priority 100".formatted(from),
        List.of("fwd to \"%s\"".formatted(to)));
  }

  private void complete(SandboxRecord task, Link link, int mtu) throws IOException {
    var name = link.getName();
    var arriving = task.getGuest().getStage() == Stage.STAGE_ARRIVING;
    var lines = new ArrayList<String>();
    if (arriving && !Lans.isBridge(link.getNetwork().getSpec())) {
      // It would take the frames that this node's other tasks send to the guest.
      lines.add("link set dev %s down".formatted(name));
    }
    lines.add(
        "link set dev %s address %s mtu %d group %d"
            .formatted(name, Lans.mac(link.getMacAddress()), mtu, Lans.LINK_GROUP));
    if (task.hasGuest()) {
      lines.add("link set dev %s arp off allmulticast on".formatted(name));
    }
    if (!arriving) {
      raised(task, link).forEach(each -> lines.add("link set dev %s up".formatted(each)));
    }
    try {
      namespace.ip(lines);
    } catch (IOException e) {
      throw new IOException(
          "MAC address %s on %s: %s"
              .formatted(link.getMacAddress(), link.getParent(), e.getMessage()),
          e);
    }
    address(task, link);
  }

  private void address(SandboxRecord task, Link link) throws IOException {
    var name = link.getName();
    if (link.getAddressesCount() > 1) {
      namespace.sysctl("net.ipv6.conf." + name + ".ndisc_notify", "1");
      namespace.sysctl("net.ipv6.conf." + name + ".disable_ipv6", "0");
    }
    try (var netlink = new Netlink(namespace)) {
      for (var address : link.getAddressesList()) {
        netlink.address(name, IpArguments.address(address), Cidr.parse(address).prefixLength());
      }
      if (leading(task).equals(Optional.of(link))) {
        for (var gateway : gateways(link)) {
          var all = IpArguments.address(gateway.contains(":") ? "::" : "0.0.0.0");
          netlink.route(name, all, 0, IpArguments.address(gateway));
        }
      }
    }
  }

  /// The links that are down while a guest arrives. Its tap device then passes no frame.
  static List<String> raised(SandboxRecord task, Link link) {
    return task.hasGuest()
        ? List.of(link.getName(), card(task, link).getTap())
        : List.of(link.getName());
  }

  /// Removes those of the links that exist.
  void unplug(List<Link> links) throws IOException {
    if (!links.isEmpty()) {
      var names = links.stream().map(Link::getName).filter(namespace.links()::contains).toList();
      NetworkSandbox.deleteLinks(namespace, names);
      links.forEach(completed::remove);
    }
  }
}
