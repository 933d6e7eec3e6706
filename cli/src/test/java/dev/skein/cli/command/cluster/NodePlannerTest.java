package dev.skein.cli.command.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.cli.command.cluster.NodePlanner.Plan;
import dev.skein.cli.command.cluster.NodePlanner.Reach;
import dev.skein.model.node.NodeLabels;
import dev.skein.proto.v1.Capability;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeAvailability;
import dev.skein.proto.v1.NodeRole;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.Reachability;
import dev.skein.proto.v1.TunnelPhase;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// The decisions of `cluster create` and `node add`.
class NodePlannerTest {
  private static final Predicate<String> NOTHING = matching("");

  private static MachineFacts machine(String name, String dialed, String own, String... more) {
    var report = new HashMap<>(Map.of("boot", name, "hostname", name, "opening", "allow PORT"));
    report.putAll(Map.of("dialed", dialed, "arrival", own, "addresses", own));
    for (int i = 0; i < more.length; i += 2) {
      report.put(more[i], more[i + 1]);
    }
    return new MachineFacts(name, report);
  }

  private static List<MachineFacts> servers(int first, int last) {
    return IntStream.rangeClosed(first, last)
        .mapToObj(i -> machine("m" + i, "203.0.113." + i, "203.0.113." + i))
        .toList();
  }

  private static Node.Builder node(int number, boolean manager) {
    var node = Node.newBuilder().setId("id" + number);
    node.getDescriptionBuilder().setHostname("m" + number);
    node.getStatusBuilder().setState(NodeState.NODE_STATE_READY).setAddr("203.0.113." + number);
    node.getSpecBuilder().setAvailability(NodeAvailability.NODE_AVAILABILITY_ACTIVE);
    if (manager) {
      node.getSpecBuilder().setRole(NodeRole.NODE_ROLE_MANAGER);
      node.getManagerStatusBuilder()
          .setAddr("203.0.113." + number + ":2377")
          .setReachability(Reachability.REACHABILITY_REACHABLE);
    }
    return node;
  }

  private static ClusterFacts cluster(Node.Builder... nodes) {
    var cluster = Cluster.newBuilder();
    cluster.getSpecBuilder().getTunnelBuilder().setEnabled(true);
    return new ClusterFacts(
        cluster.build(), List.of(nodes).stream().map(Node.Builder::build).toList());
  }

  /// @param closed tests "FROM PROTOCOL,ADDRESS,PORT,ID"
  private static Plan plan(
      List<MachineFacts> machines, ClusterFacts cluster, int most, Predicate<String> closed) {
    var targets =
        new ArrayList<>(cluster.managerAddresses().stream().map(NodePlanner::target).toList());
    var probers = new ArrayList<>(cluster.exists() ? List.of("manager") : List.<String>of());
    for (var machine : machines) {
      probers.add(machine.name());
      for (var address : machine.candidates()) {
        targets.add(NodePlanner.target(machine, address, "tcp", cluster));
        targets.add(NodePlanner.target(machine, address, "udp", cluster));
      }
    }
    var answers = new HashMap<String, Set<String>>();
    for (var from : probers) {
      answers.put(
          from,
          new HashSet<>(targets.stream().filter(to -> !closed.test(from + " " + to)).toList()));
    }
    return new NodePlanner(machines, cluster, answers).plan(most);
  }

  private static Predicate<String> matching(String regex) {
    return probe -> probe.matches(regex);
  }

  private static List<String> addresses(Plan plan) {
    assertThat(plan.problems()).isEmpty();
    return plan.places().stream().map(place -> place.address().getHostAddress()).toList();
  }

  private static List<String> managers(Plan plan) {
    assertThat(plan.problems()).isEmpty();
    return plan.managers().stream().map(place -> place.machine().name()).toList();
  }

  @Test
  void theNumberOfManagersIsOddAndBounded() {
    assertThat(
            IntStream.rangeClosed(1, 7)
                .map(count ->
                    managers(plan(servers(1, count), ClusterFacts.NONE, 5, NOTHING)).size()))
        .containsExactly(1, 1, 3, 3, 5, 5, 5);
  }

  @Test
  void aClosedUdpPortIsNamedWithThoseWhoMissIt() {
    assertThat(plan(servers(1, 3), ClusterFacts.NONE, 5, matching("m[13] udp.*m2")).problems())
        .containsExactly("m2: 2377/udp at 203.0.113.2 is closed to m1, m3; allow 2377/udp");
  }

