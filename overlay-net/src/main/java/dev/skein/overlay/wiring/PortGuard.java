package dev.skein.overlay.wiring;

import dev.skein.common.net.NumericAddress;
import dev.skein.host.net.Firewall;
import dev.skein.host.net.FirewallListing;
import dev.skein.host.net.filter.FilterChain;
import dev.skein.host.net.filter.FilterRule;
import dev.skein.host.process.KernelText;
import dev.skein.model.tunnel.Tunnels;
import dev.skein.overlay.table.NetworkTable;
import dev.skein.overlay.wiring.RefusalRules.Client;
import dev.skein.proto.v1.FirewallBypass;
import dev.skein.proto.v1.HostFirewall;
import dev.skein.proto.v1.HostFirewallPolicy;
import dev.skein.proto.v1.NetworkPeer;
import dev.skein.proto.v1.NodeDescription;
import dev.skein.proto.v1.NodeFirewall;
import java.io.IOException;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.net.NetworkInterface;
import java.util.ArrayList;
import java.util.Collection;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Follows the host's firewall, and keeps [RefusalRules] in the kernel. Their tables exist only
/// while they refuse something, and stay while the daemon is stopped. Thread-safe.
public final class PortGuard {

  /// Reserved for documentation, so no rule means it.
  static final InetAddress STRANGER = InetAddress.ofLiteral("198.51.100.199");

  /// Each kind has its own table, because a starting daemon learns them at different times.
  public enum Kind {
    /// The ports that the routing mesh serves.
    MESH,
    /// Those that the node translates for its tasks.
    TASKS
  }

  private final Underlay node;
  private final Supplier<NetworkTable> table;
  private final EnumMap<Kind, Part> parts = new EnumMap<>(Kind.class);

  private final Map<String, HostFirewallPolicy> policies = new ConcurrentHashMap<>();
  private volatile FirewallBypass bypass = FirewallBypass.FIREWALL_BYPASS_BY_EXCEPTION;
  private volatile HostFirewall verdicts = HostFirewall.getDefaultInstance();
  private volatile NodeFirewall report = NodeFirewall.getDefaultInstance();
  private List<FilterChain> firewall = List.of();

  /// The packet filter's version before it was listed; null before the first listing.
  private @Nullable Object listed;

  private static final class Part {
    final StaticNftTable rules;
    List<OpenPort> ports = List.of();

    /// All that the rules in the kernel depend on.
    List<Object> applied = List.of();

    Part(StaticNftTable rules) {
      this.rules = rules;
    }
  }

  PortGuard(Underlay node, Supplier<NetworkTable> table) {
    this.node = node;
    this.table = table;
  }

  /// Takes the daemon's setting. Call it before all else.
  public void setBypass(FirewallBypass setting) {
    bypass = setting;
  }

  /// Sets a task's policy for the next [#set], and returns whether it has changed.
  public boolean setPolicy(String taskId, @Nullable HostFirewallPolicy policy) {
    var before = policy == null ? policies.remove(taskId) : policies.put(taskId, policy);
    return !Objects.equals(before, policy);
  }

  @Nullable HostFirewallPolicy policy(String taskId) {
    return policies.get(taskId);
  }

  /// Sets the ports of a kind. Blocks until the kernel guards them.
  public synchronized void set(Kind kind, Collection<OpenPort> ports) throws IOException {
    var part = part(kind);
    part.ports = ports.stream().filter(OpenPort::isRemote).distinct().toList();
    if (listed == null && !part.ports.isEmpty()) {
      list();
    }
    apply(part, false);
  }

  private Part part(Kind kind) {
    var name = "skein_%s_%s_refusals".formatted(node.tag(), kind == Kind.MESH ? "mesh" : "tasks");
    return parts.computeIfAbsent(kind, _ -> new Part(new StaticNftTable(node.host(), name)));
  }

  /// Follows the firewall and restores the rules. Starts no program unless a table has changed.
  public synchronized void repair() throws IOException {
    if (!node.address().isLoopbackAddress()
        || parts.values().stream().anyMatch(part -> !part.ports.isEmpty())) {
      list();
      for (var part : parts.values()) {
        apply(part, true);
      }
    } else {
      listed = null;
    }
  }

  private void list() throws IOException {
    var version = Firewall.version(node.host());
    if (!version.equals(listed)) {
      var now = FirewallListing.of(node.host(), Set.of("input", "forward"));
      if (!now.equals(firewall)) {
        var found = judge(now);
        var never = bypass == FirewallBypass.FIREWALL_BYPASS_NEVER;
        report = new FirewallReport(found).build().setForbidden(never).build();
        verdicts = HostFirewall.newBuilder().addAllChains(found.chains()).setBypass(bypass).build();
        firewall = now;
      }
      listed = version;
    }
  }

  private FirewallVerdicts judge(List<FilterChain> chains) throws IOException {
    return new FirewallVerdicts(
        new FirewallView(chains, true, bypass), new Client(outerLink(), STRANGER, node.address()));
  }

