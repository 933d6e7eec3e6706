package dev.skein.host.net;

import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import dev.skein.host.process.KernelText;
import dev.skein.host.process.Programs;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/// Lets the traffic of our links pass other programs' forward chains. A packet must pass every
/// table, so a rule in our own can't overrule Docker's `FORWARD DROP` or firewalld. Our two rules
/// go to the end of such a chain, where the administrator's rules come first.
///
/// Since version 2.2 firewalld lets nobody else write its table. Our links then join its zone
/// `trusted`, until its next reload.
public final class Firewall {

  /// Marks the packets for the host itself that [#openAll] accepts. Of all that could tell them
  /// from others, `iptables` can list only a mark in a rule that `nft` wrote.
  public static final int ADMITTED = 0x5300_3003;

  /// The prefix of tasks' ports in the admin's bridges. With `br_netfilter` their frames pass the
  /// forward chains, which see only the bridge. So [#open] accepts the mark [#LAN] for this prefix.
  public static final String LAN_PORTS = "skl";

  /// Marks the frames that a bridge forwards from and to [#LAN_PORTS].
  public static final int LAN = 0x5300_4000;

  private static final String OUR_TABLES = "skein_";
  private static final String LEGACY = "iptables-legacy";
  private static final String LEGACY_TABLES = "/proc/thread-self/net/ip_tables_names";

  /// Its chains accept by policy, but end with a rule that rejects.
  private static final String FIREWALLD = "inet firewalld filter_";

  private static final String FORWARD = "FORWARD";
  private static final String INPUT = "INPUT";

  private Firewall() {}

  /// Accepts what is forwarded from and to the links whose names start with a prefix. Changes
  /// nothing where that is so already; call it again to follow a firewall's reload.
  public static void open(Namespace host, String prefix) throws IOException {
    openHook(host, FORWARD, prefix);
  }

  /// Like [#open], and also accepts what the links bring to the host with the mark [#ADMITTED].
  ///
  /// @return whether firewalld accepts their other packets too, so that the caller must drop them
  public static boolean openAll(Namespace host, String prefix) throws IOException {
    openHook(host, FORWARD, prefix);
    return openHook(host, INPUT, prefix).contains(FIREWALLD + INPUT) && isTrusted(host, prefix);
  }

  /// Returns a value that equals an earlier one only if no table of nftables has changed since, nor
  /// anything else that [#openAll] and [IpForwarding#repair] look at. Usually starts no program.
  public static Object version(Namespace host) {
    try (var kernel = new Nftables(host)) {
      return List.of(
          kernel.generation(), legacyRules(host, ""), host.setting(IpForwarding.SETTING));
    } catch (IOException e) {
      // The repair then runs, and names the part that fails.
      return new Object();
    }
  }

  /// Returns the chains of nftables that needed it.
  private static List<String> openHook(Namespace host, String hook, String prefix)
      throws IOException {
    var chains = forEachChain(host, hook, prefix, true, chain -> open(host, hook, chain, prefix));
    var legacy = legacyRules(host, hook);
    for (var rule : legacyAccepts(hook, prefix)) {
      if (legacy.contains("-P " + hook + " DROP") && !legacy.contains(rule)) {
        host.run((LEGACY + " -w -A " + rule).split(" "));
      }
    }
    return chains;
  }

  /// As `iptables` lists them.
  private static List<String> legacyAccepts(String hook, String prefix) {
    if (prefix.equals(LAN_PORTS)) {
      return List.of("%s -m mark --mark 0x%x -j ACCEPT".formatted(hook, LAN));
    }
    var matches =
        hook.equals(INPUT) ? List.of("-i %s+ -m mark --mark 0x%x") : List.of("-i %s+", "-o %s+");
    return matches.stream()
        .map(match -> hook + " " + match.formatted(prefix, ADMITTED) + " -j ACCEPT")
        .toList();
  }

  private static void open(Namespace host, String hook, String chain, String prefix)
      throws IOException {
    if (!handles(host, chain, prefix).isEmpty()) {
      return;
    }
    if (chain.startsWith(FIREWALLD)) {
      openFirewalld(host, hook, chain, prefix);
    } else {
      accept(host, hook, "add rule " + chain, prefix);
    }
  }

