package dev.skein.chaos.fault;

import java.util.Collection;
import java.util.List;
import java.util.stream.Collectors;

/// A fault's table of nftables rules. Its chains come before and after all others, so they see
/// local and forwarded packets alike, with the addresses that these have on the wire. Pure.
///
/// @param peers IPv4 and IPv6 addresses
/// @param exempt rules that come first, with `%1$s` for `iifname` or `oifname`
/// @param verdict what follows the match of a peer's address
record PacketFilter(
    Collection<String> peers, Direction direction, List<String> exempt, String verdict) {

  enum Direction {
    IN,
    OUT,
    BOTH
  }

  /// The script that creates the table, or replaces it in one step.
  String script(String table) {
    return "add table inet %1$s\ndelete table inet %1$s\ntable inet %1$s {\n%2$s%3$s}\n"
        .formatted(
            table,
            direction == Direction.OUT ? "" : chain("prerouting", -350, "iifname", "saddr"),
            direction == Direction.IN ? "" : chain("postrouting", 350, "oifname", "daddr"));
  }

  private String chain(String hook, int priority, String link, String end) {
    var chain = new StringBuilder();
    chain.append(
        "  chain %1$s {\n    type filter hook %1$s priority %2$d;\n".formatted(hook, priority));
    exempt.forEach(rule -> chain.append("    %s accept\n".formatted(rule.formatted(link))));
    for (var family : List.of("ip", "ip6")) {
      var addresses =
          peers.stream()
              .filter(address -> address.contains(":") == family.equals("ip6"))
              .distinct()
              .collect(Collectors.joining(", "));
      if (!addresses.isEmpty()) {
        chain.append("    %s %s { %s } %s\n".formatted(family, end, addresses, verdict));
      }
    }
    return chain.append("  }\n").toString();
  }
}
