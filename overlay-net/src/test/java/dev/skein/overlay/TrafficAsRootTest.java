package dev.skein.overlay;

import static dev.skein.overlay.Hosts.STRANGER;
import static dev.skein.overlay.Hosts.ask;
import static dev.skein.overlay.Hosts.dig;
import static dev.skein.overlay.Hosts.get;
import static dev.skein.overlay.Hosts.isCutOff;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.overlay.AttachRequest.Mode;
import dev.skein.proto.v1.Diagnosis.Finding;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.Protocol;
import dev.skein.proto.v1.PublishMode;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/// Who reaches whom, between real namespaces.
@Tag("root")
final class TrafficAsRootTest {

  @RegisterExtension final Hosts hosts = new Hosts();

  @Test
  void tasksReachEachOtherAcrossHostsInAllSubnets() throws IOException {
    hosts.network("net", "10.0.1.0/24", "10.0.2.0/24", "fd00:1::/64");
    hosts.service("net", "b", "10.0.1.9", "fd00:1::9");
    var a = hosts.host().task("a", "net", "10.0.1.2/24", "fd00:1::2/64");
    hosts.host().task("b", "net", "10.0.2.3/24", "fd00:1::3/64");

    assertThat(get(a, "10.0.2.3")).isEqualTo("b 10.0.1.2");
    assertThat(ask(hosts.flow(a, "10.0.2.3", 80))).isEqualTo("b");
    assertThat(dig(a, "b AAAA")).containsExactly("fd00:1::9");
    assertThat(get(a, "fd00:1::9")).isEqualTo("b fd00:1:0:0:0:0:0:2");
    assertThat(a.run("ip", "link", "show", "eth0")).contains("mtu 1450");
    assertThat(a.run("ping", "-c1", "-Mdo", "-s1422", "10.0.2.3")).contains("1 received");
  }

  @Test
  void aVirtualIpAvoidsADeadNodeThatTheManagersStillList() throws IOException {
    hosts.network("net", "10.0.1.0/24");
    hosts.service("net", "web", "10.0.1.9");
    hosts.service("net", "db", "10.0.1.10");
    var one = hosts.host();
    var two = hosts.host();
    var caller = one.task("caller", "net", "10.0.1.2/24");
    one.task("web.1", "net", "10.0.1.3/24");
    two.task("web.2", "net", "10.0.1.4/24");
    two.task("db.1", "net", "10.0.1.5/24");
    caller.nft(
        "table ip seen { chain c { type filter hook input priority 0; tcp flags rst counter; }; }");
    Hosts.await(
        "an answered probe", () -> !caller.run("nft", "list table ip seen").contains("packets 0"));

    hosts.wire.ip(List.of("link set h2 nomaster"));
    for (var i = 0; i < 4; i++) {
      assertThat(get(caller, "10.0.1.9")).startsWith("web.1");
    }
    Hosts.await("the node is avoided", () -> dig(caller, "tasks.web").equals(List.of("10.0.1.3")));
    assertThat(dig(caller, "tasks.db")).containsExactly("10.0.1.5");

    hosts.wire.ip(List.of("link set h2 master br0"));
    Hosts.await("the node is used again", () -> get(caller, "10.0.1.9").startsWith("web.2"));
  }

