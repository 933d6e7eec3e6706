package dev.skein.overlay.tunnel;

import static dev.skein.overlay.tunnel.TunnelTraffic.INSIDE;
import static dev.skein.overlay.tunnel.TunnelTraffic.PROBING;

import dev.skein.host.net.Namespace;
import dev.skein.overlay.wiring.IpArguments;
import java.io.IOException;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.StringJoiner;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// The tunnel's routing rules and routes. Behind each peer's route lies an `unreachable` one, which
/// outlives the link. Not thread-safe.
final class TunnelRoutes {

  /// How long TCP retransmits. Rules and `unreachable` routes stay that long after their peer or
  /// port has gone, and so also bridge a daemon's start, when it does not know all ports yet.
  static final Duration LINGER = Duration.ofMinutes(16);

  /// Tells our routes from those of other programs.
  private static final String OURS = " protocol 83";

  /// When systemd-networkd starts, it deletes all rules of others but those with this protocol.
  private static final String LASTING = " protocol kernel";

  /// Ours are the lasting rules with our priorities.
  private static final Pattern RULE = Pattern.compile("(?m)^(9[1-9]):(.*) proto 2\\b");

  /// Finds the selectors that make a [TunnelTraffic.Rule]'s key.
  private static final Pattern SELECTOR =
      Pattern.compile(" (to|fwmark|ipproto|[sd]port) (?:ipproto-)?(\\S+)");

  private static final Pattern UNREACHABLE = Pattern.compile("(?m)^unreachable (\\S+)");
  private static final Pattern ROUTE =
      Pattern.compile("(?m)^(\\S+) dev .* src (\\S+) .*mtu lock (\\d+)");
  private static final Pattern PROBES = Pattern.compile("(?m)^default dev (\\S+) .*src (\\S+)");

  private final Namespace host;
  private final Map<String, Long> unwantedSince = new HashMap<>();
  private List<?> sealed = List.of();

  /// Null while the kernel's routes are unknown.
  private @Nullable Map<InetAddress, Integer> routed;

  private List<InetAddress> former = List.of();

  TunnelRoutes(Namespace host) {
    this.host = host;
  }

  /// Makes the next steps look at the kernel.
  void forget() {
    sealed = List.of();
    routed = null;
  }

  /// Keeps the traffic from all other ways. Needs no link.
  void seal(TunnelTraffic traffic, long nowNanos) throws IOException {
    var wanted = List.of(traffic.rules(true), traffic.rules(false), traffic.own(), traffic.peers());
    Predicate<Long> expired = since -> nowNanos - since >= LINGER.toNanos();
    if (wanted.equals(sealed) && unwantedSince.values().stream().noneMatch(expired)) {
      return;
    }
    sealed = List.of();
    var routes = new LinkedHashMap<String, String>();
    traffic.peers().forEach(peer -> routes.put(unreachable(peer), ""));
    var found =
        UNREACHABLE
            .matcher(listRoutes())
            .results()
            .map(it -> IpArguments.address(it.group(1)))
            .toList();
    var names = new HashSet<>(found.stream().map(TunnelRoutes::unreachable).toList());
    change("route", "-4", routes, names, nowNanos);
    former =
        found.stream().filter(it -> unwantedSince.containsKey("-4" + unreachable(it))).toList();
    var families = new HashSet<Boolean>();
    traffic.own().forEach(address -> families.add(address instanceof Inet4Address));
    traffic.peers().forEach(address -> families.add(address instanceof Inet4Address));
    for (var ipv4 : families) {
      var rules = new LinkedHashMap<String, String>();
      for (var rule : traffic.rules(ipv4)) {
        rules.put("pref " + rule.priority() + " " + rule.key(), rule.rest());
      }
      var family = ipv4 ? "-4" : "-6";
      change("rule", family, rules, names(listRules(family)), nowNanos);
    }
    // Another program has deleted these.
    unwantedSince.values().removeIf(expired);
    sealed = wanted;
  }

  /// The addresses that are no peer's any more, and whose `unreachable` routes [linger][#LINGER].
  List<InetAddress> formerPeers() {
    return former;
  }

