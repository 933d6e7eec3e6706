package dev.skein.overlay.wiring;

import dev.skein.host.net.filter.FilterChain;
import dev.skein.host.net.filter.FilterCondition;
import dev.skein.host.net.filter.FilterRule;
import dev.skein.host.net.filter.FilterRule.Action;
import dev.skein.host.net.filter.Packet;
import dev.skein.model.tunnel.Tunnels;
import dev.skein.overlay.wiring.StaticNftTable.Chain;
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

/// Makes the refusals of the host's firewall hold for the ports of tasks. Pure.
///
/// A forward chain sees a client's packet only after its translation, so it has the target port, or
/// the port of a task on another node, and it never sees the proxy's clients. These rules are a
/// copy of such a chain that runs before the translation. In it, a condition about the destination
/// port is a list of the ports whose published or target number meets it. The chain's default is
/// left out, unless the daemon must not bypass it.
final class RefusalRules {

  /// After conntrack, and before the translations.
  private static final String HOOK = "filter hook prerouting priority -105";

  /// The kernel allows 16 jumps.
  private static final int DEPTH_MAX = 12;

  private static final int JUMPS_MAX = 2_000;
  private static final List<String> OWN_LINKS =
      List.of("lo", HostNftRules.MESH_TUNNEL, Uplinks.PREFIX + "*", Tunnels.LINK_PREFIX + "*");

  /// A rule that is not understood, and may let clients past a refusal.
  record Doubt(FilterChain base, FilterRule rule) {}

  private final Map<String, Chain> chains = new HashMap<>();
  private final Set<Doubt> doubts = new LinkedHashSet<>();
  private final List<InetAddress> nodes;
  private int jumps;

  /// @param firewall the input and forward chains
  /// @param nodes the addresses of the cluster's members
  /// @param strict whether a port needs an accepting rule if a chain refuses by default
  RefusalRules(
      List<FilterChain> firewall, List<OpenPort> ports, List<InetAddress> nodes, boolean strict) {
    this.nodes = nodes;
    for (var ipv4 : List.of(true, false)) {
      var seeing = firewall.stream().filter(base -> base.sees(ipv4)).toList();
      for (var base : seeing) {
        if (strict || base.hook().equals("forward")) {
          var copy = new Copy(base, ipv4, false);
          var first = copy.of(ports);
          if (!copy.refused.isEmpty()) {
            chains.putAll(copy.made);
            enter(ipv4, copy.refused, first.orElseThrow());
          }
        }
      }
      var closed = seeing.stream().filter(FilterChain::isClosed).toList();
      if (strict && !closed.isEmpty() && !ports.isEmpty()) {
        requireConsent(closed, ipv4, ports);
      }
    }
  }

  /// None if nothing is refused.
  Map<String, Chain> chains() {
    return chains;
  }

  Set<Doubt> doubts() {
    return doubts;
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

  private void requireConsent(List<FilterChain> closed, boolean ipv4, List<OpenPort> ports) {
    var rules = new ArrayList<String>();
    for (var base : closed) {
      var copy = new Copy(base, ipv4, true);
      copy.of(ports).ifPresent(first -> rules.add("jump " + first));
      chains.putAll(copy.made);
    }
    rules.add("drop");
    var name = "consent_" + family(ipv4);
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
  /// clients in, so that the copy never refuses what the original accepts.
  private final class Copy {
    final Map<String, Chain> made = new HashMap<>();
    final Set<OpenPort> refused = new LinkedHashSet<>();
    private final FilterChain listed;
    private final FilterChain base;
    private final boolean ipv4;
    private final boolean forConsent;
    private final Client anybody;
    private final Map<FilterRule, List<OpenPort>> exceptions = new LinkedHashMap<>();

    /// @param forConsent whether only a rule that is understood may accept
    Copy(FilterChain listed, boolean ipv4, boolean forConsent) {
      this.listed = listed;
      base = RuleDestinations.asMeant(listed, ipv4);
      this.ipv4 = ipv4;
      this.forConsent = forConsent;
      var task = RuleDestinations.ofATask(ipv4);
      anybody = new Client("", task, task);
    }

    /// Returns the name of the chain's copy; empty if no rule concerns the ports.
    Optional<String> of(List<OpenPort> ports) {
      return of(base.beforeDefault(), ports, true, 0);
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
      exceptions.keySet().removeIf(rule -> rule.action() == Action.RETURN && rules.contains(rule));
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
        case ACCEPT, RETURN -> {
          if (!certain) {
            exceptions.put(rule, met);
          }
          yield rule.action() == Action.RETURN ? "return" : certain || !forConsent ? "accept" : "";
        }
        case REFUSE -> certain ? refuse(met) : "";
        case JUMP, GOTO -> {
          if (depth == DEPTH_MAX || jumps >= JUMPS_MAX) {
            exceptions.put(rule, met);
            yield forConsent ? "" : "accept";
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
      exceptions.forEach((rule, met) -> {
        if (met.stream().anyMatch(ports::contains)) {
          doubts.add(new Doubt(listed, rule));
        }
      });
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