  @Test
  void aPortThatATaskForwardsByDnatReachesAVirtualIp() throws IOException {
    hosts.network("net", "10.0.1.0/24", "fd00:1::/64");
    hosts.service("net", "web", "10.0.1.9", "fd00:1::9");
    var one = hosts.host();
    var caller = one.task("caller", "net", "10.0.1.2/24", "fd00:1::2/64");
    var gate = one.task("gate", "net", "10.0.1.3/24", "fd00:1::3/64");
    var near = one.task("web.1", "net", "10.0.1.4/24", "fd00:1::4/64");
    hosts.host().task("web.2", "net", "10.0.1.5/24", "fd00:1::5/64");
    gate.sysctl("net.ipv4.ip_forward", "1");
    gate.sysctl("net.ipv6.conf.all.forwarding", "1");
    for (var protocol : List.of("tcp", "udp")) {
      for (var chain : List.of("PREROUTING", "OUTPUT")) {
        var rule =
            "-t nat -A " + chain + " -p " + protocol + " --dport 81 -j DNAT --to 10.0.1.9:80";
        gate.run(("iptables " + rule).split(" "));
      }
    }
    gate.nft(
        """
        table inet own {
          chain arriving {
            type nat hook prerouting priority -100
            tcp dport 82 dnat ip to 10.0.1.9
            meta l4proto { tcp, udp } th dport 81 dnat ip6 to [fd00:1::9]:80
          }
          chain leaving { type nat hook postrouting priority 100; oifname eth0 masquerade; }
        }
        """);

    assertThat(List.of(get(caller, "10.0.1.3", 81), get(caller, "10.0.1.3", 81)))
        .containsExactlyInAnyOrder("web.1 10.0.1.3", "web.2 10.0.1.3");
    assertThat(List.of(get(caller, "fd00:1::3", 81), get(caller, "fd00:1::3", 81)))
        .map(answer -> answer.substring(0, 5))
        .containsExactlyInAnyOrder("web.1", "web.2");
    assertThat(ask(hosts.flow(caller, "fd00:1::3", 81))).startsWith("web.");
    var steady = hosts.flow(caller, "10.0.1.3", 81);
    assertThat(ask(steady)).startsWith("web.").isEqualTo(ask(steady));
    assertThat(get(gate, "10.0.1.200", 81)).startsWith("web.");
    assertThat(gate.run("nft", "list", "ruleset")).contains("direct_send");

    hosts.ready("net", "web.1");
    var flow = hosts.flow(caller, "10.0.1.3", 81);
    assertThat(ask(flow)).isEqualTo("web.1");
    try (var server = near.call(() -> ServerSocketChannel.open().bind(new InetSocketAddress(82)));
        var client = caller.call(() -> SocketChannel.open(new InetSocketAddress("10.0.1.3", 82)));
        var accepted = server.accept().socket()) {
      hosts.ready("net", "web.2");
      assertThat(ask(flow)).isEqualTo("web.2");
      client.write(ByteBuffer.allocate(20_000));
      accepted.setSoTimeout(Hosts.PATIENCE_MILLIS);
      assertThat(accepted.getInputStream().readNBytes(20_000)).hasSize(20_000);
    }
    hosts.ready("net");
    assertThatThrownBy(() -> get(caller, "10.0.1.3", 81)).hasMessageContaining("refused");
  }

  @Test
  void aServiceThatAnswersEarlyLeadsToStartingTasksOnlyWhileNoneIsReady() throws IOException {
    hosts.network("net", "10.0.1.0/24");
    var service = hosts.service("net", "web", "10.0.1.9").addNames("alias");
    var host = hosts.host();
    var caller = host.task("caller", "net", "10.0.1.2/24");
    var first = host.task("web.1", "net", "10.0.1.3/24");
    host.task("web.2", "net", "10.0.1.4/24");
    hosts.table("net").getEndpointsBuilder(1).setStarting(true);
    hosts.ready("net");
    assertThat(isCutOff(caller, "10.0.1.9")).isTrue();
    assertThat(dig(first, "web")).containsExactly("10.0.1.9");

    service.setAnswersEarly(true);
    hosts.publish();
    assertThat(get(caller, dig(caller, "alias").getFirst())).startsWith("web.1");
    assertThat(dig(caller, "tasks.web")).containsExactly("10.0.1.3");

    hosts.ready("net", "web.2");
    assertThat(List.of(get(caller, "10.0.1.9"), get(caller, "10.0.1.9")))
        .containsOnly("web.2 10.0.1.2");
    assertThat(dig(caller, "tasks.web")).containsExactly("10.0.1.4");
    assertThat(dig(first, "alias")).containsExactly("10.0.1.3");
    assertThat(dig(first, "tasks.web")).containsExactlyInAnyOrder("10.0.1.3", "10.0.1.4");
  }

