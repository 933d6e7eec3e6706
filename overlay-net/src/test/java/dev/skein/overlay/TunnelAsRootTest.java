package dev.skein.overlay;

import static dev.skein.overlay.Hosts.await;
import static dev.skein.overlay.Hosts.get;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.skein.host.net.Firewall;
import dev.skein.host.net.Namespace;
import dev.skein.host.net.NetworkChanges;
import dev.skein.host.process.Programs;
import dev.skein.overlay.AttachRequest.Mode;
import dev.skein.overlay.TunnelEnds.End;
import dev.skein.overlay.tunnel.Tunnel;
import dev.skein.overlay.tunnel.TunnelTrial;
import dev.skein.overlay.wiring.KernelSupport;
import dev.skein.overlay.wiring.Underlay;
import dev.skein.proto.v1.Capability;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.PublishMode;
import dev.skein.proto.v1.TunnelPeer;
import dev.skein.proto.v1.TunnelPhase;
import java.io.IOException;
import java.net.DatagramPacket;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.channels.DatagramChannel;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

@Tag("root")
@Execution(ExecutionMode.CONCURRENT)
class TunnelAsRootTest {
  private static final String MARKER = "PLAINTXT";

  /// No task has it, but the routing rules lead it into the tunnel.
  private static final int DATABASE = 27_017;

  @RegisterExtension final Hosts hosts = new Hosts();
  private TunnelEnds ends;

  @BeforeEach
  void ends() {
    ends = new TunnelEnds(hosts);
  }

  /// Without encryption, Raft has a port of its own, so the other may have been closed unnoticed.
  @Test
  void raftMovesToTheManagersPortOnlyOnceThatIsOpenOnAllLiveManagers() throws IOException {
    var one = ends.add(ends.machine("one", "192.0.2.11/24"), "192.0.2.11");
    var two = ends.add(ends.machine("two", "192.0.2.12/24"), "192.0.2.12");
    var down = TunnelPeer.newBuilder().setNodeId("down").addAddrs("192.0.2.13");
    ends.absent.add(down.setManager(true).setDown(true).build());
    var managers = new HashSet<InetSocketAddress>();
    List.of(11, 12, 13).forEach(n -> managers.add(new InetSocketAddress("192.0.2." + n, 2377)));
    for (var end : List.of(one, two)) {
      end.peer.setManager(true);
      end.rpc = new Tunnel.RpcPorts(2377, Set.of(2377), managers);
      echoTcp(end.place.host(), 2377);
    }
    two.place
        .host()
        .nft(
            "table ip wall { chain i { type filter hook input priority 0; tcp dport 2377 drop; };"
                + " }");

    ends.await(
        "the preparation", () -> two.raftUsesRpcPorts && one.report().getPhase() == ends.phase);
    assertThat(one.raftUsesRpcPorts).isFalse();
    assertThat(one.report().getError()).contains("192.0.2.12", "2377/tcp");

    two.place.host().nft("delete table ip wall");
    one.repair();
    ends.await("the move", () -> one.raftUsesRpcPorts && one.report().getError().isEmpty());
  }

