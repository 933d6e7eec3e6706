package dev.skein.host.net;

import dev.skein.host.net.filter.FilterChain;
import dev.skein.host.net.filter.FilterRule;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/// Lets the traffic of our links pass other programs' chains. A packet must pass every table, so a
/// rule in our own can't overrule Docker's `FORWARD DROP` or firewalld. Our rules go into each
/// chain that refuses by default, and stay behind the administrator's rules, just before that
/// default.
///
/// Since version 2.2 firewalld lets nobody else write its table. Our links then join its zone
/// `trusted`, until its next reload.
public final class Firewall {

  /// Marks the packets for the host itself that [#openAll] and [#openTasks] accept. Of all that
  /// could tell them from others, `iptables` can list only a mark in a rule that `nft` wrote.
  public static final int ADMITTED = 0x5300_3003;

  /// The prefix of tasks' ports in the admin's bridges. With `br_netfilter` their frames pass the
  /// forward chains, which see only the bridge. So [#open] accepts the mark [#LAN] for this prefix.
  public static final String LAN_PORTS = "skl";

  /// Marks the frames that a bridge forwards from and to [#LAN_PORTS].
  public static final int LAN = 0x5300_4000;

  /// The prefix of the links to tasks.
  public static final String TASKS = "skt";

  /// The addresses at the far ends of those links.
  public static final String TASK_RANGE = "169.254.64.0/18";

  private static final String FORWARD = "forward";
  private static final String INPUT = "input";
  private static final String OUTPUT = "output";
  private static final int ATTEMPTS = 3;

  private static final Match ON_LAN =
      new Match("meta mark " + LAN, "-m mark --mark 0x%x".formatted(LAN));

  /// After a translation, an output chain still sees the link of the former destination.
  private static final Match TO_TASKS = new Match("ip daddr " + TASK_RANGE, "-d " + TASK_RANGE);

  private static final Pattern LEGACY_LINKS =
      Pattern.compile(
          "-A \\w+ -[io] (sk\\w+)\\+( -m mark --mark 0x%x)? -j ACCEPT".formatted(ADMITTED));

  /// The packets that one of our rules accepts, in the words of `nft` and of `iptables`.
  private record Match(String nft, String legacy) {
    static Match from(String prefix) {
      return new Match("iifname \"" + prefix + "*\"", "-i " + prefix + "+");
    }

    static Match to(String prefix) {
      return new Match("oifname \"" + prefix + "*\"", "-o " + prefix + "+");
    }

    static Match admitted(String prefix) {
      var links = from(prefix);
      return new Match(
          links.nft + " meta mark " + ADMITTED,
          links.legacy + " -m mark --mark 0x%x".formatted(ADMITTED));
    }
  }

  /// @param ipv6 whether the chains that see only IPv6 need it too
  /// @param matches none to remove our rules
  private record Opening(String hook, boolean ipv6, List<Match> matches) {}

  private Firewall() {}

  /// Accepts what is forwarded from and to the links whose names start with a prefix. Changes
  /// nothing where that is so already; call it again to follow a firewall's reload.
  public static void open(Namespace host, String prefix) throws IOException {
    var lan = new Opening(FORWARD, true, List.of(ON_LAN));
    apply(host, prefix, List.of(prefix.equals(LAN_PORTS) ? lan : forwarding(prefix, false)));
  }

  /// Like [#open] for [#TASKS], and also accepts what the host sends to tasks, and their packets
  /// for the host that have the mark [#ADMITTED].
  public static void openTasks(Namespace host) throws IOException {
    apply(
        host,
        TASKS,
        List.of(
            forwarding(TASKS, true),
            new Opening(INPUT, false, List.of(Match.admitted(TASKS))),
            new Opening(OUTPUT, false, List.of(TO_TASKS))));
  }

  /// Like [#open], and also accepts what the host sends into the links, and what they bring to the
  /// host with the mark [#ADMITTED].
  ///
  /// @return whether firewalld accepts their other packets too, so that the caller must drop them
  public static boolean openAll(Namespace host, String prefix) throws IOException {
    var chains =
        apply(
            host,
            prefix,
            List.of(
                forwarding(prefix, false),
                new Opening(INPUT, true, List.of(Match.admitted(prefix))),
                new Opening(OUTPUT, true, List.of(Match.to(prefix)))));
    return chains.stream().anyMatch(chain -> isFirewalld(chain) && chain.hook().equals(INPUT))
        && isTrusted(host, prefix);
  }

  private static Opening forwarding(String prefix, boolean ipv6) {
    return new Opening(FORWARD, ipv6, List.of(Match.from(prefix), Match.to(prefix)));
  }

  /// Removes all that was opened for a prefix.
  public static void close(Namespace host, String prefix) throws IOException {
    var hooks = List.of(FORWARD, INPUT, OUTPUT);
    var chains =
        apply(
            host, prefix, hooks.stream().map(hook -> new Opening(hook, true, List.of())).toList());
    if (chains.stream().anyMatch(Firewall::isFirewalld) && isTrusted(host, prefix)) {
      host.run("firewall-cmd", "--zone=trusted", "--remove-interface=" + prefix + "+");
    }
  }

  /// Returns a value that equals an earlier one only if no table of nftables has changed since, nor
  /// anything else that [FirewallListing] and the repairs of forwarding look at. Usually starts no
  /// program.
  public static Object version(Namespace host) {
    try (var kernel = new Nftables(host)) {
      var parts = new ArrayList<Object>();
      parts.add(kernel.generation());
      parts.add(host.setting(IpForwarding.SETTING));
      parts.add(Ipv6Forwarding.setting(host));
      for (var family : FirewallListing.LEGACY_FAMILIES) {
        parts.add(FirewallListing.legacy(host, family));
      }
      return parts;
    } catch (IOException e) {
      // The repair then runs, and names the part that fails.
      return new Object();
    }
  }

