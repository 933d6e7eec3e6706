package dev.skein.overlay.wiring;

import dev.skein.model.network.Networks;
import dev.skein.overlay.dns.NameServer;
import dev.skein.overlay.wiring.StaticNftTable.Chain;
import dev.skein.proto.v1.Guest;
import dev.skein.proto.v1.GuestCard;
import dev.skein.proto.v1.SandboxRecord;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/// The rules of a namespace that routes for a virtual machine; see [GuestLinks]. Each mark of a
/// packet is also the number of its routing table. Pure.
final class GuestNftRules {

  /// Marks the connections through the uplink, and the guest's packets in them.
  static final int OUTSIDE = ReturnPath.MARK;

  /// Marks the packets for the guest.
  static final int TO_GUEST = OUTSIDE + 1;

  /// Like [#OUTSIDE], for the connections through the guest's previous node.
  static final int RELAYED = OUTSIDE + 2;

  /// Marks the namespace's own connections: probes, health checks and DNS.
  static final int LOCAL = OUTSIDE + 3;

  private static final String TAPS = "\"" + GuestLinks.TAP + "*\"";

  private GuestNftRules() {}

  static Map<String, Chain> of(SandboxRecord task) {
    var local = "ct state new ct mark set " + LOCAL;
    return Map.of(
        "guard", new Chain("filter hook prerouting priority -310", guard(task.getGuest())),
        "destination", new Chain("nat hook prerouting priority -100", destination(task)),
        "steer", new Chain("filter hook prerouting priority -80", steer(task)),
        "forward", new Chain("filter hook forward priority -10", forward(task)),
        "source", new Chain("nat hook postrouting priority 100", source(task)),
        "input",
            new Chain(
                "filter hook input priority 0",
                List.of("iifname != " + TAPS + " udp dport 67 drop", local)),
        "output", new Chain("filter hook output priority 0", List.of(local)));
  }

  /// The addresses of all cards.
  static List<InetAddress> addresses(Guest guest) {
    return guest.getCardsList().stream()
        .flatMap(card -> card.getAddressesList().stream())
        .map(IpArguments::address)
        .toList();
  }

  private static Stream<String> addresses(Guest guest, String family) {
    return addresses(guest).stream()
        .filter(address -> IpArguments.family(address).equals(family))
        .map(InetAddress::getHostAddress);
  }

  private static List<String> guard(Guest guest) {
    var from = "iifname " + TAPS;
    return List.of(
        from + " ip saddr 0.0.0.0 ip daddr 255.255.255.255 udp dport 67 accept",
        from + " ip daddr 127.0.0.0/8 drop",
        from + " ip saddr != %s drop".formatted(IpArguments.set(addresses(guest, "ip"))),
        from
            + " ip6 saddr != %s drop"
                .formatted(
                    IpArguments.set(
                        Stream.concat(Stream.of("fe80::/10"), addresses(guest, "ip6")))));
  }

  private static List<String> destination(SandboxRecord task) {
    var cards = GuestLinks.routed(task.getGuest());
    var rules = new ArrayList<String>();
    rules.add(
        "iifname %s ip daddr %s meta l4proto { tcp, udp } th dport 53 dnat ip to %s:%d"
            .formatted(
                TAPS,
                IpArguments.set(cards.stream().map(GuestCard::getGateway)),
                NameServer.ADDRESS,
                NameServer.PORT));
    if (task.getUplink() != 0) {
      rules.add(
          "iifname %s ip daddr %s dnat ip to %s"
              .formatted(
                  Uplinks.innerName(task),
                  Uplinks.address(task.getUplink()),
                  Networks.bare(cards.getFirst().getAddresses(0))));
    }
    return rules;
  }

  private static List<String> steer(SandboxRecord task) {
    var guest = task.getGuest();
    var rules = new ArrayList<String>();
    rules.add("ct mark %d return".formatted(LOCAL));
    rules.add("iifname %s ct state new ct mark set %d".formatted(Uplinks.innerName(task), OUTSIDE));
    rules.add(
        "iifname %s ct mark { %d, %d } meta mark set ct mark return"
            .formatted(guest.hasNext() ? MigrationTunnel.NEXT : TAPS, OUTSIDE, RELAYED));
    rules.add(
        "ct mark 0 ct direction original meta l4proto { tcp, udp } th dport %d return"
            .formatted(NetworkDoctor.CLOSED_PORT));
    rules.add("icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert } return");
    for (var address : addresses(guest)) {
      rules.add(
          "%s daddr %s meta mark set %d"
              .formatted(IpArguments.family(address), address.getHostAddress(), TO_GUEST));
    }
    return rules;
  }

  /// Only the guest's packets pass: its neighbours get no way into its other networks.
  private static List<String> forward(SandboxRecord task) {
    if (task.getGuest().hasNext()) {
      return List.of("ct state established,related accept", "drop");
    }
    return List.of(
        // Some guests ignore the MTU that DHCP tells them.
        "tcp flags syn tcp option maxseg size set rt mtu",
        "iifname %s ct mark != %d drop".formatted(MigrationTunnel.PREVIOUS, RELAYED),
        "oifname %s ct state new ct mark set %d".formatted(Uplinks.innerName(task), OUTSIDE),
        "iifname != %1$s oifname != %1$s drop".formatted(TAPS));
  }

  private static List<String> source(SandboxRecord task) {
    var guest = task.getGuest();
    var rules = new ArrayList<String>();
    if (task.getUplink() != 0) {
      rules.add(
          "iifname %s oifname %s snat ip to %s"
              .formatted(TAPS, Uplinks.innerName(task), Uplinks.address(task.getUplink())));
      if (guest.getCardsList().stream().anyMatch(GuestCard::getLan)) {
        // The guest would answer the clients of its published ports through the LAN.
        rules.add(
            "iifname %s snat ip to %s"
                .formatted(
                    Uplinks.innerName(task), GuestLinks.routed(guest).getFirst().getGateway()));
      }
    }
    for (var i = 0; i < task.getLinksCount(); i++) {
      var card = guest.getCards(i);
      for (var text : card.getAddressesList()) {
        var own = IpArguments.address(text);
        var family = IpArguments.family(own);
        // The guest may have chosen the address of another card.
        rules.add(
            "iifname %1$s oifname %2$s %3$s saddr != %4$s snat %3$s to %4$s"
                .formatted(TAPS, task.getLinks(i).getName(), family, own.getHostAddress()));
        // A virtual IP has led the guest to itself.
        rules.add(
            "iifname %1$s oifname %2$s snat %3$s to %4$s"
                .formatted(
                    TAPS,
                    card.getTap(),
                    family,
                    family.equals("ip") ? card.getGateway() : GuestLinks.IPV6_GATEWAY));
      }
    }
    return rules;
  }
}