  @Test
  void runningTasksMoveIntoTheTunnelAndNothingLeaksWhenItBreaks() throws IOException {
    hosts.network("net", "10.0.1.0/24");
    var one = hosts.host();
    var two = hosts.host();
    two.own().sysctl("net.ipv4.conf.all.rp_filter", "1");
    var client = one.task("a.1", "net", "10.0.1.2/24");
    var attached =
        two.attach(
            "b.1",
            Mode.OVERLAY,
            List.of(two.allocate("b.1", "net", "10.0.1.3/24")),
            PortConfig.newBuilder().setTargetPort(7).build());
    var server = new Namespace(Objects.requireNonNull(attached.namespace()));
    var assigned = attached.ports().getFirst().getPublishedPort();
    echo(server, 7);
    echo(two.own(), 8080);
    echoTcp(two.own(), 2377);
    echo(two.own(), DATABASE);
    hosts.serve(two.own(), "other");
    var overlay = connect(client, "10.0.1.3", 7);
    var proxied = connect(one.own(), two.address(), assigned);
    var hostMode = connect(one.own(), two.address(), 8080);
    var atRpcPort = connect(one.own(), two.address(), 2377);
    var all = List.of(overlay, proxied, hostMode, atRpcPort);
    countMarkers();
    exchange(overlay, 1_000);
    assertThat(markers()).isPositive();

    var first = ends.add(one.place);
    var second = ends.add(two.place);
    var replicas = new HashSet<InetSocketAddress>();
    var ports = new ArrayList<>(attached.ports());
    for (var port : List.of(8080, 2377)) {
      replicas.add(new InetSocketAddress(two.address(), port));
      ports.add(
          PortConfig.newBuilder()
              .setPublishedPort(port)
              .setPublishMode(PublishMode.PUBLISH_MODE_HOST)
              .build());
    }
    second.tunnel.carry(replicas, Set.of(7));
    // No node has this address, as if one had just joined or left.
    replicas.add(new InetSocketAddress(Hosts.STRANGER, 8080));
    first.tunnel.carry(replicas, Set.of());
    second.tunnel.assigned(ports);
    two.own().ip(List.of("rule add pref 95 to 203.0.113.9 lookup 7"));
    two.own()
        .nft(
            "table inet ufw { chain input { type filter hook input priority 0; policy drop; udp"
                + " dport 2377 accept; iifname eth0 meta l4proto tcp accept; }; }");
    ends.turnOn();
    countMarkers();
    for (var socket : all) {
      assertThatCode(() -> exchange(socket, 60_000)).as("%s", socket).doesNotThrowAnyException();
    }
    await(
        "large datagrams",
        () -> echoes(client, "10.0.1.3", 1_422) && echoes(client, "10.0.1.3", 9_000));
    var fragments = fragments(one.own());
    exchange(connect(client, "10.0.1.3", 7), 60_000);
    assertThat(fragments(one.own())).isEqualTo(fragments);
    assertThat(first.report().getMtu()).isEqualTo(1440);
    assertThat(isClosed(hosts.wire, two.address(), assigned)).isTrue();
    connect(hosts.wire, two.address(), 8080);
    exchange(connect(one.own(), two.address(), 2377), 1_000);
    assertThat(isClosed(one.own(), two.address(), DATABASE)).isTrue();
    send(one.own(), Hosts.STRANGER, 8080);

    // Data is under way in both directions, and the kernel reports a closed port.
    for (var end : List.of(second, first)) {
      var busy =
          List.of(
              connect(client, "10.0.1.3", 7),
              connect(one.own(), two.address(), assigned),
              connect(one.own(), two.address(), 8080),
              connect(one.own(), two.address(), 2377));
      var paused = end.tunnel;
      synchronized (paused) {
        // As if `wg` hung: tasks start all the same.
        assertThat(CompletableFuture.runAsync(() -> settle(paused)))
            .succeedsWithin(Duration.ofMillis(Hosts.PATIENCE_MILLIS));
        for (var socket : busy) {
          socket.getOutputStream().write(MARKER.repeat(6_000).getBytes(ISO_8859_1));
        }
        end.place.host().nft("flush ruleset");
        send(one.own(), two.address(), 29_999);
        end.place.host().ip(List.of("link delete " + end.link()));
        send(one.own(), two.address(), 29_999);
        send(two.own(), one.address(), 29_999);
        assertThat(get(one.own(), two.address())).isEqualTo("other " + one.address());
      }
      hosts.pass(NodeNetworks.REPAIR_PERIOD);
      end.repair();
      ends.await(
          "the repair", () -> !end.link().isEmpty() && !isClosed(one.own(), two.address(), 8080));
    }
    var timeout = "mount -t sysfs sysfs /sys && cat /sys/class/net/skw*/gro_flush_timeout";
    assertThat(one.own().run("unshare", "--mount", "sh", "-c", timeout)).isEqualTo("50000\n");
    var paused = first.tunnel;
    synchronized (paused) {
      one.own().run("sh", "-c", deleteRules("-4"));
      send(one.own(), two.address(), 29_999);
    }
    first.repair();
    ends.await("the rules", () -> !isClosed(one.own(), two.address(), assigned));
    exchange(connect(client, "10.0.1.3", 7), 60_000);
    assertThat(isClosed(hosts.wire, two.address(), assigned)).isTrue();
    assertThat(markers()).isZero();

    ends.phase = TunnelPhase.TUNNEL_PHASE_OFF;
    ends.await(
        "the removal", () -> first.tunnel.report().isEmpty() && second.tunnel.report().isEmpty());
    assertThat(
            two.own().ip(List.of("link", "rule", "route show table all"))
                + two.own().run("nft", "list ruleset"))
        .doesNotContain("skw", "proto 83", "goto 99", "nop")
        .contains("203.0.113.9 lookup 7");
    connect(hosts.wire, two.address(), assigned);
  }

