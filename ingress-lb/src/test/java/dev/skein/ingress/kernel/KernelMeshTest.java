package dev.skein.ingress.kernel;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;

import dev.skein.host.net.FlowTable;
import dev.skein.host.net.Namespace;
import dev.skein.host.net.NftBatch;
import dev.skein.host.net.Nftables;
import dev.skein.ingress.Await;
import dev.skein.ingress.Endpoint;
import dev.skein.ingress.EndpointTable;
import dev.skein.ingress.MeshConfig;
import dev.skein.ingress.PublishedPort;
import dev.skein.ingress.proxy.ProxyMesh;
import dev.skein.proto.v1.MeshService;
import dev.skein.proto.v1.PortOptions;
import dev.skein.proto.v1.Protocol;
import java.io.IOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import java.util.zip.CRC32C;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;
import org.junit.jupiter.api.io.TempDir;

/// What only the kernel's mesh does, between network namespaces. Needs root.
@Tag("root")
@EnabledIfSystemProperty(named = "user.name", matches = "root", disabledReason = "needs root")
class KernelMeshTest {
  private KernelTestbed site;
  private Endpoint near;
  private Endpoint far;

  @BeforeEach
  void build(@TempDir Path directory) throws IOException {
    site = new KernelTestbed(directory, true);
    near = site.first.task("near");
    far = site.second.task("far");
    site.publish(near, far);
  }

  @AfterEach
  void remove() throws IOException {
    site.close();
  }

  private void bothTasksSeeTheClient() throws IOException {
    for (var node : List.of(site.first, site.second)) {
      assertThat(List.of(node.ask(), node.ask()))
          .containsExactlyInAnyOrder("near " + KernelTestbed.CLIENT, "far " + KernelTestbed.CLIENT);
    }
  }

  @Test
  void aPeerWithAnImpossibleAddressCostsNoOtherPeerItsRoute() throws IOException {
    var peers = new ArrayList<TunnelPeer>();
    for (var text : List.of(KernelTestbed.CLIENT, "255.255.255.255", "10.9.0.1")) {
      var address = InetAddress.ofLiteral(text);
      peers.add(new TunnelPeer(address, address, peers.size()));
    }
    new MeshTunnel(site.outside, peers, 4789, 0).ensure();
    assertThat(site.outside.ip(List.of("route show table all")))
        .contains("via 10.9.0.1 dev skmesh")
        .doesNotContain("via 255.");
  }

  @Test
  void nodesAreServedFromEachOfTheirAddresses() throws IOException {
    site.apply(far);
    Await.until(
        "the address is known",
        () -> site.first.run("nft", "list set ip skein_mesh node_addresses").contains("10.9.0.12"));
    assertThat(site.first.askFrom(site.first.host, "10.9.0.1")).startsWith("far");
    assertThat(site.first.askFrom(site.second.host, "10.9.0.2")).startsWith("far");
    assertThat(site.first.askFrom(site.second.host, "10.9.0.12")).startsWith("far");
  }

  @Test
  void routesAloneKeepTheTunnelThroughWhichNodesAreProbed() throws IOException {
    var service = MeshService.newBuilder().setServiceId("web");
    service.addRoutesBuilder().setHost("shop.localhost").setTargetPort(80);
    var replica = service.addEndpointsBuilder().setTaskId("far").setAddr("10.9.0.2");
    replica
        .addPortsBuilder()
        .setPublishedPort(20_000)
        .setTargetPort(80)
        .setTaskAddr("169.254.64.2");
    site.first.mesh.apply(EndpointTable.EMPTY);
    assertThat(MeshTunnel.exists(site.first.host)).isFalse();

    site.first.mesh.apply(new EndpointTable(List.of(), List.of(service.build())));
    assertThat(MeshTunnel.exists(site.first.host)).isTrue();
  }

  private static EndpointTable at(EndpointTable table, String... addresses) {
    var only = Stream.of(addresses).map(InetAddress::ofLiteral).collect(Collectors.toSet());
    return new EndpointTable(
        table.ports().stream()
            .map(port ->
                new PublishedPort(
                    port.serviceId(),
                    port.port(),
                    port.protocol(),
                    port.endpoints(),
                    port.holdTime(),
                    port.options(),
                    only))
            .toList());
  }

  /// The first attempt can fail: a process that is being started, such as `nft`, holds copies of
  /// the old sockets until it runs its program.
  private static void rebind(KernelTestbed.Node node, EndpointTable table) {
    Await.until("the port is bound", () -> node.mesh.apply(table).complete());
  }