  @Test
  void onlyManagersNeedTheTcpPort() {
    var closed = matching("m[234] tcp.*m1");
    assertThat(managers(plan(servers(1, 4), ClusterFacts.NONE, 5, closed)))
        .containsExactly("m2", "m3", "m4");
    assertThat(plan(servers(1, 3), ClusterFacts.NONE, 5, closed).problems())
        .singleElement()
        .asString()
        .startsWith("m1: 2377/tcp");
  }

  @Test
  void aFirewallIsNotTakenForNat() {
    assertThat(plan(servers(1, 2), ClusterFacts.NONE, 5, matching("m1 .*m2")).problems())
        .hasSize(2);
    var lan = List.of(machine("a", "10.0.1.1", "10.0.1.1"), machine("b", "10.0.2.1", "10.0.2.1"));
    assertThat(plan(lan, ClusterFacts.NONE, 5, matching("a .*b")).problems()).hasSize(2);
    assertThat(plan(lan, ClusterFacts.NONE, 5, matching("a .*b|b .*a")).problems()).hasSize(4);
  }

  @Test
  void behindOneToOneNatThePublicAddressIsTakenOnlyIfItWorks() {
    var cloud =
        List.of(machine("a", "203.0.113.1", "10.0.0.1"), machine("b", "203.0.113.2", "10.0.0.2"));
    assertThat(addresses(plan(cloud, ClusterFacts.NONE, 5, NOTHING)))
        .containsExactly("203.0.113.1", "203.0.113.2");
    var noHairpin = matching("a .*113\\.1,.*|b .*113\\.2,.*");
    assertThat(addresses(plan(cloud, ClusterFacts.NONE, 5, noHairpin)))
        .containsExactly("10.0.0.1", "10.0.0.2");
  }

  @Test
  void anAddressOfTheProviderIsWarnedOfUnlessTheUserHasChosenIt() {
    var machines =
        List.of(
            machine("a", "203.0.113.1", "10.0.0.1"),
            machine("b", "203.0.113.2", "10.0.0.2", "chosen", "203.0.113.2"),
            machine("c", "203.0.113.3", "203.0.113.3"));
    var places = plan(machines, ClusterFacts.NONE, 5, NOTHING).places();
    assertThat(places.stream().flatMap(place -> place.warnings(ClusterFacts.NONE).stream()))
        .singleElement()
        .asString()
        .contains("203.0.113.1", "Reserve that address");
  }

  @Test
  void aMemberOfASwarmIsToldOfTheImport() {
    var member = machine("me@a", "203.0.113.1", "203.0.113.1", "swarm", "active");
    assertThat(member.problem(List.of(), ClusterFacts.NONE))
        .contains("Docker Swarm", "skein stack import --from ssh://me@a STACK");
    assertThat(member.ownProblem()).isEmpty();
  }

  @Test
  void ofTheUsedPortsOnlyThoseOfRoutesAreWorthAWarning() {
    assertThat(machine("a", "", "", "used", "22/tcp 80/tcp 443/udp 5432/tcp").routePortWarnings())
        .singleElement()
        .asString()
        .startsWith("a: 80/tcp is used");
  }

  @Test
  void aNodesOwnReasonGoesBeforeWhatFollowsFromIt() {
    var node = node(2, false);
    node.getStatusBuilder().setState(NodeState.NODE_STATE_DOWN);
    var cluster = cluster(node(1, true), node);
    assertThat(cluster.hasFault(node.build())).isFalse();
    node.getDescriptionBuilder().getTunnelBuilder().addUnreachedNodeIds("id1").setError("nft: no");
    assertThat(cluster.awaited(node.build())).isEqualTo("encryption: nft: no");
    assertThat(cluster.hasFault(node.build())).isTrue();
  }

  @Test
  void aMistypedAddressIsNotBlamedOnAFirewallAlone() {
    var mistyped = List.of(machine("a", "10.0.0.3", "10.0.0.3", "chosen", "10.0.0.33"));
    assertThat(plan(mistyped, ClusterFacts.NONE, 5, matching(".*")).problems())
        .singleElement()
        .asString()
        .contains("does not have the address 10.0.0.33", "--advertise-addr");
  }

  @Test
  void machinesBehindNatBecomeWorkersWithAddressesOfTheirOwn() {
    var homes =
        List.of(
            machine("a", "192.168.1.10", "192.168.1.10"),
            machine("b", "192.168.1.10", "192.168.1.10"));
    var earlier = node(2, false);
    earlier.getStatusBuilder().setAddr("198.19.0.1");
    var plan =
        plan(
            homes,
            cluster(node(1, true), earlier),
            3,
            matching("(manager|b) .*,a|(manager|a) .*,b"));
    assertThat(addresses(plan)).containsExactly("198.19.0.2", "198.19.0.3");
    assertThat(plan.places()).allMatch(place -> place.reach() == Reach.NAT);
    assertThat(plan.managers()).isEmpty();
  }

