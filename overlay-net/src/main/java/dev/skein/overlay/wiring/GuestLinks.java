package dev.skein.overlay.wiring;

import dev.skein.common.net.Cidr;
import dev.skein.model.network.Lans;
import dev.skein.model.network.Networks;
import dev.skein.model.vm.Vms;
import dev.skein.proto.v1.Guest;
import dev.skein.proto.v1.GuestCard;
import dev.skein.proto.v1.IpamConfig;
import dev.skein.proto.v1.SandboxRecord;
import dev.skein.proto.v1.SandboxRecord.Link;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;

/// Makes a task's namespace a router for a virtual machine, with a tap device for each card.
///
/// The namespace keeps the task's addresses, so it answers ARP and probes as a container's does,
/// whatever the guest's state. The guest has the same addresses. [GuestNftRules] marks the packets
/// that are the guest's, and their routing tables come before the table of local addresses.
final class GuestLinks {

  static final String TAP = Vms.TAP_PREFIX;
  static final String IPV6_GATEWAY = "fe80::1";

  /// The same on every node, so a guest's ARP cache stays right when it migrates.
  private static final String ROUTER_MAC = "02:53:4b:00:00:01";

  /// For `bridge`. RFC 7335 reserves this range for translation inside a host.
  private static final String PRIVATE_ADDRESS = "192.0.0.2/29";

  private static final String PRIVATE_GATEWAY = "192.0.0.1";

  private GuestLinks() {}

  /// The record's guest with its cards and search domains. Card N belongs to link N.
  static Guest complete(Underlay node, LanParents parents, SandboxRecord task) throws IOException {
    var guest = task.getGuest().toBuilder().clearCards();
    if (guest.hasPrevious()) {
      // An invalid address in a record would break the rules of the whole node.
      guest
          .getPreviousBuilder()
          .setPeer(IpArguments.address(guest.getPrevious().getPeer()).getHostAddress());
    }
    for (var link : task.getLinksList()) {
      if (LanLinks.isLan(link)) {
        guest.addCardsBuilder().setLan(true).setMtu(parents.mtu(link));
      } else {
        describe(guest.addCardsBuilder().setMtu(node.mtu(link.getNetwork())), link);
      }
    }
    if (routed(guest.build()).isEmpty() && task.getBridged()) {
      guest
          .addCardsBuilder()
          .setMtu(node.mtu())
          .addAddresses(PRIVATE_ADDRESS)
          .setGateway(PRIVATE_GATEWAY);
    }
    for (var i = 0; i < guest.getCardsCount(); i++) {
      var network =
          i < task.getLinksCount() ? task.getLinks(i).getNetwork().getId() : Networks.BRIDGE;
      var mac =
          task.getGuest().getCardsList().stream()
              .filter(asked -> asked.getNetworkId().equals(network))
              .map(GuestCard::getMac)
              .findFirst()
              .orElse(Vms.routedMac(i));
      guest.getCardsBuilder(i).setTap(TAP + i).setNetworkId(network).setMac(mac);
    }
    if (guest.getSearchDomainsCount() == 0 && Files.isReadable(node.resolverFile())) {
      for (var line : Files.readAllLines(node.resolverFile(), StandardCharsets.ISO_8859_1)) {
        var words = List.of(line.strip().split("\\s+", -1));
        if (words.getFirst().matches("search|domain")) {
          guest.clearSearchDomains().addAllSearchDomains(words.subList(1, words.size()));
        }
      }
    }
    return guest.build();
  }

  /// The cards for which the namespace is a router.
  static List<GuestCard> routed(Guest guest) {
    return guest.getCardsList().stream().filter(card -> !card.getLan()).toList();
  }