  @Test
  void aRemovedNodeReachesPublishedPortsAsAnyClientDoes() throws IOException {
    var one = hosts.host();
    var two = hosts.host();
    var port =
        PortConfig.newBuilder()
            .setPublishedPort(8081)
            .setTargetPort(7)
            .setPublishMode(PublishMode.PUBLISH_MODE_HOST);
    var attached = two.attach("b.1", Mode.BRIDGE, List.of(), port.build());
    echo(new Namespace(Objects.requireNonNull(attached.namespace())), 7);
    var first = ends.add(one.place);
    var second = ends.add(two.place);
    second.tunnel.carry(Set.of(), Set.of(7));
    ends.turnOn();
    exchange(connect(one.own(), two.address(), 8081), 1_000);

    // The last peer goes in the same turn in which a repair forgets the known routes.
    var tunnel = second.tunnel;
    synchronized (tunnel) {
      two.own().ip(List.of("route add blackhole 203.0.113.9"));
      ends.remove(first);
      second.repair();
    }
    settle(second.tunnel);
    Namespace.Action<String> routes = () -> two.own().ip(List.of("route show table all"));
    await("no way into the link", () -> !routes.run().contains(one.address() + " dev skw"));
    assertThat(routes.run()).contains("unreachable " + one.address());
    exchange(connect(one.own(), two.address(), 8081), 1_000);
  }

  @Test
  void theTrialLoadsTheRulesAndNamesARefusal() {
    var basis = Capability.newBuilder().setAvailable(true).build();
    assertThat(TunnelTrial.of(basis)).isEqualTo(basis);
    assertThat(KernelSupport.refusal("these rules", "add rule inet none none drop").orElseThrow())
        .matches("nftables v\\S+ or the kernel refuses these rules: .*No such file.*");
  }

  private static String deleteRules(String family) {
    return "ip %1$s rule | sed -n 's/^\\(9[1-9]\\):.*/rule delete pref \\1/p' | ip %1$s -batch -"
        .formatted(family);
  }

  private static void settle(Tunnel tunnel) {
    assertThatCode(tunnel::settle).doesNotThrowAnyException();
  }

  @Test
  void keysRotateSurviveARestartAndEndWithTheirNodeOverIpv6() throws IOException {
    var first = ends.add(ends.machine("one", "2001:db8::1/64"), "2001:db8::1");
    var second = ends.add(ends.machine("two", "2001:db8::2/64"), "2001:db8::2");
    echo(second.place.host(), 20_000);
    serveAtLastPort(second, first);
    ends.turnOn();
    countMarkers();
    exchange(connect(first.place.host(), "2001:db8::2", 65_535), 60_000);
    var socket = connect(first.place.host(), "2001:db8::2", 20_000);
    exchange(socket, 60_000);
    var key = second.report().getKey();

    // A node that reports another's key does not cut that node off.
    ends.absent.add(
        TunnelPeer.newBuilder().setNodeId("~last").setKey(key).addAddrs("2001:db8::3").build());
    ends.await("both addresses", () -> allowed(first).contains("2001:db8::3"));
    assertThat(allowed(first)).contains("2001:db8::2");
    ends.absent.clear();
    ends.await("one address", () -> !allowed(first).contains("2001:db8::3"));

    second.restart();
    assertThat(second.report().getKey()).isEqualTo(key);
    exchange(socket, 1_000);

    second.clock.addAndGet(NodeNetworks.KEY_PERIOD.toNanos());
    ends.await("the next key", () -> !second.report().getNextKey().isEmpty());
    ends.publish();
    // No leader tells the peer of the change.
    await("the new key", () -> !second.report().getKey().equals(key));
    await("an echo", () -> echoes(first.place.host(), "2001:db8::2", 20_000, 100));
    exchange(socket, 1_000);

    // After a reboot the stored table is in effect before any manager speaks.
    first.tunnel.close();
    first.place.host().ip(List.of("link delete " + first.link()));
    first.place.host().run("sh", "-c", deleteRules("-6"));
    first.place.host().nft("flush ruleset");
    first.restart();
    send(first.place.host(), "2001:db8::2", 20_000);
    assertThat(first.report().getPhase()).isEqualTo(TunnelPhase.TUNNEL_PHASE_ON);
    ends.await("the new key", () -> echoes(first.place.host(), "2001:db8::2", 20_000, 100));

    ends.remove(second);
    await("no peer", () -> first.place.host().run("wg", "show", first.link(), "peers").isBlank());
    send(first.place.host(), "2001:db8::2", 20_000);
    assertThat(isClosed(first.place.host(), "2001:db8::2", 20_000)).isTrue();
    assertThat(markers()).isZero();
  }

