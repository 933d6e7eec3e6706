package dev.skein.overlay.wiring;

import dev.skein.common.net.NumericAddress;
import dev.skein.host.net.FirewallListing;
import dev.skein.host.net.filter.FilterRule;
import dev.skein.host.net.filter.FilterRule.Action;
import dev.skein.host.net.filter.Packet;
import dev.skein.overlay.wiring.StaticNftTable.Chain;
import dev.skein.proto.v1.Diagnosis.Finding;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;

/// Sends real packets from and to a task's namespace, and names the firewall's rule that stops
/// them. No packet leaves the host: a table catches the outbound one behind all other chains.
public final class TaskTrafficProbe {

  /// The name of its findings.
  public static final String CHECK = "task traffic";

  private static final int INBOUND_PORT = 80;
  private static final int OUTBOUND_PORT = 443;

  /// Enough for one retransmission.
  private static final int PATIENCE_MILLIS = 1_500;

  private static final int FIRST_LOOK_MILLIS = 20;

  private final Underlay node;
  private final NetworkSandbox task;
  private final String link;
  private final InetAddress address;

  /// @param task has an uplink, and no program
  public TaskTrafficProbe(Underlay node, NetworkSandbox task) {
    this.node = node;
    this.task = task;
    link = Uplinks.PREFIX + task.record().getUplink();
    address = IpArguments.address(task.uplinkAddress().orElseThrow());
  }

  /// The table that catches the outbound packet.
  static StaticNftTable trap(Underlay node) {
    return new StaticNftTable(node.host(), trapName(node));
  }

  private static String trapName(Underlay node) {
    return "skein_" + node.tag() + "_probe";
  }

  /// Blocks for up to four seconds.
  public List<Finding> run() throws IOException {
    return List.of(inbound(), outbound());
  }

  /// The proxies and the health checks connect this way.
  private Finding inbound() throws IOException {
    var server = new InetSocketAddress(address, INBOUND_PORT);
    try (var _ = task.namespace().call(() -> ServerSocketChannel.open().bind(server));
        var client = node.host().call(SocketChannel::open)) {
      if (connects(client, server, PATIENCE_MILLIS)) {
        return finding(true, "the node reaches a task, and the task's answers reach the node");
      }
    }
    var gateway = IpArguments.address(Uplinks.GATEWAY);
    var own = RefusalRules.Client.PORT;
    var request =
        new Packet(
            "tcp", "", link, gateway, address, own, INBOUND_PORT, INBOUND_PORT, Packet.FIRST);
    var answered = Set.of("established", "reply", "local");
    var answer = new Packet("tcp", link, "", address, gateway, INBOUND_PORT, own, own, answered);
    var cause =
        culprit(request, Set.of("output", "postrouting"))
            .or(() -> culprit(answer, Set.of("prerouting", "input")));
    return stopped("the node can't connect to its tasks", cause);
  }

  private Finding outbound() throws IOException {
    for (var far : List.of(PortGuard.STRANGER, neighbour())) {
      var out = linkTo(far);
      if (out.isPresent()) {
        if (leaves(far)) {
          return finding(true, "a task's packets pass the node on their way out");
        }
        var own = RefusalRules.Client.PORT;
        var packet =
            new Packet(
                "tcp",
                link,
                out.get(),
                address,
                far,
                own,
                OUTBOUND_PORT,
                OUTBOUND_PORT,
                Packet.FIRST);
        return stopped(
            "tasks reach nothing beyond the node",
            culprit(packet, Set.of("prerouting", "forward", "postrouting")));
      }
    }
    return finding(true, "the node has no route out, so its tasks have none either");
  }

  /// The next address, for a node without a default route.
  private InetAddress neighbour() {
    var bytes = node.address().getAddress();
    if (bytes.length != Integer.BYTES) {
      return PortGuard.STRANGER;
    }
    bytes[3] ^= 3;
    return NumericAddress.of(bytes);
  }

  /// Empty unless the node would forward to the address.
  private Optional<String> linkTo(InetAddress far) {
    try {
      return IpArguments.rows(node.host().run("ip", "-json", "route", "get", far.getHostAddress()))
          .stream()
          .filter(route -> IpArguments.text(route, "type").matches("|unicast"))
          .map(route -> IpArguments.text(route, "dev"))
          .findFirst();
    } catch (IOException e) {
      return Optional.empty();
    }
  }

  private boolean leaves(InetAddress far) throws IOException {
    var trap = trap(node);
    var rule = "iifname %s ip daddr %s counter drop".formatted(link, far.getHostAddress());
    try {
      trap.repair(
          Map.of("trap", new Chain("filter hook postrouting priority 1000", List.of(rule))));
      for (var millis : List.of(FIRST_LOOK_MILLIS, PATIENCE_MILLIS)) {
        try (var client = task.namespace().call(SocketChannel::open)) {
          connects(client, new InetSocketAddress(far, OUTBOUND_PORT), millis);
        }
        if (!node.host().run("nft", "list table inet " + trapName(node)).contains("packets 0 ")) {
          return true;
        }
      }
      return false;
    } finally {
      trap.delete();
    }
  }

  private static boolean connects(SocketChannel client, InetSocketAddress server, int millis) {
    try {
      client.socket().connect(server, millis);
      return true;
    } catch (IOException e) {
      return false;
    }
  }

  /// Looks among the rules that are understood first, and then among those that may refuse.
  private Optional<String> culprit(Packet packet, Set<String> hooks) {
    try {
      var chains = FirewallListing.of(node.host(), hooks);
      List<Predicate<FilterRule>> searches =
          List.of(FilterRule::isUnderstood, rule -> rule.isUnderstood() || !letsPass(rule));
      var found = new ArrayList<String>();
      for (var counts : searches) {
        for (var base : chains.stream().filter(chain -> chain.sees(true)).toList()) {
          var rule = base.decide(base.rules(), packet, counts);
          if (rule.isEmpty() && base.dropsByPolicy()) {
            found.add("the policy of " + base.describe(base.name()));
          } else if (rule.isPresent() && rule.get().action() == Action.REFUSE) {
            found.add(FirewallListing.describe(node.host(), base, rule.get()));
          }
        }
      }
      return found.stream().findFirst();
    } catch (IOException e) {
      return Optional.empty();
    }
  }

  private static boolean letsPass(FilterRule rule) {
    return rule.action() == Action.ACCEPT || rule.action() == Action.RETURN;
  }

  private static Finding stopped(String effect, Optional<String> cause) {
    var advice =
        cause
            .map(
                "%s stops the packets. Before it, accept the traffic of the links skt*."::formatted)
            .orElse(
                "no rule of nftables or iptables explains it. Look at \"ip rule\", and at the"
                    + " daemon's log.");
    return finding(false, effect + ": " + advice);
  }

  /// A finding of this check.
  public static Finding finding(boolean passed, String detail) {
    return Finding.newBuilder().setCheck(CHECK).setPassed(passed).setDetail(detail).build();
  }
}
