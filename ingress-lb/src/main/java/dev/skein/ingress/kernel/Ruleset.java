package dev.skein.ingress.kernel;

import dev.skein.ingress.Endpoint;
import dev.skein.ingress.PortKey;
import dev.skein.ingress.PublishedPort;
import dev.skein.ingress.balance.Affinity;
import dev.skein.proto.v1.PortOptions;
import dev.skein.proto.v1.Protocol;
import dev.skein.proto.v1.SessionAffinity;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/// The text of the mesh's nftables table, made only of numbers and parsed addresses. Pure.
final class Ruleset {
  static final String TABLE = "ip skein_mesh";

  /// The conntrack mark of connections that entered the mesh on this node.
  static final int ENTERED = Peer.FIRST_MARK + Peer.INDEXES;

  /// Their mark after a FIN or a reset.
  static final int CLOSING = ENTERED + 1;

  /// Deletes the table, whether or not it exists.
  static final String DELETE = "add table " + TABLE + "\ndelete table " + TABLE + "\n";

  /// Each line but comments and closing braces makes one object; [#isComplete] counts them.
  private static final String FRAME =
      """
      table ip skein_mesh {
        map ports { type inet_proto . inet_service : verdict; }
        set node_addresses { type ipv4_addr; size 8192; flags dynamic,timeout; timeout 5m; }
        set refused { type ipv4_addr . inet_service; size 16384; flags dynamic,timeout; timeout 10s; }
        $COUNTER_SETS
        chain zones { type filter hook prerouting priority raw;
          # One client port may reach one task through two nodes at once.
          iifname $LINK ct original zone set ether saddr map { $ZONE_BY_MAC }
        }
        chain publish { type nat hook prerouting priority dstnat;
          # The proxy serves nodes and their tasks: answers to them would not pass this node.
          iifname $LINK return
          iifname "skt*" return
          ip saddr { $NODES } return
          ip saddr @node_addresses return
          tcp flags & (syn | ack) != syn return
          ip saddr . tcp sport @refused return
          fib daddr type local meta l4proto . th dport vmap @ports
        }
        chain steer { type filter hook prerouting priority dstnat + 20;
          ct mark $ENTERED-$CLOSING ct direction original meta mark set ip daddr map { $MARK_BY_NODE } return
          ct mark $PEER_MARKS ct direction reply meta mark set ct mark return
          iifname $LINK ct state new ct mark set ether saddr map { $MARK_BY_MAC }
        }
        chain entered {
          # A replica refused. The client does not hear of it, and the proxy gets its next SYN.
          tcp flags rst ct direction reply ct status dying update @refused { ip daddr . tcp dport } drop
          tcp flags & (fin | rst) != 0 ct mark set $CLOSING
          $COUNTER_RULES
        }
        chain forward { type filter hook forward priority mangle;
          iifname $LINK ct status & dnat == 0 drop
          # Such a packet would leave untranslated, and the client would answer it with a reset.
          iifname $LINK ct state invalid drop
          oifname $LINK tcp flags syn tcp option maxseg size set rt mtu
          ct mark $ENTERED-$CLOSING goto entered
        }
        chain input { type filter hook input priority mangle;
          udp dport $PORT @th,96,24 $VNI ip saddr != { $MEMBERS } drop
          # A node without these rules answers probes, and clients, past the tunnel.
          iifname != $LINK iifname != lo tcp sport $PORT tcp flags rst ip saddr { $NODES } drop
          iifname != $LINK return
          tcp dport $PORT update @node_addresses { ip saddr }
          # Answers probes, and clients of a task that has gone.
          ct state new meta l4proto tcp reject with tcp reset
          ct state new drop
        }
        chain output { type route hook output priority mangle;
          tcp dport $PORT meta mark set ip daddr map { $MARK_BY_NODE }
          ct mark $PEER_MARKS ct direction reply meta mark set ct mark
        }
        chain unmark { type filter hook postrouting priority mangle;
          # The outer packet would inherit the mark and enter the tunnel again.
          oifname $LINK meta mark set 0
        }
      }
      """;

  private Ruleset() {}

  /// The table without ports.
  static String frame(Tunnel tunnel) {
    var sets = new StringBuilder();
    var rules = new StringBuilder();
    for (var protocol : List.of("tcp", "udp", "sctp")) {
      for (var counter : Traffic.Counter.values()) {
        var name = protocol + "_" + counter;
        sets.append("set %s { type inet_service; size 65536; flags dynamic; }\n".formatted(name));
        rules.append(
            "meta l4proto %s %s update @%s { ct original proto-dst counter }\n"
                .formatted(protocol, counter.match, name));
      }
    }
    return FRAME
        .replace("$COUNTER_SETS", sets)
        .replace("$COUNTER_RULES", rules)
        .replace("$LINK", Tunnel.LINK)
        .replace("$VNI", Integer.toString(Tunnel.VNI))
        .replace("$PORT", Integer.toString(tunnel.port()))
        .replace("$CLOSING", Integer.toString(CLOSING))
        .replace("$ENTERED", Integer.toString(ENTERED))
        .replace("$PEER_MARKS", "& 0x%x == 0x%x".formatted(-Peer.INDEXES, Peer.FIRST_MARK))
        .replace("$NODES", elements(tunnel, Peer::host))
        .replace("$MEMBERS", elements(tunnel, peer -> peer.dataAddress().getHostAddress()))
        .replace("$MARK_BY_NODE", elements(tunnel, peer -> peer.host() + " : " + peer.mark()))
        .replace("$MARK_BY_MAC", elements(tunnel, peer -> peer.mac() + " : " + peer.mark()))
        .replace("$ZONE_BY_MAC", elements(tunnel, peer -> peer.mac() + " : " + peer.zone()));
  }