  @Test
  void aRebootedNodeNeedsNoLeaderAndAWipedOneNoReboot() throws IOException {
    var machine = ends.machine("one", "192.0.2.1/24");
    var other = ends.machine("two", "192.0.2.2/24");
    var first = ends.add(machine, "192.0.2.1");
    ends.add(other, "192.0.2.2");
    ends.turnOn();
    echo(other, 20_000);

    var key = first.tunnel.knownKey().orElseThrow();
    first.tunnel.close();
    machine.ip(List.of("link delete " + first.link()));
    first.restart();
    assertThat(first.tunnel.knownKey()).isEmpty();
    first.tunnel.resume(key);
    await("an echo without a leader", () -> echoes(machine, "192.0.2.2", 20_000, 100));

    var former = first.link();
    first.tunnel.close();
    ends.remove(first);
    var successor =
        ends.add(
            new Underlay(
                machine,
                hosts.directory,
                first.place.nodeId() + "-new",
                first.place.address(),
                first.place.address(),
                true,
                hosts.directory));
    ends.await(
        "the new node's echo",
        () -> successor.tunnel.knownKey().isPresent() && echoes(machine, "192.0.2.2", 20_000, 100));
    assertThat(machine.run("nft", "list tables")).doesNotContain(former);
  }

  @ParameterizedTest
  @CsvSource({"192.0.2.1, 24, -4", "2001:db8::1, 64, -6"})
  void aLoneNodeRestsAndStillRepairs(String address, int bits, String family) throws IOException {
    var host = ends.machine("lone", address + "/" + bits);
    var end = ends.add(host, address);
    ends.phase = TunnelPhase.TUNNEL_PHASE_ON;
    ends.await("the key", () -> end.report().getPhase() == ends.phase);
    Namespace.Action<String> state =
        () ->
            host.run("ip", family, "rule").lines().sorted().toList()
                + host.ip(List.of("route show table all protocol 83"))
                + host.run("nft", "list ruleset").lines().sorted().toList();
    var whole = state.run();
    for (var damage :
        List.of(
            deleteRules(family),
            "ip " + family + " route flush table all protocol 83",
            "nft flush ruleset")) {
      try (var news = new NetworkChanges(host, NetworkChanges.ROUTING)) {
        await(
            "a quiet repair",
            () -> {
              var _ = news.any();
              var filter = Firewall.version(host);
              end.repairNow();
              end.repairNow();
              return !news.any() && Firewall.version(host).equals(filter);
            });
      }
      host.run("sh", "-c", damage);
      await("the repair of " + damage, () -> state.run().equals(whole));
    }
    // A starting systemd-networkd deletes all other rules.
    assertThat(host.run("ip", "-details", family, "rule").lines())
        .allMatch(rule -> rule.contains("proto kernel"));
  }

  @Test
  void aPeersNarrowInterfaceCountsAlthoughItsRouterFragments() throws IOException {
    var wide = ends.add(ends.machine("wide", "192.0.2.1/24"), "192.0.2.1");
    var router = ends.machine("router", "192.0.2.2/24");
    var narrow = behind(router, "narrow", "198.51.100.2", "192.0.2.2");
    router.ip(List.of("link set lan mtu 1300"));
    narrow.place.host().ip(List.of("link set eth0 mtu 1300"));
    ends.await("the keys", () -> narrow.report().getMtu() > 0);
    ends.await("the MTU", () -> wide.report().getMtu() == 1216);
  }