  /// @param wanted the words that name each object, and the further words that make it
  private void change(
      String kind, String family, Map<String, String> wanted, Set<String> found, long nowNanos)
      throws IOException {
    var script = new StringBuilder();
    var protocol = kind.equals("rule") ? LASTING : OURS;
    wanted.forEach((name, rest) -> {
      unwantedSince.remove(family + name);
      if (!found.remove(name)) {
        script.append("%s add %s %s%s\n".formatted(kind, name, rest, protocol));
      }
    });
    for (var name : found) {
      if (nowNanos - unwantedSince.computeIfAbsent(family + name, _ -> nowNanos)
          >= LINGER.toNanos()) {
        unwantedSince.remove(family + name);
        script.append("%s delete %s%s\n".formatted(kind, name, protocol));
      }
    }
    if (!script.isEmpty() && kind.equals("rule")) {
      host.feed(script.toString(), "ip", family, "-batch", "-");
    } else {
      host.ip(script.toString().lines().toList());
    }
  }

  /// Leads each peer's address into the link.
  ///
  /// @param mtus by address; a negative one is a guess, which changes no route that exists
  void lead(String link, List<InetAddress> own, Map<InetAddress, Integer> mtus) throws IOException {
    if (mtus.equals(routed)) {
      return;
    }
    routed = null;
    var found = new HashMap<InetAddress, Integer>();
    var listing = listRoutes();
    for (var match : ROUTE.matcher(listing).results().toList()) {
      // The node may have moved to another address.
      if (own.contains(IpArguments.address(match.group(2)))) {
        found.put(IpArguments.address(match.group(1)), Integer.valueOf(match.group(3)));
      }
    }
    var commands = new ArrayList<String>();
    var route = "route replace %s dev " + link + " src %s table %d metric 1" + OURS;
    // The kernel would announce even a replacement that changes nothing.
    var probing = PROBES.matcher(listing).results().filter(match -> match.group(1).equals(link));
    var sources = probing.map(match -> IpArguments.address(match.group(2))).toList();
    for (var from : own) {
      if (source(own, from).equals(Optional.of(from)) && !sources.contains(from)) {
        var all = from instanceof Inet4Address ? "0.0.0.0/0" : "::/0";
        commands.add(route.formatted(all, from.getHostAddress(), PROBING));
      }
    }
    mtus.forEach((to, mtu) -> {
      var present = found.remove(to);
      var from = source(own, to);
      if (from.isPresent() && (present == null || (mtu > 0 && !mtu.equals(present)))) {
        var words = route.formatted(to.getHostAddress(), from.get().getHostAddress(), INSIDE);
        // Without the lock, the kernel would apply the MTU to WireGuard's own route too.
        commands.add(words + " mtu lock " + Math.abs(mtu));
      }
    });
    for (var to : found.keySet()) {
      commands.add("route delete %s dev %s table %d".formatted(to.getHostAddress(), link, INSIDE));
    }
    host.ip(commands);
    routed = mtus;
  }

  /// The address from which this node sends to another; empty if it has none of that family.
  static Optional<InetAddress> source(List<InetAddress> own, InetAddress to) {
    return own.stream().filter(from -> from.getClass() == to.getClass()).findFirst();
  }

  /// Removes all rules and routes.
  void remove() throws IOException {
    forget();
    remove("-4");
    if (host.call(() -> Files.exists(Path.of("/proc/sys/net/ipv6")))) {
      remove("-6");
    }
    unwantedSince.clear();
  }

  private void remove(String family) throws IOException {
    var script = new StringBuilder();
    RULE.matcher(listRules(family))
        .results()
        .forEach(rule -> script.append("rule delete pref " + rule.group(1) + LASTING + "\n"));
    script.append("route flush table all" + OURS + "\n");
    host.feed(script.toString(), "ip", family, "-batch", "-");
  }

  private static String unreachable(InetAddress address) {
    return "unreachable %s table %d metric 2".formatted(address.getHostAddress(), INSIDE);
  }

  private String listRoutes() throws IOException {
    return host.ip(List.of("route show table all" + OURS));
  }

  private String listRules(String family) throws IOException {
    return host.run("ip", "-N", "-details", family, "rule");
  }

  private static Set<String> names(String rules) {
    var names = new HashSet<String>();
    for (var match : RULE.matcher(rules).results().toList()) {
      var key = new StringJoiner(" ", "pref " + match.group(1) + " ", "");
      for (var selector : SELECTOR.matcher(match.group(2)).results().toList()) {
        var kind = selector.group(1);
        var value = selector.group(2);
        key.add(kind).add(kind.equals("to") ? IpArguments.address(value).getHostAddress() : value);
      }
      names.add(key.toString());
    }
    return names;
  }
}
