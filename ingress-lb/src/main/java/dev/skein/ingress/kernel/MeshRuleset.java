package dev.skein.ingress.kernel;

import java.util.List;
import java.util.function.Function;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/// The text of the mesh's nftables table, made only of numbers and parsed addresses. Pure.
final class MeshRuleset {
  static final String NAME = "skein_mesh";
  static final String TABLE = "ip " + NAME;

  /// The conntrack mark of connections that entered the mesh on this node.
  static final int ENTERED = TunnelPeer.FIRST_MARK + TunnelPeer.INDEXES;

  /// Their mark after a FIN or a reset.
  static final int CLOSING = ENTERED + 1;

  /// Deletes the table, whether or not it exists.
  static final String DELETE = "add table " + TABLE + "\ndelete table " + TABLE + "\n";

  /// Each line but comments and closing braces makes one object; [#isComplete] counts them. Every
  /// packet passes these rules, so the cheapest test comes first.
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
        chain ending {
          # A replica refused. The client does not hear of it, and the proxy gets its next SYN.
          tcp flags rst ct direction reply ct status dying update @refused { ip daddr . tcp dport } drop
          ct mark set $CLOSING
        }
        chain entered {
          tcp flags & (fin | rst) != 0 jump ending
          $COUNTER_RULES
        }
        chain forward { type filter hook forward priority mangle;
          ct status & dnat == 0 iifname $LINK drop
          # Such a packet would leave untranslated, and the client would answer it with a reset.
          ct state invalid iifname $LINK drop
          tcp flags syn oifname $LINK tcp option maxseg size set $SEGMENT_SIZE
          ct mark $ENTERED-$CLOSING goto entered
        }
        chain input { type filter hook input priority mangle;
          udp dport $PORT @th,96,24 $VNI ip saddr != { $MEMBERS } drop
          # A node without these rules answers probes, and clients, past the tunnel.
          tcp sport $PORT tcp flags rst iifname != $LINK iifname != lo ip saddr { $NODES } drop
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

  private MeshRuleset() {}

  /// The table without ports.
  static String frame(MeshTunnel tunnel, int segmentSize) {
    var sets = new StringBuilder();
    var rules = new StringBuilder();
    for (var protocol : List.of("tcp", "udp", "sctp")) {
      for (var counter : KernelCounters.Counter.values()) {
        var name = protocol + "_" + counter;
        sets.append("set %s { type inet_service; size 65536; flags dynamic; }\n".formatted(name));
        rules.append(
            "meta l4proto %s %s update @%s { ct original proto-dst counter } %s\n"
                .formatted(
                    protocol,
                    counter.match,
                    name,
                    counter == KernelCounters.Counter.CONNECTIONS ? "" : "accept"));
      }
    }
    return FRAME
        .replace("$COUNTER_SETS", sets)
        .replace("$COUNTER_RULES", rules)
        .replace("$LINK", MeshTunnel.LINK)
        .replace("$SEGMENT_SIZE", Integer.toString(segmentSize))
        .replace("$VNI", Integer.toString(MeshTunnel.VNI))
        .replace("$PORT", Integer.toString(tunnel.port()))
        .replace("$CLOSING", Integer.toString(CLOSING))
        .replace("$ENTERED", Integer.toString(ENTERED))
        .replace(
            "$PEER_MARKS", "& 0x%x == 0x%x".formatted(-TunnelPeer.INDEXES, TunnelPeer.FIRST_MARK))
        .replace("$NODES", elements(tunnel, TunnelPeer::host))
        .replace("$MEMBERS", elements(tunnel, peer -> peer.dataAddress().getHostAddress()))
        .replace("$MARK_BY_NODE", elements(tunnel, peer -> peer.host() + " : " + peer.mark()))
        .replace("$MARK_BY_MAC", elements(tunnel, peer -> peer.mac() + " : " + peer.mark()))
        .replace("$ZONE_BY_MAC", elements(tunnel, peer -> peer.mac() + " : " + peer.zone()));
  }

  private static String elements(MeshTunnel tunnel, Function<TunnelPeer, String> element) {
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
}