  /// The link of the default route, or else that of the node's address.
  String outerLink() throws IOException {
    return node.host()
        .call(() -> {
          var own = NetworkInterface.getByInetAddress(node.address());
          return KernelText.contents("/proc/thread-self/net/route")
              .lines()
              .filter(line -> line.matches("\\S+\t0{8}\t(\\S+\t){5}0{8}\t.*"))
              .map(line -> line.substring(0, line.indexOf('\t')))
              .findFirst()
              .orElse(own == null ? "" : own.getName());
        });
  }

  private void apply(Part part, boolean check) throws IOException {
    var peers = table.get().peers();
    var inputs = List.<Object>of(firewall, part.ports, peers);
    if (inputs.equals(part.applied)) {
      if (check) {
        part.rules.restore();
      }
      return;
    }
    var wanted = new RefusalRules(firewall, part.ports, addresses(peers.values()), bypass);
    part.applied = List.of();
    if (wanted.chains().isEmpty()) {
      part.rules.deleteIfPresent();
    } else {
      part.rules.repair(wanted.chains());
    }
    part.applied = inputs;
  }

  static List<InetAddress> addresses(Collection<NetworkPeer> peers) {
    return peers.stream()
        .flatMap(peer -> Stream.of(peer.getAddr(), peer.getAdvertiseAddr()))
        .flatMap(text -> NumericAddress.parse(text).stream())
        .toList();
  }

  /// Adds what the firewall does to published ports. Does not block.
  public void describe(NodeDescription.Builder description) {
    var ports = report;
    if (ports.getBypassedCount() + ports.getClosedToProxyCount() > 0) {
      description.setFirewall(ports);
    }
    var chains = verdicts;
    if (chains.getChainsCount() > 0) {
      description.setHostFirewall(chains);
    }
  }

  /// Names the rules that Skein can't interpret, and says what follows for which port.
  public synchronized List<String> doubts(int countMax) throws IOException {
    var judged = judge(firewall);
    var first = new LinkedHashMap<FirewallVerdicts.Doubt, OpenPort>();
    parts.values().stream()
        .flatMap(part -> part.ports.stream())
        .filter(port -> !port.forNodes())
        .forEach(port ->
            judged
                .doubts(port, port.obeys(bypass) && port.skipsInput())
                .forEach(doubt -> first.putIfAbsent(doubt, port)));
    return first.entrySet().stream()
        .limit(countMax)
        .map(entry -> describe(entry.getKey(), entry.getValue()))
        .toList();
  }

  private String describe(FirewallVerdicts.Doubt doubt, OpenPort port) {
    return "Skein can't interpret %s, so %s. Write the rule with addresses, interfaces and ports only."
        .formatted(
            FirewallListing.describe(node.host(), doubt.base(), doubt.rule()),
            (port.obeys(bypass)
                    ? "the clients that it admits can't reach port %d/%s"
                    : "port %d/%s, which bypasses the firewall, may be open to all clients")
                .formatted(port.published(), port.protocol()));
  }

  /// Tells which refusals also stop what other nodes send to this node's replicas. A forward chain
  /// sees those packets with the replica's own port.
  ///
  /// @param isEncrypted whether the other nodes' proxies come through the tunnel
  public synchronized List<String> refusalsOfPeers(boolean isEncrypted, int countMax)
      throws IOException {
    var others = new HashMap<>(table.get().peers());
    others.remove(node.nodeId());
    if (others.isEmpty()) {
      return List.of();
    }
    list();
    var link = isEncrypted ? Tunnels.LINK_PREFIX + node.tag() : outerLink();
    var clients = new ArrayList<Client>();
    clients.add(new Client(HostNftRules.MESH_TUNNEL, STRANGER, node.address()));
    addresses(others.values()).forEach(peer -> clients.add(new Client(link, peer, node.address())));
    return part(Kind.TASKS).ports.stream()
        .filter(OpenPort::forNodes)
        .flatMap(port -> refusalOf(port, clients).stream())
        .distinct()
        .limit(countMax)
        .toList();
  }

  private Optional<String> refusalOf(OpenPort port, List<Client> clients) {
    for (var chain : firewall.stream().filter(each -> each.hook().equals("forward")).toList()) {
      for (var client : clients) {
        var ipv4 = client.address() instanceof Inet4Address;
        var base = RuleDestinations.asApplied(chain, ipv4);
        var packet =
            RefusalRules.packet(base, port.protocol(), port.published(), port.target(), client);
        var refusal =
            base.decide(base.beforeDefault(), packet, rule -> !rule.isOurs() && rule.isUnderstood())
                .filter(rule -> rule.action() == FilterRule.Action.REFUSE);
        if (refusal.isPresent() && base.sees(ipv4)) {
          return Optional.of(
              "%s also stops the clients that other nodes send to this node's replicas at %d/%s"
                  .formatted(
                      FirewallListing.describe(node.host(), base, refusal.get()),
                      port.target(),
                      port.protocol()));
        }
      }
    }
    return Optional.empty();
  }
}