  @Test
  void workersBehindNatMeetAtAManagerOverANarrowPathUntilADirectOneOpens() throws IOException {
    var manager = ends.add(ends.machine("manager", "192.0.2.1/24"), "192.0.2.1");
    manager.peer.setManager(true);
    var leftRouter = ends.machine("left-router", "192.0.2.2/24");
    var rightRouter = ends.machine("right-router", "192.0.2.3/24");
    var left = behind(leftRouter, "left", "198.51.100.2", "192.0.2.2");
    var right = behind(rightRouter, "right", "198.51.100.3", "192.0.2.3");
    rightRouter.nft(
        "table ip narrow { chain forward { type filter hook forward priority 0; meta length > 1400"
            + " drop; }; }");
    echo(right.place.host(), 20_000);
    serveAtLastPort(right, left, manager);
    hosts.serve(manager.place.host(), "other");
    ends.await("the keys", () -> left.report().getMtu() > 0 && right.report().getMtu() > 0);
    List.of(left, right).forEach(End::repair);
    ends.turnOn();
    ends.await("the MTU", () -> left.report().getMtu() == 1312 && right.report().getMtu() == 1312);
    countMarkers();

    assertThat(left.report().getRelayedNodeIdsList()).containsExactly(right.place.nodeId());
    var socket = connect(left.place.host(), "198.51.100.3", 20_000);
    exchange(socket, 60_000);
    exchange(connect(manager.place.host(), "198.51.100.3", 20_000), 60_000);
    exchange(connect(left.place.host(), "198.51.100.3", 65_535), 60_000);
    assertThat(get(left.place.host(), "192.0.2.1")).isEqualTo("other 192.0.2.2");
    left.restart();
    assertThat(allowed(left)).contains("(none)");

    rightRouter.nft(
        "table ip open { chain arriving { type nat hook prerouting priority -100; iifname eth0 udp"
            + " dport 2377 dnat to 10.9.0.2; }; }");
    rightRouter.nft("flush chain ip nat input");
    ends.await(
        "the direct path",
        () ->
            left.report().getRelayedNodeIdsCount() + right.report().getRelayedNodeIdsCount() == 0
                && left.report().getUnreachedNodeIdsCount() == 0
                && !allowed(left).contains("(none)"));
    exchange(socket, 60_000);

    left.move("198.51.100.4");
    ends.await("the new address", () -> echoes(left.place.host(), "198.51.100.3", 20_000, 800));
    assertThat(left.place.host().ip(List.of("address"))).doesNotContain("198.51.100.2");
    assertThat(markers()).isZero();
  }

  @Test
  void firewallsAcceptOnlyMarkedInputAndIptablesStillListsThem() throws IOException {
    var host = hosts.namespace("walled");
    var programs = List.of("iptables-nft", "iptables-legacy");
    assumeTrue(programs.stream().allMatch(name -> Programs.find(name).isPresent()));
    for (var program : programs) {
      host.run(program, "-w", "-P", "INPUT", "DROP");
    }

    assertThat(Firewall.openAll(host, "skw")).isFalse();
    assertThat(Firewall.openAll(host, "skw")).isFalse();
    for (var program : programs) {
      assertThat(host.run(program, "-w", "-S", "INPUT"))
          .containsOnlyOnce("ACCEPT")
          .contains("-i skw+ -m mark --mark 0x53003003");
    }

    Firewall.close(host, "skw");
    for (var program : programs) {
      assertThat(host.run(program, "-w", "-S", "INPUT")).doesNotContain("ACCEPT");
    }
    host.nft(
        """
        table inet firewalld {
          chain filter_IN_trusted { accept; }
          chain filter_INPUT { type filter hook input priority 10; iifname "skw*" goto filter_IN_trusted; }
        }\
        """);
    assertThat(Firewall.openAll(host, "skw")).isTrue();
  }

  private void serveAtLastPort(End server, End... others) throws IOException {
    echo(server.place.host(), 65_535);
    var replica = Set.of(new InetSocketAddress(server.place.address(), 65_535));
    server.tunnel.carry(replica, Set.of());
    List.of(others).forEach(end -> end.tunnel.carry(replica, Set.of()));
  }

  private static String allowed(End end) throws IOException {
    return end.place.host().run("wg", "show", end.link(), "allowed-ips");
  }

