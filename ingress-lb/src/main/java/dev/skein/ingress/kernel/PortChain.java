package dev.skein.ingress.kernel;

import dev.skein.host.net.NftBatch;
import dev.skein.host.net.NftRule;
import dev.skein.ingress.Endpoint;
import dev.skein.ingress.PortKey;
import dev.skein.ingress.PublishedPort;
import dev.skein.ingress.balance.SourceIpAffinity;
import dev.skein.model.network.Ports;
import dev.skein.proto.v1.Protocol;
import dev.skein.proto.v1.SessionAffinity;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.StringJoiner;
import java.util.function.Function;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/// The chain that spreads one port's new connections. Pure.
///
/// @param sticky whether the last byte of the client's address is the index of its target;
///   otherwise the targets take turns
/// @param addresses the only ones at which it takes connections; empty for all
record PortChain(
    PortKey port, boolean sticky, List<InetSocketAddress> targets, List<InetAddress> addresses) {
  private static final Pattern TARGET = Pattern.compile(" : (\\d+(?:\\.\\d+){3}) \\. \\d");

  /// The port's chain; empty when the port needs the proxy.
  ///
  /// @param others whether the tunnel reaches another node
  static Optional<PortChain> of(
      PublishedPort port, InetAddress self, Function<InetAddress, Reachability> others) {
    var ready =
        choices(
            port,
            self,
            each ->
                each.isOn(self) ? Reachability.REACHED : others.apply(each.address().getAddress()));
    // A neighbour can address our loopback, and the kernel would notice only after the translation.
    var addresses =
        port.addresses().stream()
            .filter(each -> each instanceof Inet4Address && !each.isLoopbackAddress())
            .toList();
    if (ready.isEmpty() || (addresses.isEmpty() && !port.addresses().isEmpty())) {
      return Optional.empty();
    }
    boolean sticky = port.options().getAffinity() == SessionAffinity.SESSION_AFFINITY_CLIENT;
    var chosen =
        sticky
            ? IntStream.range(0, SourceIpAffinity.BUCKETS)
                .mapToObj(i -> Collections.max(ready, SourceIpAffinity.order(i)))
            : ready.stream();
    return Optional.of(
        new PortChain(
            port.key(), sticky, chosen.map(each -> target(each, self)).toList(), addresses));
  }

  /// The replicas among which the kernel chooses; none when the port needs the proxy.
  private static List<Endpoint> choices(
      PublishedPort port, InetAddress self, Function<Endpoint, Reachability> reach) {
    var ready = port.endpointsFor(self).stream().filter(Endpoint::ready).toList();
    var reached =
        ready.stream()
            .filter(each -> hasNamespace(each) && reach.apply(each) == Reachability.REACHED)
            .toList();
    if (port.protocol() == Protocol.PROTOCOL_SCTP) {
      // SCTP has no proxy to fall back on: use unreachable nodes if none answers.
      return reached.isEmpty() ? ready.stream().filter(PortChain::hasNamespace).toList() : reached;
    }
    long living = ready.stream().filter(each -> reach.apply(each) != Reachability.LOST).count();
    return reached.size() == living && !Ports.needsProxy(port.options()) ? reached : List.of();
  }

  static boolean hasNamespace(Endpoint endpoint) {
    var inside = endpoint.inside();
    return inside != null && inside.getAddress() instanceof Inet4Address;
  }

  /// Where this node sends the endpoint's packets. A node translates a connection only once, so it
  /// addresses its own tasks directly.
  static InetSocketAddress target(Endpoint endpoint, InetAddress self) {
    var inside = endpoint.inside();
    return inside != null && endpoint.isOn(self) ? inside : endpoint.address();
  }

  /// The transaction that turns one set of chains into another.
  static NftBatch changes(Map<PortKey, PortChain> before, Map<PortKey, PortChain> after) {
    var batch = new NftBatch(NftBatch.IP, MeshRuleset.NAME);
    for (var chain : before.values()) {
      if (!after.containsKey(chain.port)) {
        batch.deleteElement("ports", chain.key()).deleteChain(chain.name());
      }
    }
    for (var chain : after.values()) {
      var old = before.get(chain.port);
      if (old == null) {
        batch
            .addChain(chain.name())
            .addGoto("ports", chain.key(), chain.name())
            .addRule(chain.name(), chain.rule());
      } else if (!old.equals(chain)) {
        batch.flushChain(chain.name()).addRule(chain.name(), chain.rule());
      }
    }
    return batch;
  }

  private NftRule rule() {
    var here = addresses.isEmpty() ? NftRule.ANY : NftRule.ANY.toAnyInIpTable(addresses);
    var rule = here.protocol(NftRule.number(port.protocol())).markConnection(MeshRuleset.ENTERED);
    return sticky ? rule.dnatByClient(targets) : rule.dnatInTurn(targets);
  }

  /// The same in the words of `nft`, so that a whole table and its ports are one transaction.
  String script() {
    var map = new StringJoiner(", ");
    for (int i = 0; i < targets.size(); i++) {
      var to = targets.get(i);
      var key = (sticky ? "0.0.0." : "") + i;
      map.add(key + " : " + to.getAddress().getHostAddress() + " . " + to.getPort());
    }
    var choice = sticky ? "ip saddr & 0.0.0.255" : "numgen inc mod " + targets.size();
    var here = new StringJoiner(", ", "ip daddr { ", " } ").setEmptyValue("");
    addresses.forEach(address -> here.add(address.getHostAddress()));
    return """
    add chain %1$s %2$s
    add element %1$s ports { %3$s . %4$s : goto %2$s }
    add rule %1$s %2$s %8$smeta l4proto %3$s ct mark set %5$s dnat ip addr . port to %6$s map { %7$s }
    """
        .formatted(
            MeshRuleset.TABLE,
            name(),
            port.protocolName(),
            port.port(),
            MeshRuleset.ENTERED,
            choice,
            map,
            here);
  }

  /// The addresses of all targets in a numeric listing of the mesh's table.
  static Set<InetAddress> parseTargets(String listing) {
    return TARGET
        .matcher(listing)
        .results()
        .map(target -> InetAddress.ofLiteral(target.group(1)))
        .collect(Collectors.toSet());
  }

  private byte[] key() {
    return ByteBuffer.allocate(8)
        .put((byte) NftRule.number(port.protocol()))
        .putShort(4, (short) port.port())
        .array();
  }

  private String name() {
    return "port_" + port.protocolName() + "_" + port.port();
  }
}