  private static String ask(Namespace from, String address) throws IOException {
    try (var socket = from.call(() -> new Socket(address, KernelTestbed.PORT))) {
      socket.setSoTimeout(60_000);
      socket.shutdownOutput();
      return new String(socket.getInputStream().readAllBytes(), StandardCharsets.US_ASCII).strip();
    }
  }

  @Test
  void aPortWithAddressesAnswersOnlyAtThoseThatTheNodeHas() throws IOException {
    var open = KernelTestbed.table(PortOptions.getDefaultInstance(), far);
    var node = site.first;
    rebind(node, at(open, "127.0.0.1", "::1"));
    assertThat(node.run("nft", "list ruleset")).doesNotContain("numgen");
    assertThat(List.of(ask(node.host, "127.0.0.1"), ask(node.host, "::1")))
        .containsOnly("far 10.9.0.1");
    assertThatThrownBy(node::ask).hasMessageContaining("refused");
    try (var client = node.host.call(DatagramSocket::new)) {
      client.setSoTimeout(60_000);
      var packet =
          new DatagramPacket(new byte[64], 64, InetAddress.ofLiteral("::1"), KernelTestbed.PORT);
      client.send(packet);
      client.receive(packet);
      assertThat(new String(packet.getData(), StandardCharsets.US_ASCII)).startsWith("far");
    }
    assertThat(node.run("ss", "-Hlnu", "sport", Integer.toString(KernelTestbed.PORT)).lines())
        .hasSize(2)
        .allMatch(line -> line.matches(".* (127.0.0.1|\\[::1]):8080 .*"));

    rebind(node, at(open, "10.9.0.11", "10.9.0.21"));
    assertThat(node.run("nft", "list table ip skein_mesh")).contains("10.9.0.11, 10.9.0.21");
    assertThat(ask(site.outside, "10.9.0.11")).isEqualTo("far " + KernelTestbed.CLIENT);
    assertThatThrownBy(node::ask).hasMessageContaining("refused");
    assertThatThrownBy(() -> ask(node.host, "127.0.0.1")).hasMessageContaining("refused");
    var kept = socketsAt(node, "10.9.0.11");
    node.run("ip", "address", "add", "10.9.0.21/24", "dev", "eth0");
    Await.until("the new address is served", () -> socketsAt(node, "10.9.0.21").size() == 2);
    assertThat(socketsAt(node, "10.9.0.11")).hasSize(2).isEqualTo(kept);

    // A repair writes the whole table in other words.
    node.run("nft", "flush table ip skein_mesh");
    Await.until("the table is back", () -> node.run("nft", "list ruleset").contains("vmap @ports"));
    assertThat(ask(site.outside, "10.9.0.21")).isEqualTo("far " + KernelTestbed.CLIENT);
    assertThatThrownBy(node::ask).hasMessageContaining("refused");

    node.run("ip", "address", "delete", "10.9.0.21/24", "dev", "eth0");
    Await.until("the lost address is closed", () -> socketsAt(node, "10.9.0.21").isEmpty());
    assertThat(socketsAt(node, "10.9.0.11")).isEqualTo(kept);
  }

  /// The inodes of the sockets that listen at the port, for TCP and UDP.
  private static List<String> socketsAt(KernelTestbed.Node node, String address) {
    return node.run("ss", "-Hlntue")
        .lines()
        .filter(line -> line.matches(".*\\b" + address + "]?:" + KernelTestbed.PORT + " .*"))
        .map(line -> line.replaceAll(".* (ino:\\d+).*", "$1"))
        .sorted()
        .toList();
  }

  @Test
  void oneClientPortReachesOneTaskThroughTwoNodes() throws IOException {
    site.apply(far);
    try (var one = fromOnePort(site.first);
        var other = fromOnePort(site.second)) {
      assertThat(List.of(one.getInputStream().read(), other.getInputStream().read()))
          .containsOnly((int) 'f');
    }
  }

  private Socket fromOnePort(KernelTestbed.Node node) throws IOException {
    return site.outside.call(() -> {
      var socket = new Socket();
      socket.setReuseAddress(true);
      socket.setSoTimeout(60_000);
      socket.bind(new InetSocketAddress(KernelTestbed.CLIENT, 5_000));
      socket.connect(new InetSocketAddress(node.address, KernelTestbed.PORT), 60_000);
      return socket;
    });
  }

