package dev.skein.overlay.wiring;

import static dev.skein.host.net.NftRule.ANY;
import static dev.skein.host.net.NftRule.UDP;

import dev.skein.host.net.NftBatch.Hook;
import dev.skein.host.net.NftChains.Chain;
import dev.skein.host.net.NftRule;
import dev.skein.overlay.table.Overlay;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BiFunction;

/// Balances the connections that a task's own DNAT rules lead to a virtual IP. Conntrack translates
/// a destination only once, so these use direct server return: the sender keeps its choice in the
/// connection's mark, rewrites each packet's destination, and sets a DSCP. The receiver restores
/// the virtual IP and translates it, so its answers come from the address that the sender expects.
/// Pure.
final class DirectReturn {
  /// The chain for packets that still have a virtual IP as their destination after all NAT rules.
  static final String CHAIN = "translated";

  /// From the pool for local use (RFC 2474).
  private static final int DSCP = 0b111011;

  private DirectReturn() {}

  /// @param vips with the addresses that get their traffic
  static Map<String, Chain<?>> of(
      String taskId, List<Overlay> networks, Map<InetAddress, List<InetAddress>> vips) {
    var own = new HashMap<InetAddress, InetAddress>();
    networks.forEach(overlay -> own.putAll(overlay.virtualIpsOf(taskId)));

    var chains = new HashMap<String, Chain<?>>();
    var served = new HashMap<InetAddress, String>();
    vips.forEach((vip, all) -> {
      // A packet that is about to leave can't return to its own task.
      var targets =
          all.stream().filter(each -> !each.equals(own.get(vip)) && fitsMark(vip, each)).toList();
      if (!targets.isEmpty()) {
        served.put(vip, "direct_" + TaskNftRules.chain(vip));
        chains.put(served.get(vip), new Chain<>(null, targets, DirectReturn::choose));
      }
    });
    chains.put(CHAIN, new Chain<>(null, served, DirectReturn::dispatch));
    // The task's own masquerading, at 100, must see the packet as conntrack knows it.
    chains.put(
        "direct_send",
        new Chain<>(Hook.postrouting("filter", 200), vips.keySet(), DirectReturn::send));
    chains.put(
        "direct_restore",
        receive(
            Hook.prerouting("filter", -290),
            own,
            (vip, address) -> ANY.to(address).dscp(vip, DSCP).setDestination(vip)));
    chains.put(
        "direct_accept",
        receive(
            Hook.prerouting("nat", -97),
            own,
            (vip, address) -> ANY.to(vip).dscp(vip, DSCP).dnat(new InetSocketAddress(address, 0))));
    // The task may forward the packet to another task, which must not take it for one of these.
    chains.put(
        "direct_clear",
        receive(Hook.forward("filter", -5), own, (vip, _) -> ANY.dscp(vip, DSCP).setDscp(vip, 0)));
    return chains;
  }

  /// A connection stays with an endpoint that drains. A UDP flow never ends, so it moves on.
  private static List<NftRule> dispatch(Map<InetAddress, String> served) {
    var rules = new ArrayList<>(List.of(ANY.notProtocol(UDP).established().accept()));
    served.forEach((vip, chain) -> rules.add(ANY.to(vip).goTo(chain)));
    rules.add(ANY.goTo(TaskNftRules.REFUSE));
    return rules;
  }

  private static List<NftRule> choose(List<InetAddress> targets) {
    var marks = targets.stream().map(DirectReturn::mark).toList();
    // A packet that is in the chain just when it is replaced may find the old map empty.
    var first = ANY.markConnection(marks.getFirst());
    return marks.size() == 1
        ? List.of(first)
        : List.of(
            ANY.connectionMarkedAny(marks).accept(),
            ANY.markConnectionInTurn(marks).accept(),
            first);
  }

  /// A mark has room for the last 32 bits of an address, and the virtual IP provides the others.
  private static boolean fitsMark(InetAddress vip, InetAddress target) {
    return Arrays.mismatch(vip.getAddress(), target.getAddress())
        >= vip.getAddress().length - Integer.BYTES;
  }

  private static int mark(InetAddress target) {
    var bytes = target.getAddress();
    return ByteBuffer.wrap(bytes)
        .order(ByteOrder.nativeOrder())
        .getInt(bytes.length - Integer.BYTES);
  }

  private static List<NftRule> send(Set<InetAddress> vips) {
    var rules = new ArrayList<NftRule>();
    for (var family : TaskNftRules.byFamily(vips)) {
      var like = family.iterator().next();
      rules.add(
          ANY.toAny(family).originalDirection().setDestinationFromMark(like).setDscp(like, DSCP));
    }
    return rules;
  }

  private static Chain<?> receive(
      Hook hook,
      Map<InetAddress, InetAddress> own,
      BiFunction<InetAddress, InetAddress, NftRule> rule) {
    return new Chain<>(
        hook,
        own,
        all -> all.entrySet().stream().map(it -> rule.apply(it.getKey(), it.getValue())).toList());
  }
}
