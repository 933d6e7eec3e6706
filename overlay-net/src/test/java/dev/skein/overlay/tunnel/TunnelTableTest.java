package dev.skein.overlay.tunnel;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.skein.proto.v1.TunnelPeer;
import dev.skein.proto.v1.TunnelPhase;
import dev.skein.proto.v1.TunnelUpdate;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class TunnelTableTest {

  @Test
  void changesAddUpAndTheWholeTableRestoresThem() {
    var table = table(node("a").build(), node("b").build());
    var next =
        table.with(
            table.whole().toBuilder()
                .clearPeers()
                .addPeers(node("c"))
                .addRemovedPeers("a")
                .build());

    assertThat(next.nodes()).containsOnlyKeys("b", "c");
    assertThat(TunnelTable.OFF.with(next.whole())).isEqualTo(next);
    assertThat(next.with(TunnelUpdate.newBuilder().setComplete(true).build()))
        .isEqualTo(TunnelTable.OFF);
  }

  @Test
  void aPeerIsSoughtWhereTheLeaderSeesItUnlessBothAreBehindTheSameNat() {
    var home =
        node("home").addAddrs("10.0.0.1").addAddrs("10.1.0.1").setSeenAddr("192.0.2.1").build();
    var neighbour = node("neighbour").setSeenAddr("192.0.2.1").build();
    var cloud = node("cloud").addAddrs("192.0.2.9").build();
    var table = table(home, neighbour, cloud);

    assertThat(table.endpoint(cloud, home)).contains(InetAddress.ofLiteral("192.0.2.1"));
    assertThat(table.endpoint(neighbour, home)).contains(InetAddress.ofLiteral("10.1.0.1"));
    assertThat(table.endpoint(home, cloud)).contains(InetAddress.ofLiteral("192.0.2.9"));
  }

  @Test
  void onlyUnicastLiteralsAreAddresses() {
    var odd =
        node("odd")
            .addAllAddrs(
                List.of("127.0.0.1", "0.0.0.0", "224.0.0.1", "a b", "fe80::1%eth0", "192.0.2.1"));

    assertThat(TunnelTable.addresses(odd.build()))
        .containsExactly(InetAddress.ofLiteral("192.0.2.1"));
  }

  @Test
  void twoWorkersChooseTheSameLiveManagerThatBothReach() {
    var left = node("left").addUnreachedManagerIds("m2").build();
    var right = node("right").build();
    var chosen = node("m3").setManager(true).build();
    var table =
        table(
            left,
            right,
            node("m1").setManager(true).setDown(true).build(),
            node("m2").setManager(true).build(),
            chosen);

    assertThat(table.relay(left, right)).contains(chosen);
    assertThat(table.relay(right, left)).contains(chosen);
    assertThat(table.relay(right, chosen)).isEmpty();
  }

  @Test
  void anRpcPortInsideTheTasksRangeStaysBesideTheTunnel() {
    var rpc = new Tunnel.RpcPorts(23_770, Set.of(23_770), Set.of());

    assertThat(rules(rpc, at("192.0.2.2", 8080), at("192.0.2.2", 25_000)))
        .containsSubsequence(
            "95 ipproto 6 dport 23770",
            "95 ipproto 6 sport 23770",
            "96 dport 20000-29999",
            "96 dport 8080")
        .doesNotContain("96 dport 25000");
  }

  @Test
  void aReplicaAtAnRpcPortPassesTheTunnelUnlessItClaimsToBeAManager() {
    var manager = at("192.0.2.1", 2377);
    var rpc = new Tunnel.RpcPorts(0, Set.of(2377), Set.of(manager));

    assertThat(rules(rpc, manager, at("192.0.2.2", 2377)))
        .containsSubsequence("94 to 192.0.2.2 ipproto 6 dport 2377", "95 ipproto 6 dport 2377")
        .noneMatch(rule -> rule.contains("192.0.2.1"));
  }

  private static InetSocketAddress at(String address, int port) {
    return new InetSocketAddress(address, port);
  }

  private static List<String> rules(Tunnel.RpcPorts rpc, InetSocketAddress... replicas) {
    var peers = Stream.of(replicas).map(InetSocketAddress::getAddress).toList();
    var traffic =
        new TunnelTraffic(
            table(), "skw0", List.of(), peers, rpc, 0, Set.of(), Set.of(replicas), Set.of());
    return traffic.rules(true).stream().map(rule -> rule.priority() + " " + rule.key()).toList();
  }

  private static TunnelPeer.Builder node(String id) {
    return TunnelPeer.newBuilder().setNodeId(id).setKey(ByteString.copyFromUtf8(id));
  }

  private static TunnelTable table(TunnelPeer... nodes) {
    return TunnelTable.OFF.with(
        TunnelUpdate.newBuilder()
            .setPhase(TunnelPhase.TUNNEL_PHASE_ON)
            .setPort(2377)
            .setDataPathPort(4789)
            .addAllPeers(List.of(nodes))
            .build());
  }
}
