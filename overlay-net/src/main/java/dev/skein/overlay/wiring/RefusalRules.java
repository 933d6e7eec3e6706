package dev.skein.overlay.wiring;

import dev.skein.host.net.filter.FilterChain;
import dev.skein.host.net.filter.FilterCondition;
import dev.skein.host.net.filter.FilterRule;
import dev.skein.host.net.filter.FilterRule.Action;
import dev.skein.host.net.filter.Packet;
import dev.skein.model.tunnel.Tunnels;
import dev.skein.overlay.wiring.FirewallView.Base;
import dev.skein.overlay.wiring.StaticNftTable.Chain;
import dev.skein.proto.v1.FirewallBypass;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/// Enforces a [FirewallView] for the ports of tasks. Pure.
///
/// An input chain never sees a packet that the kernel translates for a task. A forward chain sees
/// it only afterwards, so it has the target port, or the port of a task on another node, and it
/// never sees the proxy's clients. These rules are copies of such chains that run before the
/// translation. In them, a condition about the destination port is a list of the ports that meet
/// it.
final class RefusalRules {

  /// After conntrack, and before the translations.
  private static final String HOOK = "filter hook prerouting priority -105";

  /// The kernel allows 16 jumps.
  private static final int DEPTH_MAX = 12;

  private static final int JUMPS_MAX = 2_000;
  static final List<String> OWN_LINKS =
      List.of("lo", HostNftRules.MESH_TUNNEL, Uplinks.PREFIX + "*", Tunnels.LINK_PREFIX + "*");

  private final Map<String, Chain> chains = new HashMap<>();
  private final List<InetAddress> nodes;
  private int jumps;

  /// @param firewall the input and forward chains
  /// @param nodes the addresses of the cluster's members
  RefusalRules(
      List<FilterChain> firewall,
      List<OpenPort> ports,
      List<InetAddress> nodes,
      FirewallBypass bypass) {
    this.nodes = nodes;
    var obeying = ports.stream().filter(port -> port.obeys(bypass)).toList();
    var bypassing = ports.stream().filter(port -> !port.obeys(bypass)).toList();
    for (var ipv4 : List.of(true, false)) {
      var view = new FirewallView(firewall, ipv4, bypass);
      for (var base : view.forwards) {
        copyRefusals(new Copy(base.strict(), ipv4, false), obeying);
        copyRefusals(new Copy(base.listed(), ipv4, true), bypassing);
      }
      var allowing = view.forwards.stream().map(Base::allowing).toList();
      if (view.obeysForwardDefault) {
        requireAccept(allowing, ipv4, obeying);
      }
      // Only IPv4 is translated.
      var unseen = obeying.stream().filter(port -> ipv4 && port.skipsInput()).toList();
      for (var base : view.inputs) {
        if (base.isClosed()) {
          var accepting = Stream.concat(Stream.of(base.strict()), allowing.stream());
          requireAccept(accepting.toList(), ipv4, unseen);
        } else {
          copyRefusals(new Copy(base.strict(), ipv4, false), unseen);
        }
      }
    }
  }

  /// None if nothing is refused.
  Map<String, Chain> chains() {
    return chains;
  }

  /// The first packet of a connection to a port, as a chain would see it without the translation.
  static Packet packet(
      FilterChain base, String protocol, int published, int target, Client client) {
    var forwarded = base.hook().equals("forward");
    var traits = new HashSet<>(Packet.FIRST);
    traits.add(forwarded ? "dnat" : "local");
    return new Packet(
        protocol,
        client.link,
        forwarded ? Uplinks.PREFIX + 2 : "",
        client.address,
        client.destination,
        Client.PORT,
        forwarded ? target : published,
        published,
        traits);
  }

  /// Where a connection comes from, and which address it has dialled.
  record Client(String link, InetAddress address, InetAddress destination) {
    static final int PORT = 49_152;
  }

  private void copyRefusals(Copy copy, List<OpenPort> ports) {
    var first = copy.of(ports);
    if (!copy.refused.isEmpty()) {
      chains.putAll(copy.made);
      enter(copy.ipv4, copy.refused, first.orElseThrow());
    }
  }

  /// Drops the clients that none of these chains accepts.
  private void requireAccept(List<FilterChain> accepting, boolean ipv4, List<OpenPort> ports) {
    if (ports.isEmpty()) {
      return;
    }
    var rules = new ArrayList<String>();
    for (var base : accepting) {
      var copy = new Copy(base, ipv4, false);
      copy.of(ports).ifPresent(first -> rules.add("jump " + first));
      chains.putAll(copy.made);
    }
    rules.add("drop");
    var name = "default_" + jumps++;
    chains.put(name, new Chain("", rules));
    enter(ipv4, ports, name);
  }

  /// Adds the base chain that leads new connections from outside to a copy.
  private void enter(boolean ipv4, Collection<OpenPort> ports, String copy) {
    var rules = new ArrayList<String>();
    rules.add("ct state != new accept");
    rules.add("meta nfproto != %s accept".formatted(ipv4 ? "ipv4" : "ipv6"));
    OWN_LINKS.forEach(link -> rules.add("iifname \"" + link + "\" accept"));
    rules.add("fib daddr type != local accept");
    var groups =
        ports.stream()
            .collect(
                Collectors.groupingBy(
                    port -> List.of(port.addresses(), port.forNodes()),
                    LinkedHashMap::new,
                    Collectors.toList()));
    for (var group : groups.values()) {
      var port = group.getFirst();
      var here = addresses(ipv4, "daddr", port.addresses());
      var strangers = port.forNodes() ? addresses(ipv4, "saddr !=", nodes) : "";
      if (port.addresses().isEmpty() || !here.isEmpty()) {
        rules.add(numbers(group) + here + strangers + "goto " + copy);
      }
    }
    chains.put("enter_" + copy, new Chain(HOOK, rules));
  }