  @Test
  void aNewUdpClientLosesNoDatagramOfAnySizeInEitherDirection() throws IOException {
    var task = site.namespace("far");
    site.second.host.nft(
        "add rule ip other tasks udp dport 21000 dnat to %s:81"
            .formatted(Objects.requireNonNull(far.inside()).getHostString()));
    site.apply(new Endpoint("far", "10.9.0.2", 21_000, Endpoint.State.READY, far.inside()));
    try (var server = task.call(() -> new DatagramSocket(81))) {
      server.setSoTimeout(60_000);
      var sizes = IntStream.concat(IntStream.range(1_415, 1_480), IntStream.of(1, 3_000, 65_507));
      for (int size : sizes.toArray()) {
        try (var client = site.outside.call(DatagramSocket::new)) {
          client.setSoTimeout(60_000);
          var packet =
              new DatagramPacket(new byte[size], size, site.first.address, KernelTestbed.PORT);
          client.send(packet);
          server.receive(packet);
          assertThat(packet.getAddress().getHostAddress()).isEqualTo(KernelTestbed.CLIENT);
          server.send(packet);
          client.receive(packet);
          assertThat(packet.getLength()).isEqualTo(size);
        }
      }
    }
  }

  @Test
  void tcpSegmentsCrossTheTunnelWithoutFragments() throws IOException {
    site.apply(far);
    try (var client = site.first.connect()) {
      assertThat(client.line()).isEqualTo("far " + KernelTestbed.CLIENT);
      // 1500 bytes less the headers of VXLAN, IP and TCP, and TCP's timestamps.
      for (var end : List.of(site.outside, site.namespace("far"))) {
        assertThat(end.run("ss", "-tin", "state", "established")).contains(" mss:1398 ");
      }
    }
  }

  @Test
  void clientsAreServedWhileTheDaemonRestarts() throws IOException {
    site.apply(far);
    try (var client = site.first.connect()) {
      assertThat(client.line()).startsWith("far");
      site.apply(near, far);
      site.first.mesh.close();
      site.second.mesh.close();
      bothTasksSeeTheClient();
      site.first.mesh = site.first.start();
      site.second.mesh = site.second.start();
      site.publish(near, far);
      client.send("still here\n");
      assertThat(client.line()).isEqualTo("still here");
    }
  }

  @Test
  void aRestartedDaemonKeepsItsPortsInTheKernelUntilAProbeFails() throws IOException {
    site.first.mesh.close();
    var restarted = site.first.start();
    site.first.mesh = restarted;
    // Keeps the result of a probe from changing the rules.
    synchronized (restarted) {
      site.apply(near, far);
      bothTasksSeeTheClient();
    }

    site.first.mesh.close();
    site.first.host.nft(
        "add chain ip other out { type filter hook output priority 0; }; add rule ip other out udp"
            + " dport 4789 drop");
    site.first.mesh = site.first.start();
    site.apply(near, far);
    Await.until(
        "the proxy has the port", () -> !site.first.run("nft", "list ruleset").contains("numgen"));
  }

  @Test
  void theConnectionsThatANodeForwardsHaveItsMarkEvenAfterItsRemoval() throws IOException {
    site.apply(far);
    try (var client = site.first.connect();
        var direct = site.second.connect()) {
      assertThat(List.of(client.line(), direct.line())).containsOnly("far " + KernelTestbed.CLIENT);
      var mesh = (KernelMesh) site.second.mesh;
      var mark = mesh.markOf(site.first.address);
      assertThat(new FlowTable(site.second.host).marked(mark.orElseThrow()))
          .extracting(flow -> flow.getOriginal().getSourcePort())
          .contains(client.socket.getLocalPort())
          .doesNotContain(direct.socket.getLocalPort());

      mesh.members(Map.of(site.second.address, site.second.address), 4789, 0);
      assertThat(mesh.markOf(site.first.address)).isEqualTo(mark);
    }
  }

  @Test
  void aFlushedTableAndARemovedLinkAreRestored() throws IOException {
    site.first.run("nft", "flush table ip skein_mesh");
    assertThat(site.first.ask()).matches("(near|far) .*");
    site.second.run("ip", "link", "delete", "skmesh");
    Await.until(
        "the link is back",
        () ->
            site.second.run("bridge", "fdb").contains("dst 10.9.0.1")
                && site.second
                    .run("cat", "/proc/sys/net/ipv4/conf/skmesh/rp_filter")
                    .startsWith("2"));
    for (var node : List.of(site.first, site.second)) {
      for (var task : List.of("near ", "far ")) {
        Await.until(
            "the task sees the client",
            () -> assertDoesNotThrow(node::ask).equals(task + KernelTestbed.CLIENT));
      }
    }
  }