  /// The router takes the subnet's gateway address, which no task gets.
  private static void describe(GuestCard.Builder card, Link link) {
    var subnets = link.getNetwork().getSubnetsList();
    var own = IpArguments.address(link.getAddresses(0));
    var gateway =
        subnets.stream()
            .filter(config -> Cidr.parse(config.getSubnet()).contains(own))
            .map(IpamConfig::getGateway)
            .findFirst();
    card.setGateway(IpArguments.address(gateway.orElse("")).getHostAddress());
    for (var address : link.getAddressesList()) {
      // There is no proxy for the neighbour discovery of a whole subnet, as there is for ARP.
      card.addAddresses(Cidr.parse(address).isIpv4() ? address : Networks.bare(address) + "/128");
    }
    subnets.stream()
        .map(IpamConfig::getSubnet)
        .filter(subnet -> card.getAddressesCount() > 1 && !Cidr.parse(subnet).isIpv4())
        .forEach(card::addIpv6Routes);
  }

  /// Sets up a new namespace that has its rules, and no other links yet.
  static void plug(NetworkSandbox sandbox) throws IOException {
    var settings = new HashMap<String, String>();
    settings.put("net.ipv4.ip_forward", "1");
    settings.put("net.ipv4.conf.all.accept_local", "1");
    // Flows are picked up in their middle after a migration.
    settings.put("net.netfilter.nf_conntrack_tcp_be_liberal", "1");
    for (var links : List.of("all", "default")) {
      settings.put("net.ipv4.conf." + links + ".rp_filter", "0");
      settings.put("net.ipv4.conf." + links + ".send_redirects", "0");
    }
    sandbox.namespace().sysctl(settings);
    settings.clear();
    var ipv4 = routingRules();
    var ipv6 = new ArrayList<String>();
    for (var card : sandbox.record().getGuest().getCardsList()) {
      var tap = card.getTap();
      ipv4.add("tuntap add %s mode tap vnet_hdr group %d".formatted(tap, Vms.TAP_GROUP));
      if (card.getLan()) {
        // [LanLinks] brings it up.
        ipv4.add(
            "link set %s mtu %d group %d arp off".formatted(tap, card.getMtu(), Lans.LINK_GROUP));
        settings.put("net.ipv6.conf." + tap + ".disable_ipv6", "1");
        continue;
      }
      ipv4.add("link set %s address %s mtu %d up".formatted(tap, ROUTER_MAC, card.getMtu()));
      for (var text : card.getAddressesList()) {
        var isIpv4 = Cidr.parse(text).isIpv4();
        var lines = isIpv4 ? ipv4 : ipv6;
        var address = IpArguments.address(text).getHostAddress();
        var source = isIpv4 ? " src " + card.getGateway() : "";
        lines.add(
            "address replace %s dev %s"
                .formatted(isIpv4 ? card.getGateway() : IPV6_GATEWAY + "/64", tap));
        lines.add("neigh add %s lladdr %s dev %s".formatted(address, card.getMac(), tap));
        lines.add(
            "route add %s dev %s%s table %d"
                .formatted(address, tap, source, GuestNftRules.TO_GUEST));
      }
      settings.put("net.ipv4.conf." + tap + ".proxy_arp", "1");
      settings.put("net.ipv4.neigh." + tap + ".proxy_delay", "0");
      // An answer for the guest's own address would look like a conflict to the guest.
      settings.put("net.ipv4.conf." + tap + ".arp_ignore", "1");
      settings.put("net.ipv4.conf." + tap + ".route_localnet", "1");
    }
    sandbox.namespace().ip(ipv4);
    if (!ipv6.isEmpty()) {
      ipv6.addAll(routingRules());
      sandbox.namespace().feed(String.join("\n", ipv6) + "\n", "ip", "-6", "-batch", "-");
      settings.put("net.ipv6.conf.all.forwarding", "1");
    }
    sandbox.namespace().sysctl(settings);
  }

  private static List<String> routingRules() {
    var lines = new ArrayList<String>();
    for (var mark : List.of(GuestNftRules.TO_GUEST, GuestNftRules.OUTSIDE, GuestNftRules.RELAYED)) {
      lines.add("rule add priority 10 fwmark %1$d table %1$d".formatted(mark));
    }
    // Health checks, and the answers of the namespace's servers.
    lines.add("rule add priority 20 iif lo table " + GuestNftRules.TO_GUEST);
    lines.add("rule add priority 30 table local");
    lines.add("rule delete priority 0");
    return lines;
  }
}
