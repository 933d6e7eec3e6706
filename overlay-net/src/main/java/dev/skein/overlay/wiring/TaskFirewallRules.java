package dev.skein.overlay.wiring;

import static dev.skein.overlay.wiring.IpArguments.set;
import static java.util.stream.Collectors.toMap;
import static java.util.stream.Collectors.toSet;

import dev.skein.model.network.Ports;
import dev.skein.model.network.TaskFirewallMode;
import dev.skein.overlay.wiring.StaticNftTable.Chain;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.PublishMode;
import dev.skein.proto.v1.TaskFirewallPolicy;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.BiPredicate;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Stream;

/// The rules that keep tasks from replicas' assigned and protected ports, and from cloud metadata.
/// Pure.
///
/// Only the sending node knows that a packet comes from a task, because it masquerades the packet.
/// Only the replica's node knows a protected port before it opens. So the sender tags its tasks'
/// packets by their TTL, and the replica's node rejects tagged packets.
///
/// @param peers the addresses of the other nodes
/// @param olderPeers those of the nodes that last ran release 0.9.0
/// @param lowersOwnTtl whether this node's own packets [could pass as tagged][#resemblesTag]
record TaskFirewallRules(
    TaskFirewallMode mode,
    List<Task> tasks,
    List<InetAddress> peers,
    List<InetAddress> olderPeers,
    boolean lowersOwnTtl) {

  /// How many routers a tag survives. The tags lie between the usual initial TTLs 128 and 255.
  private static final int HOPS = 40;

  private static final int UNTAGGED = 128;
  private static final int EXEMPT_TAG = UNTAGGED + HOPS;
  private static final int TASK_TAG = EXEMPT_TAG + HOPS;

  private static final String FROM_TASK = "iifname \"" + Uplinks.PREFIX + "*\"";
  private static final String TO_TASK = "oifname \"" + Uplinks.PREFIX + "*\"";
  private static final String HAS_PORTS = "meta l4proto { tcp, udp, sctp }";

  private static final Set<InetAddress> METADATA =
      Stream.of(Family.values())
          .flatMap(family -> Stream.of(family.metadata.split(", ")))
          .map(IpArguments::address)
          .collect(toSet());

  /// The sets in which the kernel notes refused connections: client, server, protocol and port.
  static final Map<String, String> SETS =
      Stream.of(Family.values()).collect(toMap(family -> family.set, Family::setDefinition));

  private enum Family {
    IPV4("ip", "ttl", "169.254.169.254, 169.254.42.42, 100.100.100.200, 168.63.129.16"),
    IPV6(
        "ip6",
        "hoplimit",
        "fd00:ec2::254, fd20:ce::254, fd00:c1::a9fe:a9fe, fd00:a9fe:a9fe::1, fd00:42::42");

    final String header;
    final String ttl;
    final String metadata;
    final String toMetadata;
    final String set;

    Family(String header, String ttl, String metadata) {
      this.header = header;
      this.ttl = header + " " + ttl;
      this.metadata = metadata;
      toMetadata = "%s daddr { %s }".formatted(header, metadata);
      set = "refused_" + header;
    }

    /// An element must outlast the period in which the node reads the set.
    String setDefinition() {
      return "type %1$s_addr . %1$s_addr . inet_proto . inet_service; flags dynamic, timeout; timeout 60s; size 1024;"
          .formatted(name().toLowerCase(Locale.ROOT));
    }

    /// `nft` needs the match of the protocols to know the type of the port. These names are its
    /// keywords. Any other would need `/etc/protocols`, which a minimal system lacks.
    String note() {
      return ("meta nfproto %s meta l4proto { tcp, udp, sctp, icmp, icmpv6 } update @%s { ct"
              + " original %3$s saddr . ct original %3$s daddr . ct protocol . ct original"
              + " proto-dst }")
          .formatted(name().toLowerCase(Locale.ROOT), set, header);
    }
  }

  /// A task or standalone container on this node.
  ///
  /// @param link the name of its uplink, which may be missing; empty on the network `host`
  record Task(String link, boolean isBridged, List<PortConfig> ports, TaskFirewallPolicy policy) {
    boolean protects(PortConfig port) {
      var target = Ports.text(port.getProtocol(), port.getTargetPort());
      return policy.getProtectedTargetsList().contains(target);
    }
  }

  static boolean isMetadata(InetAddress address) {
    return METADATA.contains(address);
  }

  /// Whether a packet that starts with this TTL can arrive with that of a tagged packet.
  static boolean resemblesTag(int ttl) {
    return ttl > UNTAGGED && ttl <= TASK_TAG + HOPS;
  }

  /// Returns no chains if there is nothing to tag or to reject.
  Map<String, Chain> chains() {
    var chains = new TreeMap<String, Chain>();
    var sends = tasks.stream().anyMatch(task -> !task.link.isEmpty());
    var metadata = new ArrayList<String>();
    if (mode.isOn() && sends) {
      chains.put("metadata", new Chain("", metadata()));
      for (var family : Family.values()) {
        metadata.add(family.toMetadata + " jump metadata");
      }
    }
    var forwarded = new ArrayList<>(metadata);
    for (var toProtected : toBridged(TaskFirewallPolicy::getProtectedTargetsList)) {
      // A translated connection has come through a published or an internal port.
      chains.put("bridged", new Chain("", List.of("ct status dnat return", "goto refuse")));
      forwarded.add(toProtected + " jump bridged");
    }
    if (mode.isOn()) {
      for (var toConfined : toBridged(TaskFirewallPolicy::getConfinedTargetsList)) {
        var rules = new ArrayList<>(List.of("ct status dnat return"));
        from(TaskFirewallPolicy::getAllowPorts).forEach(exempt -> rules.add(exempt + " return"));
        rules.add("goto refuse");
        chains.put("confined", new Chain("", rules));
        forwarded.add(toConfined + " jump confined");
      }
    }
    // Older kernels can't reject before routing, so the forward hook sees translated ports.
    addHook(chains, "input", List.of(), metadata, false);
    addHook(chains, "forward", sends ? tags() : List.of(), forwarded, true);
    if (!chains.isEmpty()) {
      var refusal =
          List.of(FROM_TASK + " jump note", "meta l4proto tcp reject with tcp reset", "reject");
      chains.put("refuse", new Chain("", refusal));
      // The cluster can still roll back to release 0.9.0, which keeps rewriting a table with sets.
      var notes = Stream.of(Family.values()).filter(_ -> mode != TaskFirewallMode.PENDING);
      chains.put("note", new Chain("", notes.map(Family::note).toList()));
    }
    if (lowersOwnTtl && !peers.isEmpty()) {
      chains.put("output", new Chain("filter hook output priority -10", untag()));
    }
    return chains;
  }

  /// The rules see every packet, so that established flows end when a port closes.
  ///
  /// @param tags also apply to replies, which open a new flow on a node that has forgotten theirs
  /// @param closed the other rules for this node's tasks, which handle their own exceptions
  private void addHook(
      Map<String, Chain> chains,
      String hook,
      List<String> tags,
      List<String> closed,
      boolean translated) {
    var protectedPorts = refusals(translated, Task::protects);
    var otherPorts =
        mode.isOn()
            ? refusals(translated, (task, port) -> !task.protects(port))
            : List.<String>of();
    // Release 0.9.0 closed these to all of this node's tasks, and an upgrade must not open them.
    var confinedPorts =
        refusals(
            translated, (task, port) -> Ports.hasSpecificAddress(port) && !task.protects(port));
    var closesPorts = !protectedPorts.isEmpty() || !otherPorts.isEmpty();
    if (tags.isEmpty() && closed.isEmpty() && confinedPorts.isEmpty() && !closesPorts) {
      return;
    }
    var local = new ArrayList<>(tags);
    local.add("ct direction reply return");
    local.addAll(closed);
    local.addAll(confinedPorts);
    local.addAll(protectedPorts);
    from(TaskFirewallPolicy::getAllowPorts).forEach(exempt -> local.add(exempt + " return"));
    local.addAll(otherPorts);
    chains.put(hook + "_local", new Chain("", local));

    var entry = new ArrayList<>(List.of("%s goto %s_local".formatted(FROM_TASK, hook)));
    if (closesPorts) {
      var tagged = new ArrayList<>(List.of("ct direction reply return"));
      // The mesh passes on its clients' packets with whatever TTL they have.
      tagged.add("iifname { lo, %s } return".formatted(HostNftRules.MESH_TUNNEL));
      tagged.addAll(protectedPorts);
      for (var family : Family.values()) {
        entry.add("%s %d-%d goto %s_tagged".formatted(family.ttl, UNTAGGED + 1, TASK_TAG, hook));
        tagged.add("%s <= %d return".formatted(family.ttl, EXEMPT_TAG));
        if (mode == TaskFirewallMode.ON_BY_DEFAULT) {
          // Their standalone containers have no exceptions, and their tasks may have outdated ones.
          addresses(family, "saddr", olderPeers).forEach(older -> tagged.add(older + " return"));
        }
      }
      tagged.addAll(otherPorts);
      chains.put(hook + "_tagged", new Chain("", tagged));
    }
    if (!tags.isEmpty()) {
      chains.put("peer_refusal", new Chain("", peerRefusal()));
      entry.add("tcp flags rst %s jump peer_refusal".formatted(TO_TASK));
      entry.add("ct state related %s jump peer_refusal".formatted(TO_TASK));
    }
    chains.put(hook, new Chain("filter hook " + hook + " priority -10", entry));
  }

  /// Notes that another node has refused a new connection. Only this node knows whose it was.
  private List<String> peerRefusal() {
    return Stream.of(Family.values())
        .flatMap(family -> toPeers(family).stream())
        .map("ct status & assured == 0 ct original %s goto note"::formatted)
        .toList();
  }

  /// Matches by link, and so covers all of a task's IPv4 and IPv6 addresses.
  private List<String> toBridged(Function<TaskFirewallPolicy, List<String>> closedTargets) {
    var targets = new ArrayList<String>();
    for (var task : tasks) {
      if (task.isBridged && task.policy.getExceptionsRecorded() && !task.policy.getOpenOnBridge()) {
        for (var target : closedTargets.apply(task.policy)) {
          var parts = target.split("/", 2);
          targets.add("\"%s\" . %s . %s".formatted(task.link, parts[1], parts[0]));
        }
      }
    }
    return match("oifname . meta l4proto . th dport", targets);
  }

  /// A port in host mode is published, and so is never closed.
  private List<String> refusals(boolean translated, BiPredicate<Task, PortConfig> isClosed) {
    var numbers = new TreeMap<String, Set<Integer>>();
    for (var task : tasks) {
      for (var port : task.ports) {
        if (task.link.isEmpty() != translated
            && port.getPublishMode() != PublishMode.PUBLISH_MODE_HOST
            && isClosed.test(task, port)) {
          numbers
              .computeIfAbsent(Ports.name(port.getProtocol()), _ -> new TreeSet<>())
              .add(port.getPublishedPort());
        }
      }
    }
    var rules = new ArrayList<String>();
    numbers.forEach((protocol, ports) -> {
      var match =
          translated
              ? "ct status dnat meta l4proto " + protocol + " ct original proto-dst"
              : protocol + " dport";
      rules.add("%s %s goto refuse".formatted(match, set(ports.stream())));
    });
    return rules;
  }

  /// Some clouds serve DNS and NTP at their metadata address.
  private List<String> metadata() {
    var rules = new ArrayList<>(List.of("udp dport { 53, 123 } return", "tcp dport 53 return"));
    from(TaskFirewallPolicy::getAllowMetadata).forEach(exempt -> rules.add(exempt + " return"));
    rules.add("goto refuse");
    return rules;
  }

  private List<String> tags() {
    var rules = new ArrayList<String>();
    for (var family : Family.values()) {
      for (var toPeer : toPeers(family)) {
        var tag = "%s %s %s set ".formatted(toPeer, HAS_PORTS, family.ttl);
        rules.add(tag + TASK_TAG);
        for (var exempt : from(TaskFirewallPolicy::getAllowPorts)) {
          rules.add(exempt + " " + tag + EXEMPT_TAG);
        }
      }
    }
    return rules;
  }

  private List<String> untag() {
    var rules = new ArrayList<String>();
    for (var family : Family.values()) {
      for (var toPeer : toPeers(family)) {
        rules.add(
            "%1$s %2$d-%3$d %4$s %1$s set %5$d"
                .formatted(family.ttl, UNTAGGED + 1, TASK_TAG + HOPS, toPeer, UNTAGGED));
      }
    }
    return rules;
  }

  private List<String> toPeers(Family family) {
    return addresses(family, "daddr", peers);
  }

  private static List<String> addresses(Family family, String field, List<InetAddress> all) {
    var some = all.stream().filter(peer -> IpArguments.family(peer).equals(family.header));
    return match(family.header + " " + field, some.map(InetAddress::getHostAddress).toList());
  }

  private List<String> from(Predicate<TaskFirewallPolicy> isExempt) {
    var some = tasks.stream().filter(task -> !task.link.isEmpty() && isExempt.test(task.policy));
    return match("iifname", some.map(Task::link).toList());
  }

  /// One match, or none without values, because `nft` takes no empty set.
  private static List<String> match(String key, List<String> values) {
    return values.isEmpty() ? List.of() : List.of(key + " " + set(values.stream().sorted()));
  }
}