  private static void accept(Namespace host, String hook, String command, String prefix)
      throws IOException {
    var links = "\"" + prefix + "*\"";
    var rule = command + " %s counter accept " + comment(prefix) + "\n";
    if (prefix.equals(LAN_PORTS)) {
      host.nft(rule.formatted("meta mark " + LAN));
      return;
    }
    host.nft(
        hook.equals(INPUT)
            ? rule.formatted("iifname " + links + " meta mark " + ADMITTED)
            : rule.formatted("iifname " + links) + rule.formatted("oifname " + links));
  }

  private static void openFirewalld(Namespace host, String hook, String chain, String prefix)
      throws IOException {
    // The administrator may have chosen another zone.
    if (zoneRules(host, prefix).stream().allMatch(rule -> rule.contains(comment(prefix)))) {
      try {
        accept(host, hook, "insert rule " + chain, prefix);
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

  /// Undoes [#open].
  public static void close(Namespace host, String prefix) throws IOException {
    closeHook(host, FORWARD, prefix);
  }

  /// Undoes [#openAll].
  public static void closeAll(Namespace host, String prefix) throws IOException {
    closeHook(host, FORWARD, prefix);
    closeHook(host, INPUT, prefix);
  }

  private static void closeHook(Namespace host, String hook, String prefix) throws IOException {
    forEachChain(host, hook, prefix, false, chain -> close(host, chain, prefix));
    var legacy = legacyRules(host, hook);
    for (var rule : legacyAccepts(hook, prefix)) {
      if (legacy.contains(rule)) {
        host.run((LEGACY + " -w -D " + rule).split(" "));
      }
    }
  }

  private static void close(Namespace host, String chain, String prefix) throws IOException {
    for (var handle : handles(host, chain, prefix)) {
      host.nft("delete rule " + chain + " handle " + handle);
    }
    if (chain.startsWith(FIREWALLD) && isTrusted(host, prefix)) {
      host.run("firewall-cmd", "--zone=trusted", "--remove-interface=" + prefix + "+");
    }
  }

  private interface ChainChange {
    void apply(String chain) throws IOException;
  }

  /// Changes each chain of a hook. A chain's owner may delete it at any moment; a deleted chain
  /// neither drops packets nor holds our rules, so that is no error.
  private static List<String> forEachChain(
      Namespace host, String hook, String prefix, boolean closedOnly, ChainChange change)
      throws IOException {
    // Of routed packets, only IPv4 is forwarded.
    var families = hook.equals(INPUT) || prefix.equals(LAN_PORTS) ? "(ip|ip6|inet)" : "(ip|inet)";
    var chains = chains(host, hook, families, closedOnly);
    for (var chain : chains) {
      try {
        change.apply(chain);
      } catch (IOException e) {
        if (chains(host, hook, families, closedOnly).contains(chain)) {
          throw e;
        }
      }
    }
    return chains;
  }

  /// The chains of other programs, each as `FAMILY TABLE CHAIN`.
  private static List<String> chains(
      Namespace host, String hook, String families, boolean closedOnly) throws IOException {
    var chains = new ArrayList<String>();
    var listing = JsonParser.parseString(host.run("nft", "-j", "list", "chains"));
    for (var element : listing.getAsJsonObject().getAsJsonArray("nftables")) {
      var chain = element.getAsJsonObject().getAsJsonObject("chain");
      if (chain != null
          && text(chain, "hook").equalsIgnoreCase(hook)
          && !text(chain, "table").startsWith(OUR_TABLES)) {
        var name =
            String.join(" ", text(chain, "family"), text(chain, "table"), text(chain, "name"));
        var closed = text(chain, "policy").equals("drop") || name.equals(FIREWALLD + hook);
        if (name.matches(families + "( [\\w.-]+){2}") && (closed || !closedOnly)) {
          chains.add(name);
        }
      }
    }
    return chains;
  }

  private static String text(JsonObject object, String member) {
    return object.has(member) ? object.get(member).getAsString() : "";
  }

  private static List<String> handles(Namespace host, String chain, String prefix)
      throws IOException {
    return host.run("nft", "-a", "list chain " + chain)
        .lines()
        .filter(line -> line.contains(comment(prefix)))
        .map(line -> line.substring(line.lastIndexOf(' ') + 1))
        .toList();
  }

  private static String comment(String prefix) {
    return "comment \"skein " + prefix + "\"";
  }

  /// @param hook empty for all chains
  private static String legacyRules(Namespace host, String hook) throws IOException {
    var used =
        host.call(() -> KernelText.contents(LEGACY_TABLES)).lines().anyMatch("filter"::equals);
    return used && Programs.find(LEGACY).isPresent()
        ? host.run((LEGACY + " -w -S " + hook).split(" "))
        : "";
  }
}
