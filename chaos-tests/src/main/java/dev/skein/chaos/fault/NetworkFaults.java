package dev.skein.chaos.fault;

import dev.skein.chaos.fault.Fault.Option;
import dev.skein.chaos.fault.PacketFilter.Direction;
import dev.skein.chaos.lab.DelayLine;
import dev.skein.cli.dev.NodeIsolation;
import dev.skein.host.process.Programs;
import dev.skein.model.tunnel.Tunnels;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/// Networks that lose, cut or slow traffic. Except for `delay`, each fault is a packet filter table
/// or a queue in the affected node's network namespace.
final class NetworkFaults {

  private static final String PERCENT = "100|[1-9][0-9]?";

  private static final String NODES = "[A-Za-z0-9][A-Za-z0-9_.-]*(,[A-Za-z0-9][A-Za-z0-9_.-]*)*";

  private static final Option PEERS =
      new Option(
          "peers",
          "all",
          NODES,
          "the nodes that it is cut off from: all, managers, workers, or names");

  /// Stays open for repairs.
  private static final List<String> SSH = List.of("tcp dport 22", "tcp sport 22");

  private static final String SCOPE =
      " This includes the packets of its tasks, of overlay networks and of encrypted tunnels."
          + " Clients outside the cluster, SSH and tasks in LAN networks are not affected.";

  private NetworkFaults() {}

  static List<Fault> all() {
    return List.of(
        cut(
            "partition",
            "The node is partitioned from its peers",
            "Drops all packets between the node and its peers. A partitioned leader must"
                + " not acknowledge writes, and the other managers elect a new leader. A"
                + " partitioned worker keeps running its tasks until it learns that they were"
                + " replaced on other nodes.",
            Direction.BOTH),
        cut(
            "partition.in",
            "The node can send packets but not receive them",
            "Drops packets from peers to the node. The peers can still receive"
                + " heartbeats from an affected leader, so the leader must detect the"
                + " partition itself.",
            Direction.IN),
        cut(
            "partition.out",
            "The node can receive packets but not send them",
            "Drops packets from the node to its peers. An affected leader is replaced.",
            Direction.OUT),
        new Fault(
            "loss",
            "The node loses packets",
            "Randomly drops packets between the node and its peers. The cluster slows"
                + " down but must remain correct."
                + SCOPE,
            List.of(FaultRequirement.FILTER),
            true,
            List.of(
                PEERS, new Option("percent", "20", PERCENT, "how many of 100 packets are lost")),
            NetworkFaults::lose),
        new Fault(
                "reset",
                "The node's connections are reset",
                "Responds with a reset to every TCP packet from a peer to the node or its"
                    + " container ports, like a firewall that lost its connection table. Peers"
                    + " must reconnect without duplicating calls in progress. Connections inside"
                    + " overlay networks and the kernel routing mesh are not affected.",
                List.of(FaultRequirement.FILTER),
                true,
                List.of(PEERS),
                target ->
                    filter(target, Direction.IN, SSH, "meta l4proto tcp reject with tcp reset"))
            .with(NetworkFaults::effectOfCut),
        new Fault(
            "rate",
            "The node's network is slow",
            "Limits the outbound bandwidth of the node. Queued packets add latency.",
            List.of(FaultRequirement.SHAPER),
            true,
            List.of(new Option("kbit", "1000", "[1-9][0-9]{1,6}", "thousands of bits in a second")),
            NetworkFaults::rate),
        new Fault(
            "delay",
            "The node has high network latency",
            "Delays every packet to and from the node, so a round trip gains twice the"
                + " delay. Jitter also reorders packets. The cluster slows down, but latency"
                + " alone must not cause a node to be marked as down.",
            List.of(FaultRequirement.DELAY),
            true,
            List.of(
                new Option("ms", "100", "[1-9][0-9]{0,3}", "milliseconds, each way"),
                new Option(
                    "jitter", "0", "0|[1-9][0-9]{0,3}", "milliseconds less or more; at most ms")),
            NetworkFaults::delay));
  }

  private static Fault cut(String name, String summary, String explanation, Direction direction) {
    return new Fault(
            name,
            summary,
            explanation + SCOPE,
            List.of(FaultRequirement.FILTER),
            true,
            List.of(PEERS),
            target -> filter(target, direction, SSH, "drop"))
        .with(NetworkFaults::effectOfCut);
  }