  @Test
  void networksWithTheSameSubnetStayApart() throws IOException {
    hosts.network("red", "10.0.1.0/24");
    hosts.network("blue", "10.0.1.0/24");
    var one = hosts.host();
    var two = hosts.host();
    var red = one.task("red.1", "red", "10.0.1.2/24");
    var blue = one.task("blue.1", "blue", "10.0.1.2/24");
    two.task("red.2", "red", "10.0.1.3/24");
    two.task("blue.2", "blue", "10.0.1.3/24");
    one.task("blue.3", "blue", "10.0.1.4/24");

    assertThat(get(red, "10.0.1.3")).startsWith("red.2");
    assertThat(get(blue, "10.0.1.3")).startsWith("blue.2");
    assertThat(isCutOff(red, "10.0.1.4")).isTrue();
    assertThat(dig(red, "blue.2")).isEmpty();
    var both =
        List.of(one.allocate("x", "red", "10.0.1.5/24"), one.allocate("x", "blue", "10.0.1.6/24"));
    assertThatThrownBy(() -> one.attach("x", Mode.OVERLAY, both))
        .hasMessageContaining("red and blue overlap");
  }

  @Test
  void eachKindOfNetworkLeadsWhereItShouldUnderForwardDrop() throws IOException {
    hosts.network("open", "10.0.1.0/24");
    hosts.network("closed", "10.0.2.0/24").setInternal(true);
    var host = hosts.host();
    hosts.serve(hosts.wire, "world");
    host.own().run("iptables", "-P", "FORWARD", "DROP");
    var open = host.task("open", "open", "10.0.1.2/24");
    var published =
        host.attach(
            "closed",
            Mode.OVERLAY,
            List.of(host.allocate("closed", "closed", "10.0.2.2/24")),
            port(Protocol.PROTOCOL_TCP));
    var closed = hosts.serve(published, "closed");
    var none = hosts.serve(host.attach("none", Mode.NONE, List.of()), "none");
    var first = hosts.serve(host.attach("first", Mode.BRIDGE, List.of()), "first");
    var second = host.attach("second", Mode.BRIDGE, List.of());
    hosts.serve(second, "second");

    assertThat(get(open, STRANGER)).isEqualTo("world 192.0.2.1");
    assertThat(isCutOff(closed, STRANGER)).isTrue();
    assertThat(get(hosts.wire, host.address(), published.ports().getFirst().getPublishedPort()))
        .startsWith("closed");
    assertThat(isCutOff(none, STRANGER)).isTrue();
    assertThat(get(first, second.addresses().getFirst())).startsWith("second");
    assertThat(isCutOff(open, second.addresses().getFirst())).isTrue();
    hosts.wire.ip(List.of("route add default via " + host.address()));
    assertThat(isCutOff(hosts.wire, second.addresses().getFirst())).isTrue();
    assertThat(host.own().run("iptables", "-S", "FORWARD")).contains("-i skt+");
    host.leave();
    assertThat(host.own().run("iptables", "-S", "FORWARD")).isEqualTo("-P FORWARD DROP\n");
  }

  @Test
  void aPortLeadsToItsTaskFromEverywhereAndKeepsTheClientsAddress() throws IOException {
    var host = hosts.host();
    var attached =
        host.attach(
            "old",
            Mode.BRIDGE,
            List.of(),
            port(Protocol.PROTOCOL_TCP),
            port(Protocol.PROTOCOL_UDP));
    var task = hosts.serve(attached, "old");
    var tcp = attached.ports().getFirst().getPublishedPort();
    var flow =
        hosts.flow(hosts.wire, host.address(), attached.ports().getLast().getPublishedPort());

    assertThat(attached.environment()).containsEntry("PORT", "80");
    assertThat(get(hosts.wire, host.address(), tcp)).isEqualTo("old " + STRANGER);
    assertThat(get(host.own(), "127.0.0.1", tcp)).startsWith("old");
    assertThat(get(task, host.address(), tcp)).startsWith("old");
    assertThat(ask(flow)).isEqualTo("old");
    host.networks.detach("old");
    hosts.serve(host.attach("new", Mode.BRIDGE, List.of(), attached.ports().getLast()), "new");
    assertThat(ask(flow)).isEqualTo("new");
  }