  /// Gives our rules in `iptables-legacy` the comment that they have in nftables.
  static FilterRule recognize(FilterRule rule) {
    var links = LEGACY_LINKS.matcher(rule.text());
    if (links.matches()) {
      return rule.with(0, FilterRule.OURS + links.group(1));
    } else if (rule.text().equals("-A FORWARD " + ON_LAN.legacy + " -j ACCEPT")) {
      return rule.with(0, FilterRule.OURS + LAN_PORTS);
    }
    return rule.text().equals("-A OUTPUT " + TO_TASKS.legacy + " -j ACCEPT")
        ? rule.with(0, FilterRule.OURS + TASKS)
        : rule;
  }

  /// Returns the chains at the openings' hooks.
  private static List<FilterChain> apply(Namespace host, String prefix, List<Opening> openings)
      throws IOException {
    var hooks = openings.stream().map(Opening::hook).collect(Collectors.toSet());
    for (var attempt = 1; ; attempt++) {
      var chains = FirewallListing.of(host, hooks);
      try {
        for (var opening : openings) {
          for (var chain : chains) {
            if (chain.hook().equals(opening.hook) && (opening.ipv6 || chain.sees(true))) {
              apply(host, prefix, chain, opening.matches);
            }
          }
        }
        return chains;
      } catch (IOException e) {
        // A chain's owner may change or delete it at any moment.
        if (attempt == ATTEMPTS) {
          throw e;
        }
      }
    }
  }

  private static void apply(Namespace host, String prefix, FilterChain chain, List<Match> wanted)
      throws IOException {
    var mine = chain.rules().stream().filter(rule -> isFor(prefix, rule)).toList();
    if (isFirewalld(chain) && !wanted.isEmpty()) {
      // It accepts answers and output by itself.
      var needed =
          chain.hook().equals(FORWARD) || (chain.hook().equals(INPUT) && !prefix.equals(TASKS));
      if (mine.isEmpty() && needed) {
        openFirewalld(host, chain, prefix, wanted);
      }
      return;
    }
    var before = chain.beforeDefault();
    var inPlace =
        before.reversed().stream()
            .takeWhile(FilterRule::isOurs)
            .filter(rule -> isFor(prefix, rule))
            .count();
    // Our rules stay in a chain that has opened, because a reload may soon close it again.
    if ((mine.isEmpty() && !chain.isClosed())
        || (mine.size() == wanted.size() && inPlace == wanted.size())) {
      return;
    }
    if (chain.legacy()) {
      var program = chain.family() + "tables-legacy -w ";
      for (var rule : mine) {
        host.run((program + rule.text().replaceFirst("-A", "-D")).split(" "));
      }
      var number = before.stream().filter(rule -> !isFor(prefix, rule)).count() + 1;
      for (var match : wanted) {
        var words = "-I %s %d %s -j ACCEPT".formatted(chain.name(), number++, match.legacy);
        host.run((program + words).split(" "));
      }
    } else {
      var command =
          before.size() == chain.rules().size()
              ? "add rule " + name(chain)
              : "insert rule %s position %d"
                  .formatted(name(chain), chain.rules().get(before.size()).handle());
      var script = new StringBuilder(accept(command, prefix, wanted));
      mine.forEach(rule ->
          script.append("delete rule %s handle %d\n".formatted(name(chain), rule.handle())));
      host.nft(script.toString());
    }
  }

  private static boolean isFor(String prefix, FilterRule rule) {
    return rule.comment().equals(FilterRule.OURS + prefix);
  }

  private static String name(FilterChain chain) {
    return String.join(" ", chain.family(), chain.table(), chain.name());
  }

  private static String accept(String command, String prefix, List<Match> matches) {
    return matches.stream()
        .map(match -> "%s %s counter accept %s\n".formatted(command, match.nft, comment(prefix)))
        .collect(Collectors.joining());
  }

  private static String comment(String prefix) {
    return "comment \"" + FilterRule.OURS + prefix + "\"";
  }

  private static boolean isFirewalld(FilterChain chain) {
    return name(chain).startsWith("inet firewalld filter_");
  }

  private static void openFirewalld(
      Namespace host, FilterChain chain, String prefix, List<Match> matches) throws IOException {
    // The administrator may have chosen another zone.
    if (zoneRules(host, prefix).stream().allMatch(rule -> rule.contains(comment(prefix)))) {
      try {
        host.nft(accept("insert rule " + name(chain), prefix, matches));
      } catch (IOException e) {
        if (!String.valueOf(e.getMessage()).contains("not permitted")) {
          throw e;
        }
        host.run("firewall-cmd", "--zone=trusted", "--add-interface=" + prefix + "+");
      }
    }
  }

  /// Reads the rules that bind the links to a zone, because `firewall-cmd` is slow to start.
  private static List<String> zoneRules(Namespace host, String prefix) throws IOException {
    return host.run("nft", "list table inet firewalld")
        .lines()
        .filter(line -> line.contains("iifname \"" + prefix + "*\""))
        .toList();
  }

  private static boolean isTrusted(Namespace host, String prefix) throws IOException {
    return zoneRules(host, prefix).stream().anyMatch(rule -> rule.endsWith("filter_IN_trusted"));
  }
}