  /// A node that still reaches some others can pass its visitors on.
  private static Fault.Effect effectOfCut(Map<String, String> options) {
    return options.getOrDefault(PEERS.name(), PEERS.byDefault()).equals("all")
        ? Fault.Effect.NODE_LEAVES
        : Fault.Effect.NODE_STAYS;
  }

  private static Injection lose(FaultTarget target) throws IOException {
    // A tunnel's packet has had its chance on the wire, and must not get a second one inside.
    var exempt = new ArrayList<>(SSH);
    exempt.add("%1$s \"" + Tunnels.LINK_PREFIX + "*\"");
    exempt.add("%1$s \"skmesh\"");
    var verdict = "numgen random mod 100 <= %d drop".formatted(target.number("percent") - 1);
    return filter(target, Direction.BOTH, exempt, verdict);
  }

  private static List<String> addresses(FaultTarget target) throws IOException {
    var peers = target.text("peers");
    var named = List.of(peers.split(",", -1));
    var addresses =
        target.others().stream()
            .filter(other ->
                peers.equals("all")
                    || peers.equals(other.isManager() ? "managers" : "workers")
                    || named.contains(other.name()))
            .flatMap(other -> other.addresses().stream())
            .toList();
    if (addresses.isEmpty()) {
      throw new NoTargetException(
          "%s has no other node that is one of \"%s\"".formatted(target.host().name(), peers));
    }
    return addresses;
  }

  /// Adds a [PacketFilter] for the peers, in a table of its own.
  private static Injection filter(
      FaultTarget target, Direction direction, List<String> exempt, String verdict)
      throws IOException {
    var rules = new PacketFilter(addresses(target), direction, exempt, verdict);
    var unfiltered = target.host().unfiltered(target.others());
    if (unfiltered.isPresent()) {
      throw new NoTargetException(unfiltered.get());
    }
    var table = "skein_fault_%08x".formatted(target.random().nextInt());
    var deadman =
        target.arm(List.of(target.host().inside("nft", "delete", "table", "inet", table)));
    Programs.run("nft", target.host().inside("nft", "-f", "-"), rules.script(table));
    return deadman::fire;
  }

  private static Injection rate(FaultTarget target) throws IOException {
    var deadman =
        target.arm(List.of(target.host().inside("tc", "qdisc", "del", "dev", "eth0", "root")));
    var shape =
        "tc qdisc add dev eth0 root tbf rate %dkbit burst 32kb latency 400ms"
            .formatted(target.number("kbit"));
    Programs.output(target.node().inside(shape.split(" ")));
    return deadman::fire;
  }

  /// Takes the node's link off the bridge and attaches a new one in its place. A line between the
  /// two delays each frame.
  private static Injection delay(FaultTarget target) throws IOException {
    var network = target.lab().network().orElseThrow();
    var hub = network.getFileName().toString();
    var link = target.node().name();
    var tap = "delay-" + link;
    if (Programs.succeeds("ip", "-n", hub, "link", "show", tap)) {
      throw new NoTargetException("packets of " + link + " are delayed already");
    }
    var deadman =
        target.arm(
            List.of(
                ip(hub, "link delete " + tap),
                ip(hub, "link set " + link + " master " + NodeIsolation.BRIDGE + " arp on")));
    var delay = Duration.ofMillis(target.number("ms"));
    var jitter = Duration.ofMillis(Math.min(target.number("jitter"), target.number("ms")));
    var line = DelayLine.open(network, link, tap, delay, jitter, target.random());
    try {
      // Without ARP: otherwise the link answers for the bridge's address, bypassing the line.
      Programs.output(ip(hub, "link set " + link + " nomaster arp off"));
      Programs.output(ip(hub, "link set " + tap + " master " + NodeIsolation.BRIDGE + " up"));
    } catch (IOException | RuntimeException | Error e) {
      line.close();
      throw e;
    }
    return () -> {
      try {
        line.close();
      } finally {
        deadman.fire();
      }
    };
  }

  private static List<String> ip(String namespace, String words) {
    var command = new ArrayList<>(List.of("ip", "-n", namespace));
    command.addAll(List.of(words.split(" ")));
    return command;
  }
}