  @Test
  void aChosenAddressIsTheOnlyCandidateAndIpv4GoesFirst() {
    assertThat(machine("a", "203.0.113.1", "203.0.113.1", "chosen", "10.0.0.1").candidates())
        .hasToString("[/10.0.0.1]");
    assertThat(machine("a", "127.0.0.1", "2001:db8::1", "source", "10.0.0.1").candidates())
        .hasToString("[/10.0.0.1, /2001:db8:0:0:0:0:0:1]");
    assertThat(NodePlanner.target("[2001:db8::1]:2377")).isEqualTo("tcp,2001:db8::1,2377,");
  }

  @Test
  void aThirdNodePromotesOnlyAWorkerThatWasReached() {
    var worker = node(2, false);
    assertThat(managers(plan(servers(3, 3), cluster(node(1, true), worker), 3, NOTHING))).isEmpty();
    worker.getSpecBuilder().putLabels(NodeLabels.PROMOTABLE, "true");
    var plan = plan(servers(3, 3), cluster(node(1, true), worker), 3, NOTHING);
    assertThat(managers(plan)).containsExactly("m3");
    assertThat(plan.promoted()).containsExactly(worker.build());
    var repeated = plan(List.of(), cluster(node(1, true), worker, node(3, true)), 3, NOTHING);
    assertThat(repeated.promoted()).containsExactly(worker.build());
  }

  @ParameterizedTest
  @CsvSource({"true, 1", "True, 1", "'', 1", "yes, 1", "false, 0", "False, 0", "no, 0", "0, 0"})
  void onlyALabelThatSaysYesPromotes(String value, int promoted) {
    var worker = node(2, false);
    worker.getSpecBuilder().putLabels(NodeLabels.PROMOTABLE, value);
    var plan = plan(servers(3, 3), cluster(node(1, true), worker), 3, NOTHING);
    assertThat(plan.promoted()).hasSize(promoted);
  }

  @Test
  void aMachineMustReachEveryManager() {
    assertThat(plan(servers(2, 2), cluster(node(1, true)), 3, matching("m2 tcp.*,")).problems())
        .singleElement()
        .asString()
        .contains("can't connect to the manager at 203.0.113.1:2377");
  }

  @Test
  void aMachineIsRefusedForWhatWouldHarmACluster() {
    var cluster = cluster(node(1, true));
    var a = machine("a", "203.0.113.5", "203.0.113.5");
    assertThat(a.problem(List.of(), cluster)).isEmpty();
    assertThat(machine("b", "", "", "boot", "a").problem(List.of(a), cluster))
        .contains("same machine as a");
    assertThat(machine("b", "", "", "hostname", "a").problem(List.of(a), cluster))
        .contains("host name a too");
    assertThat(machine("m1", "", "").problem(List.of(), cluster)).contains("has a node m1 already");
    assertThat(machine("m1", "", "", "state", "inactive").problem(List.of(), cluster))
        .contains("if it is still joining, try again");
    assertThat(machine("b", "", "", "state", "active", "node", "other").problem(List.of(), cluster))
        .contains("another cluster");
    assertThat(machine("b", "", "", "problems", "no disk").problem(List.of(), cluster))
        .isEqualTo("no disk");
    assertThat(machine("b", "127.0.0.1", "").problem(List.of(), cluster)).contains("no address");
    var member =
        machine("m1", "", "", "state", "active", "node", "id1", "problems", "ports in use");
    assertThat(member.problem(List.of(), cluster)).isEmpty();
  }

  @Test
  void aNodeWorksOnlyWithContainersAndEncryptionToAllPeers() {
    var node = node(2, false);
    var cluster = cluster(node(1, true), node);
    assertThat(cluster.awaited(Node.getDefaultInstance())).contains("connection");
    assertThat(cluster.awaited(node.build())).startsWith("containers");
    var described = node.getDescriptionBuilder();
    described.addCapabilities(Capability.newBuilder().setName("container").setAvailable(true));
    assertThat(cluster.awaited(node.build())).isEqualTo("encryption");
    described.getTunnelBuilder().setPhase(TunnelPhase.TUNNEL_PHASE_ON).addUnreachedNodeIds("id1");
    assertThat(cluster.awaited(node.build())).isEqualTo("an answer on 2377/udp from m1");
    described.getTunnelBuilder().clearUnreachedNodeIds();
    assertThat(cluster.awaited(node.build())).isEmpty();
    node.getSpecBuilder().setRole(NodeRole.NODE_ROLE_MANAGER);
    assertThat(cluster.awaited(node.build())).contains("among the managers");
  }
}
