package dev.skein.overlay.wiring;

import dev.skein.overlay.dns.NameServer;
import dev.skein.overlay.table.Overlay;
import dev.skein.overlay.wiring.Rules.Chain;
import dev.skein.proto.v1.NetworkService;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.IntStream;

/// The rules in a task's namespace: the way to its name server, and a chain for each virtual IP
/// that picks a ready endpoint in turn. Pure.
final class TaskRules {

  private TaskRules() {}

  /// @param start shifts the turns, so that not every task's first connection goes to one replica
  static Map<String, Chain> of(List<Overlay> networks, int start) {
    var chains = new HashMap<String, Chain>();
    var zones = new ArrayList<String>();
    var refusals = new ArrayList<String>();
    var output = new ArrayList<String>();
    output.add(
        "ip daddr %1$s meta l4proto { tcp, udp } th dport 53 dnat ip to %1$s:%2$d"
            .formatted(NameServer.ADDRESS, NameServer.PORT));
    for (var family : List.of("ip", "ip6")) {
      var vips = targets(networks, family);
      if (!vips.isEmpty()) {
        vips.forEach((vip, targets) -> chains.put(chain(vip), balance(family, targets, start)));
        var to = family + " daddr ";
        output.add(
            to
                + "vmap "
                + Words.set(vips.keySet().stream().map(vip -> vip + " : goto " + chain(vip))));
        zones.add(
            "meta l4proto udp ct original zone set "
                + to
                + "map "
                + Words.set(
                    vips.entrySet().stream()
                        .map(vip -> vip.getKey() + " : " + zone(vip.getValue()))));
        // Only a virtual IP without a ready endpoint is still the destination by now.
        refusals.add(to + Words.set(vips.keySet().stream()) + " goto refuse");
      }
    }
    chains.put("zones", new Chain("filter hook output priority -300", zones));
    chains.put("output", new Chain("nat hook output priority -100", output));
    chains.put("unready", new Chain("filter hook output priority 0", refusals));
    chains.put(
        "refuse", new Chain("", List.of("meta l4proto tcp reject with tcp reset", "reject")));
    return chains;
  }

  /// A UDP flow never ends, so it would stay with an endpoint that is gone. Each set of endpoints
  /// therefore has its own conntrack zone, 1 to 65535, in which flows begin anew.
  private static int zone(List<String> targets) {
    return 1 + Integer.parseInt(Words.digest(targets.toString()), 0, 7, 16) % 0xffff;
  }

  private static Map<String, List<String>> targets(List<Overlay> networks, String family) {
    var targets = new TreeMap<String, List<String>>();
    for (var overlay : networks) {
      for (var service : overlay.services()) {
        only(family, service.getVirtualIpsList())
            .forEach(vip -> targets.put(vip, ready(overlay, service, family)));
      }
    }
    return targets;
  }

  private static List<String> ready(Overlay overlay, NetworkService service, String family) {
    return overlay.ready(service).stream()
        .flatMap(endpoint -> only(family, endpoint.getAddressesList()).stream())
        .toList();
  }

  private static List<String> only(String family, List<String> addresses) {
    return addresses.stream()
        .map(Words::address)
        .filter(address -> Words.family(address).equals(family))
        .map(address -> address.getHostAddress())
        .toList();
  }

  private static Chain balance(String family, List<String> targets, int start) {
    if (targets.isEmpty()) {
      return new Chain("", List.of());
    }
    var turns = new ArrayList<>(targets);
    Collections.rotate(turns, start);
    var map = Words.set(IntStream.range(0, turns.size()).mapToObj(i -> i + " : " + turns.get(i)));
    return new Chain(
        "", List.of("dnat %s to numgen inc mod %d map %s".formatted(family, turns.size(), map)));
  }

  private static String chain(String vip) {
    return "vip_" + vip.replace(':', '_');
  }
}
