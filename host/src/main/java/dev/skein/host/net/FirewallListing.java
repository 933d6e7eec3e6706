package dev.skein.host.net;

import dev.skein.common.text.UserText;
import dev.skein.host.net.filter.FilterChain;
import dev.skein.host.net.filter.FilterRule;
import dev.skein.host.net.filter.IptablesRules;
import dev.skein.host.net.filter.NftRules;
import dev.skein.host.process.KernelText;
import dev.skein.host.process.Programs;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.IntStream;

/// Lists the filtering chains of other programs, in nftables and in `iptables-legacy`.
public final class FirewallListing {

  static final List<String> LEGACY_FAMILIES = List.of("ip", "ip6");

  private static final String OUR_TABLES = "skein_";
  private static final String NAME = "[\\w.-]+";
  private static final int ATTEMPTS = 3;
  private static final int RULE_CHARS = 200;
  private static final Pattern POLICY = Pattern.compile("(?m)^-P (\\w+) (\\w+)");

  private final Namespace host;
  private final boolean lastAttempt;
  private final Map<String, Map<String, List<FilterRule>>> tables = new HashMap<>();

  private FirewallListing(Namespace host, boolean lastAttempt) {
    this.host = host;
    this.lastAttempt = lastAttempt;
  }

  /// The base chains at some hooks, such as `forward`. Runs one program on a host without any.
  public static List<FilterChain> of(Namespace host, Set<String> hooks) throws IOException {
    for (var attempt = 1; ; attempt++) {
      try {
        return new FirewallListing(host, attempt == ATTEMPTS).chains(hooks);
      } catch (IOException e) {
        // A table's owner may change it between two listings.
        if (attempt == ATTEMPTS) {
          throw e;
        }
      }
    }
  }

  /// Names a rule, its chain and its table for the administrator.
  public static String describe(Namespace host, FilterChain base, FilterRule rule) {
    var text = rule.text().isEmpty() ? nftText(host, base, rule) : rule.text();
    return UserText.oneLine(
        "the rule \"%s\" of %s"
            .formatted(UserText.shortened(text, RULE_CHARS), base.describe(rule.chain())));
  }

  private static String nftText(Namespace host, FilterChain base, FilterRule rule) {
    var handle = "# handle " + rule.handle();
    try {
      return host.run("nft", "-a", "-s", "-t", "list table " + base.family() + " " + base.table())
          .lines()
          .filter(line -> line.startsWith("\t\t") && line.endsWith(handle))
          .map(String::strip)
          .findFirst()
          .orElse(handle);
    } catch (IOException e) {
      return handle;
    }
  }

  private List<FilterChain> chains(Set<String> hooks) throws IOException {
    var chains = new ArrayList<FilterChain>();
    for (var chain : NftRules.objects(host.run("nft", "-j", "list", "chains"), "chain")) {
      var family = NftRules.text(chain, "family");
      var table = NftRules.text(chain, "table");
      var name = NftRules.text(chain, "name");
      var hook = NftRules.text(chain, "hook");
      if (hooks.contains(hook)
          && !NftRules.text(chain, "type").equals("nat")
          && family.matches("ip|ip6|inet")
          && table.matches(NAME)
          && name.matches(NAME)
          && !table.startsWith(OUR_TABLES)) {
        var drops = NftRules.text(chain, "policy").equals("drop");
        var rules = tables.get(family + " " + table);
        if (rules == null) {
          rules = table(family, table, name.equals(hook.toUpperCase(Locale.ROOT)));
          tables.put(family + " " + table, rules);
        }
        chains.add(new FilterChain(family, table, name, hook, drops, false, rules));
      }
    }
    for (var family : LEGACY_FAMILIES) {
      var listing = legacy(host, family);
      var rules = IptablesRules.parse(listing);
      rules.values().forEach(each -> each.replaceAll(Firewall::recognize));
      for (var policy : POLICY.matcher(listing).results().toList()) {
        var hook = policy.group(1).toLowerCase(Locale.ROOT);
        if (hooks.contains(hook)) {
          var drops = policy.group(2).equals("DROP");
          chains.add(new FilterChain(family, "filter", policy.group(1), hook, drops, true, rules));
        }
      }
    }
    return chains;
  }

  /// `nft` does not show the matches that `iptables` has written, and `iptables` shows no handles.
  private Map<String, List<FilterRule>> table(String family, String table, boolean likeIptables)
      throws IOException {
    var sets = new HashMap<String, String>();
    var listed =
        NftRules.parse(
            host.run("nft", "-j", "-t", "list table " + family + " " + table),
            name -> sets.computeIfAbsent(name, _ -> set(family + " " + table, name)));
    var text = likeIptables ? iptables(family, table) : "";
    if (text.isEmpty()) {
      return listed;
    }
    var merged = new HashMap<>(listed);
    for (var chain : IptablesRules.parse(text).entrySet()) {
      var rules = chain.getValue();
      var same = listed.getOrDefault(chain.getKey(), List.of());
      if (same.size() == rules.size()) {
        merged.put(
            chain.getKey(),
            IntStream.range(0, rules.size())
                .mapToObj(i -> rules.get(i).with(same.get(i).handle(), rules.get(i).comment()))
                .toList());
      } else if (!lastAttempt) {
        throw new IOException("table " + table + " has changed");
      }
    }
    return merged;
  }

  /// Empty if `iptables` is missing, or can't read the table.
  private String iptables(String family, String table) {
    try {
      return family.equals("inet") ? "" : host.run(family + "tables-nft", "-t", table, "-S");
    } catch (IOException e) {
      return "";
    }
  }

  private String set(String table, String name) {
    try {
      return name.matches(NAME) ? host.run("nft", "-j", "list set " + table + " " + name) : "";
    } catch (IOException e) {
      // Its rule counts as not understood.
      return "";
    }
  }

  /// The table `filter` of `iptables-legacy`; empty, without running a program, if it is unused.
  static String legacy(Namespace host, String family) throws IOException {
    var names = "/proc/thread-self/net/" + family + "_tables_names";
    var used = host.call(() -> KernelText.contents(names)).lines().anyMatch("filter"::equals);
    var program = family + "tables-legacy";
    return used && Programs.find(program).isPresent() ? host.run(program, "-w", "-S") : "";
  }
}
