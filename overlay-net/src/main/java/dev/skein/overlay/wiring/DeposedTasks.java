package dev.skein.overlay.wiring;

import static dev.skein.host.net.NftRule.ANY;

import dev.skein.host.net.FlowTable;
import dev.skein.host.net.Namespace;
import dev.skein.host.net.NftBatch.Hook;
import dev.skein.host.net.NftChains.Chain;
import dev.skein.host.net.NftRule;
import dev.skein.overlay.table.Overlay;
import java.io.IOException;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Gatherers;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Parts a task from the tasks whose volumes another node has taken over, so that it connects anew.
final class DeposedTasks {
  private static final Logger LOG = LoggerFactory.getLogger(DeposedTasks.class);

  /// The kernel limits the size of a filter for sockets.
  private static final int SOCKETS_AT_ONCE = 200;

  private DeposedTasks() {}

  private static Set<InetAddress> addresses(List<Overlay> networks) {
    return networks.stream().flatMap(each -> each.deposed().stream()).collect(Collectors.toSet());
  }

  /// The chains that refuse each packet for such a task, after the choice of a virtual IP.
  static Map<String, Chain<?>> chains(List<Overlay> networks) {
    var deposed = addresses(networks);
    return deposed.isEmpty()
        ? Map.of()
        : Map.of(
            "deposed", new Chain<>(Hook.output("filter", 1), deposed, DeposedTasks::refuse),
            "routed_deposed",
                new Chain<>(Hook.forward("filter", 1), deposed, DeposedTasks::refuse));
  }

  private static List<NftRule> refuse(Set<InetAddress> deposed) {
    return deposed.stream().map(address -> ANY.to(address).goTo(TaskNftRules.REFUSE)).toList();
  }

  /// Aborts the TCP connections to newly deposed tasks: a client that awaits an answer sends
  /// nothing.
  static void disconnect(Namespace namespace, List<Overlay> networks, List<Overlay> before) {
    var deposed = addresses(networks);
    if (addresses(before).containsAll(deposed)) {
      return;
    }
    try {
      var sockets = new ArrayList<String>();
      for (var flow : new FlowTable(namespace).list()) {
        var server = InetAddress.getByAddress(flow.getReply().getSource().toByteArray());
        if (flow.getProtocol() == NftRule.TCP && deposed.contains(server)) {
          var sent = flow.getOriginal();
          var called = InetAddress.getByAddress(sent.getDestination().toByteArray());
          sockets.add(
              "( sport = :%s and dst [%s] )"
                  .formatted(sent.getSourcePort(), called.getHostAddress()));
        }
      }
      for (var some : sockets.stream().gather(Gatherers.windowFixed(SOCKETS_AT_ONCE)).toList()) {
        namespace.run("ss", "--kill", "--tcp", "--numeric", String.join(" or ", some));
      }
    } catch (IOException e) {
      LOG.warn("connections to a deposed task end only when they send: {}", e.getMessage());
    }
  }
}
