package dev.skein.worker.volume.lease;

import dev.skein.host.net.Namespace;
import dev.skein.host.net.NftBatch;
import dev.skein.host.net.Nftables;
import dev.skein.host.process.ProcFs;
import dev.skein.model.network.Lans;
import dev.skein.model.vm.Vms;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

/// One nftables table of a [TrafficGate]. Its chains drop what is not in a set, whose elements
/// expire at the deadline.
///
/// @param family as `nft` names it
/// @param number the family's, for [NftBatch]
/// @param type of the set's elements
/// @param elements as `nft` names them, and as the kernel has them
record GateTable(
    String family, int number, String type, Map<String, byte[]> elements, String chains) {
  private static final String TABLE = "skein_lease";
  private static final String SET = "open";

  /// The kernel rounds a timeout down to its ticks, and takes 0 as no timeout.
  private static final long TIMEOUT_MILLIS_MIN = 20;

  /// A VM's routed packets pass both hooks on their way through the namespace.
  static final GateTable IP =
      new GateTable(
          "inet",
          NftBatch.INET,
          "nf_proto",
          Map.of("ipv4", new byte[] {2}, "ipv6", new byte[] {10}),
          chain("arriving", "prerouting", "iif != lo meta nfproto")
              + chain("leaving", "postrouting", "oif != lo meta nfproto"));

  /// For the frames on a LAN that pass no hook of IP: a container's ARP, or all that a guest sends.
  /// The rules name no link to the LAN, because a repair may make it anew.
  static GateTable ofLans(Namespace namespace) throws IOException {
    var key = ByteBuffer.allocate(4).order(ByteOrder.nativeOrder()).putInt(Lans.LINK_GROUP);
    var group = Map.of(Integer.toString(Lans.LINK_GROUP), key.array());
    var from = "iifgroup %d iifgroup".formatted(Lans.LINK_GROUP);
    var to = "oifgroup %d oifgroup".formatted(Lans.LINK_GROUP);
    var arp = chain("arriving", "input", from) + chain("leaving", "output", to);
    var taps =
        namespace.links().stream()
            .filter(link -> link.matches(Vms.TAP_PREFIX + "\\d+"))
            .map(tap -> chain(tap, "ingress device " + tap, from))
            .collect(Collectors.joining());
    return taps.isEmpty()
        ? new GateTable("arp", NftBatch.ARP, "devgroup", group, arp)
        : new GateTable("netdev", NftBatch.NETDEV, "devgroup", group, taps);
  }

  private static String chain(String name, String hook, String key) {
    return "chain %s { type filter hook %s priority -500; %s != @%s drop; }\n"
        .formatted(name, hook, key, SET);
  }

  void passUntil(Nftables kernel, Namespace namespace, long deadline) throws IOException {
    try {
      kernel.commit(renewal(deadline));
    } catch (IOException e) {
      // The table is new, or the task has flushed its rules.
      namespace.nft(script(deadline - ProcFs.uptimeMillis()));
      // The start of nft has taken some of that time.
      kernel.commit(renewal(deadline));
    }
  }

  private String script(long millis) {
    var table = family + " " + TABLE;
    var script = new StringBuilder("add table %1$s\ndelete table %1$s\n".formatted(table));
    script.append(
        "table %s {\nset %s { type %s; flags timeout; }\n%s}\n"
            .formatted(table, SET, type, chains));
    for (var element : millis < TIMEOUT_MILLIS_MIN ? List.<String>of() : elements.keySet()) {
      script.append(
          "add element %s %s { %s timeout %sms }\n".formatted(table, SET, element, millis));
    }
    return script.toString();
  }

  private NftBatch renewal(long deadline) throws IOException {
    var batch = new NftBatch(number, TABLE).flushSet(SET);
    var left = Duration.ofMillis(deadline - ProcFs.uptimeMillis());
    if (left.toMillis() >= TIMEOUT_MILLIS_MIN) {
      elements.values().forEach(key -> batch.addElement(SET, key, left));
    }
    return batch;
  }

  void remove(Nftables kernel) throws IOException {
    kernel.commit(new NftBatch(number, TABLE).addTable().deleteTable());
  }
}
