package dev.skein.cli.command.cluster;

import dev.skein.common.net.NumericAddress;
import dev.skein.common.net.PublicAddresses;
import dev.skein.model.tunnel.Tunnels;
import dev.skein.proto.v1.Node;
import java.net.Inet6Address;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/// Chooses the new nodes' addresses and roles by what the probes have found. Pure; used once.
final class NodePlanner {
  private final List<MachineFacts> machines;
  private final ClusterFacts cluster;
  private final Map<String, Set<String>> answers;
  private final Set<InetAddress> taken = new HashSet<>();
  private final List<String> problems = new ArrayList<>();

  /// How far the other nodes reach a machine, the best first.
  enum Reach {
    /// On both ports, so it can be a manager.
    FULL,
    /// Only on the UDP port.
    UDP,
    /// Nobody could try.
    UNTESTED,
    /// Not at all: it is behind NAT, and reaches them.
    NAT
  }

  record Place(MachineFacts machine, InetAddress address, Reach reach) {
    /// What the user should know about this address.
    List<String> warnings(ClusterFacts cluster) {
      var warnings = new ArrayList<String>();
      if (reach == Reach.NAT) {
        warnings.add(
            "no other node reaches it, so it is a worker behind NAT. If that is wrong: "
                + machine.openingAdvice(cluster.udpPort() + "/udp"));
      } else if (!machine.owns(address) && machine.text("chosen").isEmpty()) {
        warnings.add(
            "the other nodes know it as %s, which is its provider's address and not its own. Reserve that address there: if a stop of the machine replaces it, the node is cut off. To use a private address instead, add the machine with --advertise-addr"
                .formatted(address.getHostAddress()));
      }
      if (address instanceof Inet6Address) {
        warnings.add("its address is IPv6, so its containers get no published ports and no routes");
      }
      return warnings;
    }
  }

  /// @param managers those of the places that become managers; the first founds a new cluster
  /// @param promoted the present workers that become managers
  /// @param problems if there are any, nothing must be changed
  record Plan(
      List<Place> places, List<Place> managers, List<Node> promoted, List<String> problems) {}

  /// @param answers for the name of each machine that has probed, the targets that have answered
  NodePlanner(List<MachineFacts> machines, ClusterFacts cluster, Map<String, Set<String>> answers) {
    this.machines = machines;
    this.cluster = cluster;
    this.answers = answers;
    for (var node : cluster.nodes()) {
      NumericAddress.parse(node.getStatus().getAddr()).ifPresent(taken::add);
    }
  }

  Plan plan(int managersMax) {
    var places = new ArrayList<Place>();
    var unreached = new ArrayList<MachineFacts>();
    // Without encryption a node needs more ports than these, and without a manager's probe it is
    // unknown whether the cluster reaches it.
    var isTested = !cluster.exists() || (cluster.encrypts() && answers.size() > machines.size());
    for (var machine : machines) {
      requireManagers(machine);
      var place = isTested ? reached(machine) : Optional.of(untested(machine));
      place.ifPresentOrElse(places::add, () -> unreached.add(machine));
    }
    for (var place : places) {
      if (!taken.add(place.address)) {
        problems.add(
            "%s: another node has the address %s: choose one with --advertise-addr"
                .formatted(place.machine.name(), place.address.getHostAddress()));
      }
    }
    var direct = Set.copyOf(taken);
    for (var machine : unreached) {
      if (isBehindNat(machine, direct, unreached)) {
        places.add(new Place(machine, unusedAddress(machine), Reach.NAT));
      } else {
        var address = machine.candidates().getFirst();
        reportClosed(machine, address, "udp");
        reportClosed(machine, address, "tcp");
      }
    }
    return withManagers(places, managersMax);
  }

  private Plan withManagers(List<Place> places, int managersMax) {
    var present = cluster.managers().size();
    var open = places.stream().filter(place -> place.reach == Reach.FULL).toList();
    var closed = places.stream().filter(place -> place.reach == Reach.UDP).toList();
    var promotable = cluster.promotable();
    var most = Math.min(managersMax, present + open.size() + closed.size() + promotable.size());
    var wanted = Math.max(0, (most % 2 == 1 ? most : most - 1) - present);
    var managers = open.stream().limit(wanted).toList();
    var promoted = promotable.stream().limit(wanted - managers.size()).toList();
    closed.stream()
        .limit(wanted - managers.size() - promoted.size())
        .forEach(place -> reportClosed(place.machine, place.address, "tcp"));
    return new Plan(places, managers, promoted, problems);
  }

