package dev.skein.overlay.wiring;

import static dev.skein.host.net.NftRule.ANY;
import static dev.skein.host.net.NftRule.ICMP;
import static dev.skein.host.net.NftRule.TCP;
import static dev.skein.host.net.NftRule.UDP;

import dev.skein.host.net.NftBatch.Hook;
import dev.skein.host.net.NftChains.Chain;
import dev.skein.host.net.NftRule;
import dev.skein.overlay.dns.NameServer;
import dev.skein.overlay.table.Overlay;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/// The rules in a task's namespace: the way to its name server, and a chain for each virtual IP
/// that picks a ready endpoint in turn, for the task's own packets and for those that it forwards.
/// Pure.
final class TaskNftRules {
  /// The chain that refuses a connection.
  static final String REFUSE = "refuse";

  private static final Inet4Address NAMES = Inet4Address.ofLiteral(NameServer.ADDRESS);
  private static final byte ICMP_UNREACHABLE = 3;
  private static final int TCP_SEQUENCE = 4;
  private static final int TCP_FLAGS = 13;
  private static final byte RST_ACK = 0x14;

  private static final InetSocketAddress SERVER = new InetSocketAddress(NAMES, NameServer.PORT);
  private static final NftRule CHOOSE_ZONE = ANY.protocol(UDP).goTo("choose_zone");
  private static final NftRule CHOOSE_VIP = ANY.goTo("choose_vip");
  private static final NftRule FIND_UNREADY = ANY.goTo("find_unready");

  /// While the daemon restarts the kernel refuses queries, and resolvers would fail at once. When
  /// they hear nothing, they ask again. Only the reset of a SYN has the sequence number 0.
  private static final Chain<?> BEFORE_TRACKING =
      Chain.fixed(
          Hook.output("filter", -300),
          ANY.from(NAMES).protocol(ICMP).header(0, ICMP_UNREACHABLE).drop(),
          ANY.from(NAMES)
              .protocol(TCP)
              .header(TCP_FLAGS, RST_ACK)
              .header(TCP_SEQUENCE, new byte[4])
              .drop(),
          CHOOSE_ZONE);

  private static final Chain<?> OUTPUT =
      Chain.fixed(
          Hook.output("nat", -100),
          ANY.to(NAMES).protocol(UDP).toPort(53).dnat(SERVER),
          ANY.to(NAMES).protocol(TCP).toPort(53).dnat(SERVER),
          CHOOSE_VIP);

  /// Running tasks have these chains, and the kernel can't move a chain to another hook.
  private static final Map<String, Chain<?>> FIXED =
      Map.of(
          "zones",
          BEFORE_TRACKING,
          "output",
          OUTPUT,
          "unready",
          Chain.fixed(Hook.output("filter", 0), FIND_UNREADY),
          "routed_zones",
          Chain.fixed(Hook.prerouting("filter", -300), CHOOSE_ZONE),
          "routed",
          Chain.fixed(Hook.prerouting("nat", -95), CHOOSE_VIP),
          "routed_unready",
          Chain.fixed(Hook.forward("filter", 0), FIND_UNREADY),
          REFUSE,
          Chain.fixed(null, ANY.reset(), ANY.reject()));

  private TaskNftRules() {}

  static Map<String, Chain<?>> of(List<Overlay> networks, String taskId) {
    // The turns are shifted, so that not every task's first connection goes to one replica.
    var start = taskId.hashCode();
    var vips = new HashMap<InetAddress, List<InetAddress>>();
    networks.forEach(overlay -> vips.putAll(overlay.virtualIps()));
    var chains = new HashMap<String, Chain<?>>();
    vips.forEach((vip, ready) ->
        chains.put(chain(vip), new Chain<>(null, ready, all -> balance(all, start))));
    chains.put("choose_zone", new Chain<>(null, vips, TaskNftRules::zones));
    chains.put("choose_vip", new Chain<>(null, vips.keySet(), TaskNftRules::dispatch));
    chains.put("find_unready", new Chain<>(null, vips.keySet(), TaskNftRules::unready));
    chains.putAll(DirectReturn.of(taskId, networks, vips));
    chains.putAll(FIXED);
    return chains;
  }

  private static List<NftRule> zones(Map<InetAddress, List<InetAddress>> vips) {
    var rules = new ArrayList<NftRule>();
    for (var family : byFamily(vips.keySet())) {
      var zones = new HashMap<InetAddress, Integer>();
      family.forEach(vip -> zones.put(vip, zone(vips.getOrDefault(vip, List.of()))));
      rules.add(ANY.zoneByDestination(zones));
    }
    return rules;
  }

  /// A UDP flow never ends, so it would stay with an endpoint that is gone. Each set of endpoints
  /// therefore has its own conntrack zone, 1 to 65535, in which flows begin anew.
  private static int zone(List<InetAddress> targets) {
    var hash = 0L;
    for (var target : targets) {
      // Fibonacci hashing; a list's own hash is often the same for neighbouring addresses.
      hash = (hash + target.hashCode()) * 0x9e3779b97f4a7c15L;
    }
    return 1 + (int) ((hash >>> 32) % 0xffff);
  }

  /// Only a connection's first packet walks these.
  private static List<NftRule> dispatch(Set<InetAddress> vips) {
    return vips.stream().map(vip -> ANY.to(vip).goTo(chain(vip))).toList();
  }

  /// A virtual IP is still the destination by now if it has no ready endpoint, or if the task's own
  /// rules have made it that. A client of a published port may have the same address.
  private static List<NftRule> unready(Set<InetAddress> vips) {
    return byFamily(vips).stream()
        .map(family -> ANY.toAny(family).originalDirection().goTo(DirectReturn.CHAIN))
        .toList();
  }

  private static List<NftRule> balance(List<InetAddress> targets, int start) {
    if (targets.isEmpty()) {
      return List.of();
    }
    var turns = new ArrayList<InetSocketAddress>();
    targets.forEach(target -> turns.add(new InetSocketAddress(target, 0)));
    Collections.rotate(turns, start);
    // A packet that is in the chain just when it is replaced may find the old map empty.
    var first = ANY.dnat(turns.getFirst());
    return turns.size() == 1 ? List.of(first) : List.of(ANY.dnatInTurn(turns), first);
  }

  static Collection<List<InetAddress>> byFamily(Set<InetAddress> addresses) {
    return addresses.stream().collect(Collectors.groupingBy(IpArguments::family)).values();
  }

  static String chain(InetAddress vip) {
    return "vip_" + vip.getHostAddress().replace(':', '_');
  }
}