  /// A node with a chosen address, behind a router that gives each flow a random port.
  private End behind(Namespace router, String name, String address, String seen)
      throws IOException {
    var home = hosts.namespace(name);
    router.ip(
        List.of(
            "link add lan up type veth peer name eth0 netns " + home.file(),
            "address add 10.9.0.1/24 dev lan"));
    router.sysctl("net.ipv4.ip_forward", "1");
    router.nft(
        """
        table ip nat {
          chain leaving { type nat hook postrouting priority 100; oifname eth0 masquerade random; }
          chain input { type filter hook input priority 0; drop; }
        }\
        """);
    home.ip(
        List.of(
            "address add 10.9.0.2/24 dev eth0",
            "link set eth0 up",
            "route add default via 10.9.0.1"));
    var end = ends.add(home, address);
    end.peer.setSeenAddr(seen);
    return end;
  }

  /// Counts the packets on the wire that have the marker at an offset beyond all headers.
  private void countMarkers() throws IOException {
    var rules = new StringBuilder();
    for (var offset = 150; offset < 150 + MARKER.length(); offset++) {
      rules.append("@nh,%d,32 0x504c4149 counter name seen\n".formatted(offset * 8));
      rules.append("@nh,%d,32 0x504c4149 counter name seen\n".formatted((offset - 60) * 8));
    }
    hosts.wire.nft(
        "flush ruleset\ntable bridge wire { counter seen {}\nchain counting { type filter hook prerouting priority 0;\n%s}\n}"
            .formatted(rules));
  }

  private int markers() throws IOException {
    var listing = hosts.wire.run("nft", "list counter bridge wire seen");
    return Integer.parseInt(listing.replaceAll("(?s).*packets (\\d+).*", "$1"));
  }

  private static String fragments(Namespace host) throws IOException {
    return host.run("nstat", "-asz", "IpFragCreates");
  }

  private void echo(Namespace namespace, int port) throws IOException {
    var at = new InetSocketAddress(port);
    var udp = hosts.closeLater(namespace.call(() -> DatagramChannel.open().bind(at)));
    Hosts.repeat(
        udp,
        () -> {
          var datagram = ByteBuffer.allocate(10_000);
          var sender = udp.receive(datagram);
          return udp.send(datagram.flip(), sender);
        });
    echoTcp(namespace, port);
  }

  private void echoTcp(Namespace namespace, int port) throws IOException {
    var at = new InetSocketAddress(port);
    var tcp = hosts.closeLater(namespace.call(() -> ServerSocketChannel.open().bind(at)));
    Hosts.repeat(
        tcp,
        () -> {
          var client = tcp.accept();
          Hosts.repeat(
              client,
              () -> {
                try (client) {
                  return client
                      .socket()
                      .getInputStream()
                      .transferTo(client.socket().getOutputStream());
                }
              });
          return client;
        });
  }

  private Socket connect(Namespace from, String address, int port) throws IOException {
    var socket = hosts.closeLater(from.call(() -> SocketChannel.open().socket()));
    socket.connect(new InetSocketAddress(address, port), Hosts.PATIENCE_MILLIS);
    socket.setSoTimeout(Hosts.PATIENCE_MILLIS);
    return socket;
  }

  private static void exchange(Socket socket, int bytes) throws IOException {
    var data = MARKER.repeat(bytes / MARKER.length()).getBytes(ISO_8859_1);
    socket.getOutputStream().write(data);
    assertThat(socket.getInputStream().readNBytes(data.length)).isEqualTo(data);
  }

  private static boolean isClosed(Namespace from, String address, int port) throws IOException {
    try (var socket = from.call(() -> SocketChannel.open().socket())) {
      socket.connect(new InetSocketAddress(address, port), 500);
      return false;
    } catch (IOException e) {
      return true;
    }
  }

  private static void send(Namespace from, String address, int port) throws IOException {
    var _ = echoes(from, address, port, 800);
  }

  private static boolean echoes(Namespace from, String address, int bytes) throws IOException {
    return echoes(from, address, 7, bytes);
  }

  private static boolean echoes(Namespace from, String address, int port, int bytes)
      throws IOException {
    var data = MARKER.repeat(bytes).getBytes(ISO_8859_1);
    try (var socket = from.call(() -> DatagramChannel.open().socket())) {
      socket.setSoTimeout(50);
      socket.send(new DatagramPacket(data, bytes, new InetSocketAddress(address, port)));
      var answer = new DatagramPacket(data, data.length);
      socket.receive(answer);
      return answer.getLength() == bytes;
    } catch (IOException e) {
      return false;
    }
  }
}