  @Test
  void nodesOnLoopbackAddressesShareOneKernel() throws IOException {
    hosts.network("net", "10.0.1.0/24");
    var one = hosts.node(hosts.wire, "127.0.1.1", "");
    var two = hosts.node(hosts.wire, "127.0.1.2", "");
    hosts.pass(NodeNetworks.REPAIR_PERIOD);
    assertThat(hosts.wire.run("nft", "list", "ruleset")).isEmpty();
    var a = one.task("a", "net", "10.0.1.2/24");
    var b =
        two.attach(
            "b",
            Mode.OVERLAY,
            List.of(two.allocate("b", "net", "10.0.1.3/24")),
            port(Protocol.PROTOCOL_TCP));
    hosts.serve(b, "b");
    hosts.pass(NodeNetworks.REPAIR_PERIOD);

    assertThat(get(a, "10.0.1.3")).isEqualTo("b 10.0.1.2");
    one.leave();
    assertThat(get(hosts.wire, two.address(), b.ports().getFirst().getPublishedPort()))
        .startsWith("b");
  }

  @Test
  void nodesThatShareAKernelCanProbeTheFirewallAtTheSameTime() throws Exception {
    var nodes = new ArrayList<Callable<List<Finding>>>();
    for (var address : List.of("127.0.1.1", "127.0.1.2", "127.0.1.3")) {
      nodes.add(hosts.node(hosts.wire, address, "").networks::probeFirewall);
    }

    try (var threads = Executors.newCachedThreadPool()) {
      for (var probe : threads.invokeAll(nodes)) {
        assertThat(probe.get()).isNotEmpty().allMatch(Finding::getPassed);
      }
    }
  }

  @Test
  void aRunningContainerJoinsAndLeavesANetwork() throws IOException {
    hosts.network("net", "10.0.1.0/24");
    var host = hosts.host();
    host.task("db", "net", "10.0.1.2/24");
    var shell = hosts.serve(host.attach("shell", Mode.BRIDGE, List.of()), "shell");

    host.networks.reconnect(
        "shell", List.of(host.allocate("shell", "net", "10.0.1.3/24")), List.of());
    assertThat(get(shell, dig(shell, "db").getFirst())).isEqualTo("db 10.0.1.3");
    host.networks.reconnect("shell", List.of(), List.of());
    assertThat(isCutOff(shell, "10.0.1.2")).isTrue();
  }

  @Test
  void tasksComeAndGoAtTheSameTimeAndDuringRepairs() throws Exception {
    hosts.network("net", "10.0.1.0/24");
    hosts.service("net", "db", "10.0.1.9");
    hosts.host().task("db", "net", "10.0.1.2/24");
    var host = hosts.host();
    var lives = new ArrayList<Callable<String>>();
    for (var i = 10; i < 22; i++) {
      var id = "web." + i;
      var joined = List.of(host.allocate(id, "net", "10.0.1." + i + "/24"));
      lives.add(() -> {
        host.attach(id, Mode.OVERLAY, joined);
        host.networks.detach(id);
        host.attach(id, Mode.OVERLAY, joined, port(Protocol.PROTOCOL_TCP));
        return id;
      });
    }

    try (var threads = Executors.newVirtualThreadPerTaskExecutor()) {
      var started = lives.stream().map(threads::submit).toList();
      hosts.pass(NodeNetworks.REPAIR_PERIOD);
      for (var each : started) {
        var id = each.get();
        var attached = host.networks.ownNetwork(id).orElseThrow();
        assertThat(get(hosts.serve(attached, id), "10.0.1.9")).startsWith("db");
        assertThat(get(hosts.wire, host.address(), attached.ports().getFirst().getPublishedPort()))
            .startsWith(id);
      }
    }
  }

  private static PortConfig port(Protocol protocol) {
    return PortConfig.newBuilder()
        .setProtocol(protocol)
        .setTargetPort(80)
        .setPublishMode(PublishMode.PUBLISH_MODE_HOST)
        .build();
  }
}