  private void requireManagers(MachineFacts machine) {
    for (var manager : cluster.managerAddresses()) {
      if (without(target(manager)).contains(machine.name())) {
        problems.add(
            "%s: it can't connect to the manager at %s: allow that TCP port in the manager's firewall, or at its provider"
                .formatted(machine.name(), manager));
      }
    }
  }

  private Optional<Place> reached(MachineFacts machine) {
    return machine.candidates().stream()
        .filter(address -> List.of(machine.name()).containsAll(without(machine, address, "udp")))
        // A manager must reach its own address too, which not every NAT allows.
        .map(address ->
            new Place(
                machine,
                address,
                without(machine, address, "tcp").isEmpty() ? Reach.FULL : Reach.UDP))
        .min(Comparator.comparing(Place::reach));
  }

  private static Place untested(MachineFacts machine) {
    var candidates = machine.candidates();
    var address =
        candidates.stream().filter(machine::owns).findFirst().orElse(candidates.getFirst());
    return new Place(machine, address, Reach.UNTESTED);
  }

  /// Tells NAT from a firewall, which would be a mistake to hide. The cause is a firewall if the
  /// machine has a public address or one beside another node's, or if any probe from outside got
  /// in.
  private boolean isBehindNat(
      MachineFacts machine, Set<InetAddress> direct, List<MachineFacts> unreached) {
    var outside = new HashSet<>(answers.keySet());
    unreached.forEach(each -> outside.remove(each.name()));
    var family = machine.candidates().getFirst().getClass();
    for (var address : machine.candidates().stream().filter(family::isInstance).toList()) {
      var isBeside =
          !direct.contains(address)
              && direct.stream().anyMatch(other -> areNeighbours(address, other));
      if ((machine.owns(address) && (PublicAddresses.contain(address) || isBeside))
          || !without(machine, address, "tcp").containsAll(outside)
          || !without(machine, address, "udp").containsAll(outside)) {
        return false;
      }
    }
    return !direct.isEmpty();
  }

  private static boolean areNeighbours(InetAddress one, InetAddress other) {
    var prefixBytes = one.getAddress().length / 2;
    return one.getClass() == other.getClass()
        && Arrays.equals(one.getAddress(), 0, prefixBytes, other.getAddress(), 0, prefixBytes);
  }

  /// Its own address may be another node's, now or later. Only the tunnel carries this one, which
  /// is from a range that no network routes (RFC 2544).
  private InetAddress unusedAddress(MachineFacts machine) {
    var address = machine.text("chosen").isEmpty() ? null : machine.candidates().getFirst();
    for (int i = 0; address == null || !taken.add(address); i++) {
      address =
          NumericAddress.of(new byte[] {(byte) 198, 19, (byte) (i / 254), (byte) (i % 254 + 1)});
    }
    return address;
  }

  private void reportClosed(MachineFacts machine, InetAddress address, String protocol) {
    var from = without(machine, address, protocol);
    var port = port(protocol, cluster) + "/" + protocol;
    if (from.equals(List.of(machine.name())) && !machine.owns(address)) {
      problems.add(
          "%s: it does not have the address %s, and does not reach itself there on %s: allow that port at its provider, or choose another address with --advertise-addr"
              .formatted(machine.name(), address.getHostAddress(), port));
    } else if (!from.isEmpty()) {
      problems.add(
          "%s: %s at %s is closed to %s; %s"
              .formatted(
                  machine.name(),
                  port,
                  address.getHostAddress(),
                  String.join(", ", from),
                  machine.openingAdvice(port)));
    }
  }

  private List<String> without(MachineFacts machine, InetAddress address, String protocol) {
    return without(target(machine, address, protocol, cluster));
  }

  /// The names of the machines that got no answer from a target.
  private List<String> without(String target) {
    var missing = answers.entrySet().stream().filter(each -> !each.getValue().contains(target));
    return missing.map(Map.Entry::getKey).sorted().toList();
  }

  /// A port of a new machine, as `probe.pl` reads it. The id tells the machine from another one
  /// with the same private address.
  static String target(
      MachineFacts machine, InetAddress address, String protocol, ClusterFacts cluster) {
    var port = port(protocol, cluster);
    return String.join(",", protocol, address.getHostAddress(), port, machine.text("boot"));
  }

  /// A manager's `HOST:PORT`, as `probe.pl` reads it.
  static String target(String manager) {
    return manager.replaceFirst("^\\[?(.*?)]?:(\\d+)$", "tcp,$1,$2,");
  }

  static String port(String protocol, ClusterFacts cluster) {
    return Integer.toString(protocol.equals("tcp") ? Tunnels.DEFAULT_PORT : cluster.udpPort());
  }
}
