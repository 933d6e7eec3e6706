package dev.skein.overlay.wiring;

import dev.skein.host.net.Firewall;
import dev.skein.host.net.Namespace;
import dev.skein.host.net.NftBatch;
import dev.skein.host.net.Nftables;
import java.io.IOException;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// An nftables table that rarely changes, in the words of `nft`. Each change is one transaction
/// that rewrites only the chains that differ. Not thread-safe.
public final class StaticNftTable {

  private static final Pattern CHAIN = Pattern.compile("(?m)^\\s*chain ([\\w.-]+) \\{");
  private static final Pattern SET = Pattern.compile("(?ms)^\\tset \\S+ \\{.*?^\\t}");

  private final Namespace namespace;
  private final String table;
  private final Map<String, String> sets;
  private Map<String, Chain> applied = Map.of();

  /// The kernel's listing of the applied table; null until the first check after a change.
  private @Nullable String listed;

  /// The packet filter's version before the last repair; null if that is unknown or has failed.
  private @Nullable Object repaired;

  /// A chain.
  ///
  /// @param hook such as `nat hook output priority -100`; empty for a chain that others go to
  public record Chain(String hook, List<String> rules) {}

  public StaticNftTable(Namespace namespace, String name) {
    this(namespace, "inet", name);
  }

  StaticNftTable(Namespace namespace, String family, String name) {
    this(namespace, family, name, Map.of());
  }

  /// @param sets the definitions of sets, by name; each is created once a rule uses it
  StaticNftTable(Namespace namespace, String family, String name, Map<String, String> sets) {
    this.namespace = namespace;
    this.sets = sets;
    table = family + " " + name;
  }

  /// Makes the table hold these chains; with `check`, by [#repair] if any table has changed.
  public void apply(Map<String, Chain> chains, boolean check) throws IOException {
    var version = check ? Firewall.version(namespace) : null;
    if (version != null && !version.equals(repaired)) {
      repair(chains);
      repaired = version;
    } else {
      apply(chains);
    }
  }

  /// Makes the table hold these chains, by name.
  void apply(Map<String, Chain> chains) throws IOException {
    if (chains.equals(applied)) {
      return;
    }
    var changed = new HashMap<>(chains);
    changed.entrySet().removeAll(applied.entrySet());
    listed = null;
    try {
      write(chains, changed, applied.keySet());
    } catch (IOException e) {
      // Somebody may have removed the chains that the change builds on.
      repair(chains);
    }
  }

  /// Restores what was applied, if any table has changed.
  void restore() throws IOException {
    if (!applied.isEmpty()) {
      apply(applied, true);
    }
  }

  /// Works like [#apply], but looks at the kernel instead of trusting the last change.
  void repair(Map<String, Chain> chains) throws IOException {
    repaired = null;
    var found = list();
    if (!found.equals(listed) || !chains.equals(applied)) {
      write(chains, chains, CHAIN.matcher(found).results().map(match -> match.group(1)).toList());
      var written = list();
      listed =
          ruleCount(written) == chains.values().stream().mapToInt(chain -> chain.rules.size()).sum()
              ? written
              : null;
    }
  }

  /// Shows whether somebody flushed the table between our writing and listing it.
  private static long ruleCount(String listing) {
    return listing.lines().filter(line -> line.matches("\t\t(?!type )\\S.*")).count();
  }

  /// Leaves out the sets, whose elements come and go.
  private String list() {
    try {
      return SET.matcher(namespace.run("nft", "list table " + table)).replaceAll("");
    } catch (IOException e) {
      // The table is gone. Any other cause makes the next write fail too.
      return "";
    }
  }

  private void write(Map<String, Chain> all, Map<String, Chain> changed, Collection<String> before)
      throws IOException {
    var rules = script(table, changed);
    var script = new StringBuilder();
    sets.forEach((name, definition) -> {
      if (rules.contains("@" + name + " ")) {
        script.append(
            "add table %1$s\nadd set %1$s %2$s { %3$s }\n".formatted(table, name, definition));
      }
    });
    script.append(rules);
    for (var verb : List.of("flush", "delete")) {
      before.stream()
          .filter(name -> !all.containsKey(name))
          .forEach(name -> script.append("%s chain %s %s\n".formatted(verb, table, name)));
    }
    namespace.nft(script.toString());
    applied = all;
  }

  /// The commands that make a table hold these chains, beside any others.
  ///
  /// @param table its family and its name
  public static String script(String table, Map<String, Chain> chains) {
    var script = new StringBuilder("add table " + table + "\n");
    chains.forEach((name, chain) -> {
      var hook = chain.hook.isEmpty() ? "" : "{ type %s; policy accept; }".formatted(chain.hook);
      script.append(
          "add chain %1$s %2$s %3$s\nflush chain %1$s %2$s\n".formatted(table, name, hook));
    });
    chains.forEach((name, chain) ->
        chain.rules.forEach(
            rule -> script.append("add rule %s %s %s\n".formatted(table, name, rule))));
    return script.toString();
  }

  /// Starts no program for an `inet` table that is missing.
  void deleteIfPresent() throws IOException {
    applied = Map.of();
    try (var kernel = new Nftables(namespace)) {
      if (!kernel.chains(NftBatch.INET, table.substring(table.indexOf(' ') + 1)).isEmpty()) {
        delete();
      }
    }
  }

  public void delete() throws IOException {
    applied = Map.of();
    namespace.nft("add table %1$s\ndelete table %1$s".formatted(table));
  }
}