  @Test
  void eachKindOfDamageAsksForARepairAndARepairAsksForNone() throws IOException {
    var host = site.outside;
    var peers = new ArrayList<TunnelPeer>();
    for (var text : List.of(KernelTestbed.CLIENT, "10.9.0.1")) {
      var address = InetAddress.ofLiteral(text);
      peers.add(new TunnelPeer(address, address, peers.size()));
    }
    var tunnel = new MeshTunnel(host, peers, 4789, 0);
    var peer = peers.getLast();
    host.ip(List.of("link add other type veth peer name another"));
    try (var changes = MeshTunnel.changes(host)) {
      for (var damage :
          List.of(
              "ip link set skmesh mtu 1000",
              "ip rule delete pref 90",
              "ip route flush table " + peer.mark(),
              "ip neigh delete 10.9.0.1 dev skmesh",
              "bridge fdb delete " + peer.mac() + " dev skmesh",
              "sysctl net.ipv4.conf.skmesh.rp_filter=1",
              "ip address flush dev skmesh")) {
        Await.until(
            "a repair changes nothing",
            () ->
                assertDoesNotThrow(() -> {
                  tunnel.ensure();
                  return !changes.any();
                }));
        host.ip(List.of("neigh replace 10.9.0.77 lladdr 02:00:00:00:00:07 dev other"));
        host.ip(List.of("neigh delete 10.9.0.77 dev other"));
        assertThat(changes.any()).as("the neighbours of another link").isFalse();
        host.run(damage.split(" "));
        assertThat(changes.any()).as(damage).isTrue();
      }
    }
    // A starting systemd-networkd would delete a rule with another protocol.
    tunnel.ensure();
    assertThat(host.run("ip", "-details", "rule", "show", "pref", "90"))
        .hasLineCount(1)
        .contains("proto kernel");
  }

  @Test
  void onlyTrafficMakesARepairListTheCounters() throws IOException {
    bothTasksSeeTheClient();
    Await.until("the table was read", () -> site.first.stats().total() == 2);
    try (var kernel = new Nftables(site.first.host)) {
      var set = "tcp_" + KernelCounters.Counter.CONNECTIONS;
      var before = kernel.elements(NftBatch.IP, MeshRuleset.NAME, set);
      assertThat(kernel.elements(NftBatch.IP, MeshRuleset.NAME, set)).isEqualTo(before);
      bothTasksSeeTheClient();
      assertThat(kernel.elements(NftBatch.IP, MeshRuleset.NAME, set)).isNotEqualTo(before);
    }
    Await.until("the table was read again", () -> site.first.stats().total() == 4);
  }

  @Test
  void anIntactTableIsLeftAlone() throws IOException {
    var handle = site.first.run("nft", "--json", "list tables");
    bothTasksSeeTheClient();
    Await.until("the table was read", () -> site.first.stats().total() == 2);
    site.apply(near);
    assertThat(site.first.run("nft", "--json", "list tables")).isEqualTo(handle);
  }

  @Test
  void aClientThatAReplicaNeverAnsweredGoesElsewhereAndHoldsUpNoDrain() throws Exception {
    site.apply(near);
    site.namespace("near")
        .nft(
            "table ip booting { chain input { type filter hook input priority 0; policy drop; };"
                + " }");
    var client = KernelTestbed.background(site.first::ask);
    Await.until(
        "the SYN is tracked",
        () -> site.first.run("conntrack", "--dump").contains("dport=" + KernelTestbed.PORT));
    site.apply(near.draining(), far);
    assertThat(client.get()).isEqualTo("far " + KernelTestbed.CLIENT);
    Await.until("the drain ends", () -> site.first.drained.contains("near"));
  }

  @Test
  void theProxyTakesOverWhenAFirewallClosesTheTunnel() throws IOException {
    site.apply(far);
    site.second.host.nft(
        "table ip wall { chain input { type filter hook input priority 0; udp dport 4789 drop; };"
            + " }");
    assertThat(site.first.ask()).isEqualTo("far 10.9.0.1");
  }

  @Test
  void theProxyTakesOverWhenANodeHasTheLinkButNoRules() throws IOException {
    site.apply(far);
    site.second.mesh.close();
    site.second.host.nft(MeshRuleset.DELETE);
    Await.until(
        "the kernel gives up the port",
        () -> !site.first.run("nft", "list ruleset").contains("numgen"));
    assertThat(site.first.ask()).isEqualTo("far 10.9.0.1");
  }

