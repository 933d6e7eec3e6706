package dev.skein.worker.volume.lease;

import static dev.skein.worker.volume.lease.TrafficGate.SET;
import static dev.skein.worker.volume.lease.TrafficGate.TABLE;
import static dev.skein.worker.volume.lease.TrafficGate.TIMEOUT_MILLIS_MIN;

import dev.skein.host.net.Namespace;
import dev.skein.host.net.NftBatch;
import dev.skein.host.net.Nftables;
import dev.skein.host.process.ProcFs;
import dev.skein.model.Lans;
import dev.skein.model.Vms;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.time.Duration;
import java.util.List;

/// The part of a [TrafficGate] for the frames on a LAN that pass no hook of IP: a container's ARP,
/// and all that a guest sends. Its rules name no link to the LAN, which a repair may make anew. Not
/// thread-safe.
final class LanGate {
  private static final byte[] GROUP =
      ByteBuffer.allocate(4).order(ByteOrder.nativeOrder()).putInt(Lans.LINK_GROUP).array();

  /// The family of its table; 0 before the first deadline.
  private int family;

  void passUntil(Nftables kernel, Namespace namespace, long deadline) throws IOException {
    if (family == 0) {
      family = taps(namespace).isEmpty() ? NftBatch.ARP : NftBatch.NETDEV;
    }
    try {
      kernel.commit(renewal(deadline));
    } catch (IOException e) {
      // The table is new, or the task has flushed its rules.
      namespace.nft(script(taps(namespace), deadline - ProcFs.uptimeMillis()));
      kernel.commit(renewal(deadline));
    }
  }

  private static List<String> taps(Namespace namespace) throws IOException {
    return namespace.links().stream().filter(it -> it.matches(Vms.TAP_PREFIX + "\\d+")).toList();
  }

  private static String script(List<String> taps, long millis) {
    var chains =
        taps.isEmpty()
            ? chain("arriving", "input", "iifgroup") + chain("leaving", "output", "oifgroup")
            : String.join(
                "",
                taps.stream().map(tap -> chain(tap, "ingress device " + tap, "iifgroup")).toList());
    var open = "elements = { %d timeout %dms };".formatted(Lans.LINK_GROUP, millis);
    return "add table %1$s\ndelete table %1$s\ntable %1$s {\nset %2$s { type devgroup; flags timeout; %3$s }\n%4$s}"
        .formatted(
            (taps.isEmpty() ? "arp " : "netdev ") + TABLE,
            SET,
            millis < TIMEOUT_MILLIS_MIN ? "" : open,
            chains);
  }

  private static String chain(String name, String hook, String group) {
    return "chain %s { type filter hook %s priority 0; %s %d %3$s != @%5$s drop; }\n"
        .formatted(name, hook, group, Lans.LINK_GROUP, SET);
  }

  private NftBatch renewal(long deadline) throws IOException {
    var batch = new NftBatch(family, TABLE).flushSet(SET);
    var left = Duration.ofMillis(deadline - ProcFs.uptimeMillis());
    return left.toMillis() < TIMEOUT_MILLIS_MIN ? batch : batch.addElement(SET, GROUP, left);
  }

  void remove(Nftables kernel) throws IOException {
    if (family != 0) {
      kernel.commit(new NftBatch(family, TABLE).addTable().deleteTable());
    }
  }
}