  private static String addresses(boolean ipv4, String field, Collection<InetAddress> all) {
    var some =
        all.stream()
            .filter(address -> address instanceof Inet4Address == ipv4)
            .map(InetAddress::getHostAddress)
            .sorted()
            .toList();
    return some.isEmpty()
        ? ""
        : "%s %s %s ".formatted(family(ipv4), field, IpArguments.set(some.stream()));
  }

  private static String family(boolean ipv4) {
    return ipv4 ? "ip" : "ip6";
  }

  private static String numbers(Collection<OpenPort> ports) {
    var words = ports.stream().map(port -> port.protocol() + " . " + port.number()).sorted();
    return "meta l4proto . th dport " + IpArguments.set(words) + " ";
  }

  /// One base chain's copy for one address family. A rule that is not understood counts if it lets
  /// clients in. Only the chains for ports that bypass the firewall have such rules.
  private final class Copy {
    final Map<String, Chain> made = new HashMap<>();
    final Set<OpenPort> refused = new LinkedHashSet<>();
    final boolean ipv4;
    private final FilterChain base;
    private final boolean failsOpen;
    private final Client anybody;

    /// @param failsOpen whether a jump beyond the limits accepts
    Copy(FilterChain base, boolean ipv4, boolean failsOpen) {
      this.base = base;
      this.ipv4 = ipv4;
      this.failsOpen = failsOpen;
      var task = RuleDestinations.ofATask(ipv4);
      anybody = new Client("", task, task);
    }

    /// Returns the name of the chain's copy; empty if no rule concerns the ports.
    Optional<String> of(List<OpenPort> ports) {
      return of(base.rules(), ports, true, 0);
    }

    /// @param sure whether all jumps that lead here are understood
    private Optional<String> of(
        List<FilterRule> rules, List<OpenPort> ports, boolean sure, int depth) {
      var name = "copy_" + jumps++;
      var lines = new ArrayList<String>();
      var left = new ArrayList<>(ports);
      for (var rule : rules) {
        var certain = sure && rule.isUnderstood();
        var met = left.stream().filter(port -> concerns(rule, port)).toList();
        var matches = met.isEmpty() ? List.<String>of() : matches(rule);
        var verdict = matches.isEmpty() ? "" : verdict(rule, met, certain, depth);
        if (!verdict.isEmpty()) {
          var which = met.size() == ports.size() ? "" : numbers(met);
          matches.forEach(match -> lines.add(which + match + verdict));
          if (certain && matches.contains("") && rule.action() != Action.JUMP) {
            left.removeAll(new HashSet<>(met));
          }
        }
      }
      if (lines.isEmpty()) {
        return Optional.empty();
      }
      made.put(name, new Chain("", lines));
      return Optional.of(name);
    }

    /// Empty if the rule is left out.
    private String verdict(FilterRule rule, List<OpenPort> met, boolean certain, int depth) {
      return switch (rule.action()) {
        case CONTINUE -> "";
        case ACCEPT -> "accept";
        case RETURN -> "return";
        case REFUSE -> certain ? refuse(met) : "";
        case JUMP, GOTO -> {
          if (depth == DEPTH_MAX || jumps >= JUMPS_MAX) {
            yield failsOpen ? "accept" : "";
          }
          var jumping = rule.action() == Action.JUMP;
          yield of(base.rules(rule.target()), met, certain, depth + 1)
              .map(name -> (jumping ? "jump " : "goto ") + name)
              .orElse(jumping ? "" : "return");
        }
      };
    }

    private String refuse(List<OpenPort> ports) {
      refused.addAll(ports);
      return "drop";
    }

    /// Judges the conditions that are the same for all of a port's clients.
    private boolean concerns(FilterRule rule, OpenPort port) {
      if (rule.isOurs() || rule.action() == Action.CONTINUE) {
        return false;
      }
      var packet = packet(base, port.protocol(), port.published(), port.target(), anybody);
      return rule.conditions().stream()
          .allMatch(each -> !field(each).isEmpty() || each.admits(packet));
    }

    /// The other conditions as alternatives, because an old `nft` takes no wildcard in a set.
    private List<String> matches(FilterRule rule) {
      var matches = List.of("");
      for (var condition : rule.conditions()) {
        var field = field(condition);
        if (!field.isEmpty()) {
          var each =
              condition.values().stream()
                  .filter(value -> !field.startsWith("ip") || value.contains(":") != ipv4)
                  .map(value -> field.equals("iifname") ? "\"" + value + "\"" : value)
                  .map(value -> field + (condition.negated() ? " != " : " ") + value + " ");
          var ways =
              condition.negated() ? List.of(each.collect(Collectors.joining())) : each.toList();
          matches = product(matches, ways);
        }
      }
      return matches;
    }

    /// The words of `nft` for a condition that differs between clients; empty for all others.
    private String field(FilterCondition condition) {
      return switch (condition.field()) {
        case IN -> "iifname";
        case SOURCE -> family(ipv4) + " saddr";
        case SOURCE_PORT -> "th sport";
        case DESTINATION, ORIGINAL_DESTINATION -> family(ipv4) + " daddr";
        default -> "";
      };
    }
  }

  private static List<String> product(List<String> firsts, List<String> seconds) {
    return firsts.stream().flatMap(first -> seconds.stream().map(first::concat)).toList();
  }
}