  @Test
  void aDeadNodeCostsNoNewClientAlthoughItsReplicaIsStillListed() throws Exception {
    bothTasksSeeTheClient();
    site.second.run("ip", "link", "set", "eth0", "down");
    var clients =
        Stream.generate(() -> KernelTestbed.background(site.first::ask)).limit(32).toList();
    for (var client : clients) {
      assertThat(client.get()).isEqualTo("near " + KernelTestbed.CLIENT);
    }
    site.second.run("ip", "link", "set", "eth0", "up");
    Await.until(
        "the node is used again",
        () -> assertDoesNotThrow(site.first::ask).equals("far " + KernelTestbed.CLIENT));
  }

  /// Sends bare packets, because few kernels have SCTP sockets.
  @Test
  void sctpAssociationsReachEachReplicaWithTheClientsAddress(@TempDir Path files)
      throws IOException {
    var port =
        new PublishedPort("web", KernelTestbed.PORT, Protocol.PROTOCOL_SCTP, List.of(near, far));
    var table = new EndpointTable(List.of(port));
    assertThat(site.first.mesh.apply(table).listening()).containsExactly(port.key());
    var tasks = List.of(site.namespace("near"), site.namespace("far"));
    for (var task : tasks) {
      task.nft(
          "table ip seen { chain c { type filter hook input priority 0; ip saddr %s sctp dport 80 counter; }; }"
              .formatted(KernelTestbed.CLIENT));
    }
    for (int from = 5_000; from < 5_002; from++) {
      var packet = Files.write(files.resolve("init"), sctpInit(from));
      site.outside.run("socat", "-u", packet.toString(), "IP4-SENDTO:10.9.0.1:132");
    }
    for (var task : tasks) {
      Await.until(
          "the task has one",
          () -> assertDoesNotThrow(() -> task.run("nft", "list ruleset")).contains("packets 1 "));
    }
    try (var alone = new ProxyMesh(MeshConfig.defaults(site.first.address), System::nanoTime)) {
      assertThat(alone.apply(table).failed().get(port.key()))
          .contains("only the kernel's mesh carries sctp");
    }
  }

  /// RFC 9260, 3.1 and 3.3.2.
  private static byte[] sctpInit(int sourcePort) {
    var packet =
        ByteBuffer.allocate(32)
            .putShort((short) sourcePort)
            .putShort((short) KernelTestbed.PORT)
            .putLong(0);
    packet.put(HexFormat.of().parseHex("01000014000000010000ffff0001000100000001"));
    var checksum = new CRC32C();
    checksum.update(packet.array());
    return packet.putInt(8, Integer.reverseBytes((int) checksum.getValue())).array();
  }

  @Test
  void leavingRemovesAllThatAnEarlierDaemonLeft() throws IOException {
    site.first.mesh.close();
    site.first.start().leave();
    nothingIsLeft();
  }

  /// The overlay deletes its tables at the same time, and a firewall may reload.
  @Test
  void leavingRemovesAllWhileOtherChainsAreDeleted() throws Exception {
    var tables = IntStream.range(0, 30).mapToObj(i -> "table ip passing" + i).toList();
    var chain = " { chain forward { type filter hook forward priority 0; }; }\n";
    site.first.host.nft(String.join(chain, tables) + chain);
    var deleting =
        KernelTestbed.background(() -> {
          for (var table : tables.reversed()) {
            site.first.host.nft("delete " + table);
          }
          return tables;
        });
    site.first.mesh.leave();
    deleting.get();
    nothingIsLeft();
  }

  @Test
  void aFailedRemovalOfWhatAnEarlierDaemonLeftIsRepeated(@TempDir Path links) throws IOException {
    site.first.mesh.close();
    // Until the link exists, the namespace can't be entered and each removal fails.
    var link = links.resolve("node");
    var config = MeshConfig.defaults(site.first.address).withEveryAddress(true);
    var proxy = new ProxyMesh(config, System::nanoTime);
    try (var mesh = new KernelMesh(proxy, config, new Namespace(link), System::nanoTime)) {
      mesh.apply(EndpointTable.EMPTY);
      assertThat(site.first.run("ip", "link")).contains("skmesh");
      Files.createSymbolicLink(link, site.first.host.file());
      Await.until("the link has gone", () -> !site.first.run("ip", "link").contains("skmesh"));
    }
    nothingIsLeft();
  }

  private void nothingIsLeft() throws IOException {
    assertThat(site.first.run("nft", "list ruleset"))
        .contains("table ip other")
        .doesNotContain("mesh");
    assertThat(site.first.host.ip(List.of("link", "rule", "route show table all")))
        .doesNotContain("skmesh", "fwmark");
  }
}