  private static String elements(Tunnel tunnel, Function<Peer, String> element) {
    return tunnel.peers().stream().map(element).distinct().collect(Collectors.joining(", "));
  }

  /// Whether a listing with handles has as many objects as the frame and the ports make: each port
  /// has a chain, a rule and an element.
  static boolean isComplete(String listing, String frame, int ports) {
    long objects = frame.lines().filter(line -> !line.matches("\\s*(#.*|})?")).count();
    return occurrences(listing, "# handle ") == objects + 2L * ports
        && occurrences(listing, "goto port_") == ports;
  }

  private static long occurrences(String text, String part) {
    return Pattern.compile(part, Pattern.LITERAL).matcher(text).results().count();
  }

  /// The rule that spreads a port's new connections; empty when the port needs the proxy.
  ///
  /// @param others whether the tunnel reaches another node
  static Optional<String> rule(
      PublishedPort port, InetAddress self, Function<InetAddress, Reach> others) {
    Function<Endpoint, Reach> reach =
        each -> each.isOn(self) ? Reach.REACHED : others.apply(each.address().getAddress());
    var ready = choices(port, self, reach);
    if (ready.isEmpty()) {
      return Optional.empty();
    }
    boolean sticky = port.options().getAffinity() == SessionAffinity.SESSION_AFFINITY_CLIENT;
    var choices = new ArrayList<String>();
    for (int i = 0; i < (sticky ? Affinity.BUCKETS : ready.size()); i++) {
      var to = target(sticky ? Collections.max(ready, Affinity.order(i)) : ready.get(i), self);
      choices.add(
          (sticky ? "0.0.0." : "")
              + i
              + " : "
              + to.getAddress().getHostAddress()
              + " . "
              + to.getPort());
    }
    return Optional.of(
        "meta l4proto %s ct mark set %s dnat to %s map { %s }"
            .formatted(
                port.key().protocolName(),
                ENTERED,
                sticky ? "ip saddr & 0.0.0.255" : "numgen inc mod " + ready.size(),
                String.join(", ", choices)));
  }

  /// The replicas among which the kernel chooses; none when the port needs the proxy.
  private static List<Endpoint> choices(
      PublishedPort port, InetAddress self, Function<Endpoint, Reach> reach) {
    var ready = port.endpointsFor(self).stream().filter(Endpoint::ready).toList();
    var reached =
        ready.stream()
            .filter(each -> hasNamespace(each) && reach.apply(each) == Reach.REACHED)
            .toList();
    if (port.protocol() == Protocol.PROTOCOL_SCTP) {
      // No proxy stands behind it, so a silent node is better than none.
      return reached.isEmpty() ? ready.stream().filter(Ruleset::hasNamespace).toList() : reached;
    }
    var proxyOptions = port.options().toBuilder().clearPolicy().clearAffinity().build();
    long living = ready.stream().filter(each -> reach.apply(each) != Reach.LOST).count();
    return reached.size() == living && proxyOptions.equals(PortOptions.getDefaultInstance())
        ? reached
        : List.of();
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

  /// The commands that turn one set of ports' rules into another.
  static List<String> changes(Map<PortKey, String> before, Map<PortKey, String> after) {
    var commands = new ArrayList<String>();
    for (var key : before.keySet()) {
      if (!after.containsKey(key)) {
        commands.add(
            "delete element %s ports { %s . %s }".formatted(TABLE, key.protocolName(), key.port()));
        commands.add("delete chain %s %s".formatted(TABLE, chain(key)));
      }
    }
    after.forEach(
        (key, rule) -> {
          if (rule.equals(before.get(key))) {
            return;
          }
          if (before.containsKey(key)) {
            commands.add("flush chain %s %s".formatted(TABLE, chain(key)));
          } else {
            commands.add("add chain %s %s".formatted(TABLE, chain(key)));
            commands.add(
                "add element %s ports { %s . %s : goto %s }"
                    .formatted(TABLE, key.protocolName(), key.port(), chain(key)));
          }
          commands.add("add rule %s %s %s".formatted(TABLE, chain(key), rule));
        });
    return commands;
  }

  private static String chain(PortKey key) {
    return "port_" + key.protocolName() + "_" + key.port();
  }
}
