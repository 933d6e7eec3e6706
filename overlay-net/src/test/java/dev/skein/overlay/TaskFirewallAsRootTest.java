package dev.skein.overlay;

import static dev.skein.model.network.TaskFirewallMode.OFF;
import static dev.skein.model.network.TaskFirewallMode.ON;
import static dev.skein.model.network.TaskFirewallMode.ON_BY_DEFAULT;
import static dev.skein.model.network.TaskFirewallMode.PENDING;
import static dev.skein.overlay.Hosts.ask;
import static dev.skein.overlay.Hosts.await;
import static dev.skein.overlay.Hosts.get;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.host.net.Namespace;
import dev.skein.model.network.Ports;
import dev.skein.model.network.TaskFirewallMode;
import dev.skein.overlay.AttachRequest.Mode;
import dev.skein.overlay.Hosts.Host;
import dev.skein.proto.v1.BlockedConnection;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.Protocol;
import dev.skein.proto.v1.PublishMode;
import dev.skein.proto.v1.TaskFirewallPolicy;
import java.io.IOException;
import java.net.ConnectException;
import java.net.InetSocketAddress;
import java.net.PortUnreachableException;
import java.nio.ByteBuffer;
import java.nio.channels.DatagramChannel;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/// What tasks reach through their uplinks. No namespace here has a route to a real network.
@Tag("root")
final class TaskFirewallAsRootTest {
  private static final PortConfig TCP = PortConfig.newBuilder().setTargetPort(80).build();
  private static final PortConfig UDP = TCP.toBuilder().setProtocol(Protocol.PROTOCOL_UDP).build();
  private static final TaskFirewallPolicy OPEN =
      TaskFirewallPolicy.newBuilder().setExceptionsRecorded(true).build();
  private static final TaskFirewallPolicy PROTECTED =
      OPEN.toBuilder().addProtectedTargets("80/tcp").addProtectedTargets("80/udp").build();
  private static final TaskFirewallPolicy PORTS = OPEN.toBuilder().setAllowPorts(true).build();

  @RegisterExtension final Hosts hosts = new Hosts();

  /// Runs the replicas.
  private Host here;

  private Host there;

  @BeforeEach
  void twoNodes() throws IOException {
    hosts.network("shop", "10.0.1.0/24");
    here = hosts.host();
    there = hosts.host();
    hosts.publish();
  }

  @Test
  void noTaskReachesAProtectedPortExceptOverASharedNetwork() throws IOException {
    setMode(OFF);
    var vm = new StandIn(hosts, there.attach(StandIn.request(Mode.BRIDGE, List.of()))).inside;
    var clients = List.of(container(here, "near"), container(there, "far"), vm);
    var member = there.task("member", "shop", "10.0.1.9/24");
    var published = TCP.toBuilder().setPublishMode(PublishMode.PUBLISH_MODE_HOST).build();
    var open = replica(2, OPEN, TCP).getFirst();
    hosts.serve(here.own(), "proxy");
    var ports = replica(3, PROTECTED, TCP, published);

    for (var client : clients) {
      assertRefused(client, here.address(), ports.getFirst());
      assertThat(get(client, here.address(), ports.getLast())).startsWith("web.3");
      assertThat(get(client, here.address(), open)).startsWith("web.2");
      assertThat(get(client, here.address())).startsWith("proxy");
    }
    assertThat(get(member, "10.0.1.3")).startsWith("web.3");
    for (var proxy : List.of(here, there)) {
      assertThat(get(proxy.own(), here.address(), ports.getFirst())).startsWith("web.3");
    }
  }

  @Test
  void aProtectedPortIsClosedInAnEncryptedClusterToo() throws IOException {
    setMode(OFF);
    var far = container(there, "far");
    var open = replica(2, OPEN, TCP).getFirst();
    var closed = replica(3, PROTECTED, TCP).getFirst();
    var ends = new TunnelEnds(hosts);
    ends.add(here.place);
    ends.add(there.place);
    ends.turnOn();

    assertThat(get(far, here.address(), open)).startsWith("web.2");
    assertThat(get(there.own(), here.address(), closed)).startsWith("web.3");
    assertRefused(far, here.address(), closed);
  }

  @Test
  void protectionComesAndGoesWhileAFlowIsEstablished() throws IOException {
    setMode(OFF);
    var port = replica(2, OPEN, UDP).getFirst();
    for (var host : List.of(here, there)) {
      var flow = hosts.flow(container(host, "client"), here.address(), port);
      assertThat(ask(flow)).isEqualTo("web.2");
      setPolicy(here, "web.2", PROTECTED);
      assertThatThrownBy(() -> ask(flow)).isInstanceOf(PortUnreachableException.class);
      setPolicy(here, "web.2", OPEN);
      assertThat(ask(flow)).isEqualTo("web.2");
    }
  }

  @Test
  void aTasksReplyOpensNoFlowToAProtectedPort() throws IOException {
    setMode(OFF);
    here.networks.setFirewallPolicy("web", PROTECTED);
    var web = here.attach("web", Mode.BRIDGE, List.of(), UDP);
    var replica = bound(new Namespace(Objects.requireNonNull(web.namespace())), 80);
    var closed = web.ports().getFirst().getPublishedPort();
    var far = there.attach("far", Mode.BRIDGE, List.of(), UDP);
    var server = bound(new Namespace(Objects.requireNonNull(far.namespace())), 80);
    server.connect(new InetSocketAddress(here.address(), closed));

    // Masquerading keeps the source port, so this datagram seems to come from the replica. Only the
    // other node remembers the flow.
    here.own().sysctl("net.netfilter.nf_conntrack_udp_timeout", "0");
    var to = new InetSocketAddress(there.address(), far.ports().getFirst().getPublishedPort());
    bound(container(here, "near"), closed).send(ByteBuffer.allocate(1), to);
    assertThat(nextLength(server)).isOne();
    here.own().sysctl("net.netfilter.nf_conntrack_udp_timeout", "30");

    server.write(ByteBuffer.allocate(2));
    hosts.flow(there.own(), here.address(), closed).write(ByteBuffer.allocate(3));
    assertThat(nextLength(replica)).as("only the node's datagram arrives").isEqualTo(3);
  }

  @Test
  void allAssignedPortsAreClosedAndTheExceptionOpensNoProtectedOne() throws IOException {
    var open = replica(2, OPEN, TCP).getFirst();
    var closed = replica(3, PROTECTED, TCP).getFirst();
    for (var host : List.of(here, there)) {
      host.networks.setFirewallPolicy("scraper", PORTS);
      var scraper = container(host, "scraper");
      assertRefused(container(host, "client"), here.address(), open);
      assertRefused(scraper, here.address(), closed);
      assertThat(get(scraper, here.address(), open)).startsWith("web.2");
      assertThat(get(host.own(), here.address(), open)).startsWith("web.2");
    }
  }

  @Test
  void metadataIsBlockedButNotItsDns() throws IOException {
    var standIns = serveMetadata();
    var at = new InetSocketAddress(standIns.getFirst(), 53);
    var dns = hosts.closeLater(hosts.wire.call(() -> DatagramChannel.open().bind(at)));
    Hosts.repeat(dns, () -> dns.send(ByteBuffer.allocate(3), dns.receive(ByteBuffer.allocate(1))));
    var client = container(here, "client");
    var exempt = container(here, "exempt");
    setPolicy(here, "client", PORTS);
    setPolicy(here, "exempt", OPEN.toBuilder().setAllowMetadata(true).build());

    for (var standIn : standIns) {
      setMode(OFF);
      assertThat(get(client, standIn)).startsWith("stand-in");
      setMode(ON_BY_DEFAULT);
      assertRefused(client, standIn, 80);
      assertThat(get(exempt, standIn)).startsWith("stand-in");
      assertThat(get(here.own(), standIn)).startsWith("stand-in");
    }
    assertThat(ask(hosts.flow(client, standIns.getFirst(), 53))).hasSize(3);
    assertThat(get(client, Hosts.STRANGER)).startsWith("stand-in");
  }

  @Test
  void theDefaultRestrictsATaskOnlyOnceItsPolicyHasTheRecordedExceptions() throws IOException {
    var metadata = serveMetadata().getFirst();
    var port = replica(2, OPEN, TCP).getFirst();
    there.networks.setFirewallMode(PENDING);
    var near = container(here, "near");
    var far = container(there, "far");
    assertRefused(near, metadata, 80);

    setPolicy(here, "near", TaskFirewallPolicy.getDefaultInstance());
    setPolicy(there, "far", TaskFirewallPolicy.getDefaultInstance());
    assertThat(get(near, metadata)).startsWith("stand-in");
    assertThat(get(near, here.address(), port)).startsWith("web.2");
    assertThat(get(far, here.address(), port)).startsWith("web.2");
    assertThat(there.own().run("nft", "list sets")).doesNotContain("refused");

    setMode(ON);
    assertRefused(near, metadata, 80);
    assertRefused(far, here.address(), port);
  }

  @Test
  void aPortWithAnAddressIsOpenOnlyToTasksWithTheException() throws IOException {
    var confined = OPEN.toBuilder().addConfinedTargets("80/tcp").build();
    var loopback = TCP.toBuilder().setHostAddr("127.0.0.1").build();
    here.networks.setFirewallPolicy("db", confined);
    var attached = here.attach("db", Mode.BRIDGE, List.of(), loopback);
    hosts.serve(attached, "db");
    var port = attached.ports().getFirst().getPublishedPort();
    var onBridge = attached.addresses().getFirst();
    var near = container(here, "near");
    var far = container(there, "far");
    assertRefused(near, onBridge, 80);
    assertRefused(near, here.address(), port);
    assertRefused(far, here.address(), port);
    assertThat(get(there.own(), here.address(), port)).startsWith("db");

    for (var mode : List.of(OFF, ON_BY_DEFAULT)) {
      setMode(mode);
      setPolicy(here, "near", mode == OFF ? OPEN : PORTS);
      setPolicy(there, "far", mode == OFF ? OPEN : PORTS);
      assertThat(get(near, onBridge)).startsWith("db");
      assertThat(get(far, here.address(), port)).startsWith("db");
      assertRefused(near, here.address(), port);
    }

    setPolicy(here, "db", confined.toBuilder().addProtectedTargets("80/tcp").build());
    assertRefused(near, onBridge, 80);
    assertRefused(far, here.address(), port);
  }

  @Test
  void theExceptionBridgeOpensTheTargetButNotTheInternalPort() throws IOException {
    setMode(ON);
    var closed = PROTECTED.toBuilder().addConfinedTargets("80/tcp");
    here.networks.setFirewallPolicy("db", closed.clone().setOpenOnBridge(true).build());
    var attached = here.attach("db", Mode.BRIDGE, List.of(), TCP);
    hosts.serve(attached, "db");
    var near = container(here, "near");

    assertThat(get(near, attached.addresses().getFirst())).startsWith("db");
    assertRefused(near, here.address(), attached.ports().getFirst().getPublishedPort());
    setPolicy(here, "db", closed.build());
    assertRefused(near, attached.addresses().getFirst(), 80);
  }

  /// Such a node tags its standalone containers, and while it is stalled all its tasks, as having
  /// no exception.
  @Test
  void theDefaultSparesTheTasksOfANodeThatStillRunsThePreviousRelease() throws IOException {
    var open = replica(2, OPEN, TCP).getFirst();
    var closed = replica(3, PROTECTED, TCP).getFirst();
    var far = container(there, "far");
    there.predatesFirewallDefaults = true;
    hosts.publish();

    assertThat(get(far, here.address(), open)).startsWith("web.2");
    assertRefused(far, here.address(), closed);
    assertRefused(container(here, "near"), here.address(), open);
    setMode(ON);
    assertRefused(far, here.address(), open);
    there.predatesFirewallDefaults = false;
    setMode(ON_BY_DEFAULT);
    assertRefused(far, here.address(), open);
  }

  @Test
  void aConfinedTargetStaysOpenAtItsPublishedPortAndOnASharedNetwork() throws IOException {
    var published = TCP.toBuilder().setPublishMode(PublishMode.PUBLISH_MODE_HOST);
    here.networks.setFirewallPolicy("db", OPEN.toBuilder().addConfinedTargets("80/tcp").build());
    var joined = List.of(here.allocate("db", "shop", "10.0.1.2/24"));
    var attached = here.attach("db", Mode.BRIDGE, joined, published.build());
    hosts.serve(attached, "db");
    var near = container(here, "near");

    assertRefused(near, attached.addresses().getLast(), 80);
    assertThat(get(near, here.address(), attached.ports().getFirst().getPublishedPort()))
        .startsWith("db");
    assertThat(get(here.task("member", "shop", "10.0.1.9/24"), "10.0.1.2")).startsWith("db");
  }

  @Test
  void onBridgeNoOtherTaskReachesAProtectedTarget() throws IOException {
    serveMetadata();
    setMode(OFF);
    var published = TCP.toBuilder().setPublishMode(PublishMode.PUBLISH_MODE_HOST).build();
    var attached = here.attach("web", Mode.BRIDGE, List.of(), TCP, published);
    var web = hosts.serve(attached, "web");
    var ports = attached.ports().stream().map(PortConfig::getPublishedPort).toList();
    setPolicy(here, "client", PORTS);
    var other = here.attach("client", Mode.BRIDGE, List.of());
    var client = hosts.serve(other, "client");
    var ipv6 = web.run("ip", "-6", "-brief", "address").replaceAll("(?s).* (fec0\\S+)/.*", "$1");

    for (var address : List.of(attached.addresses().getFirst(), ipv6)) {
      setPolicy(here, "web", PROTECTED.toBuilder().clearExceptionsRecorded().build());
      assertThat(get(client, address)).startsWith("web");
      setPolicy(here, "web", OPEN.toBuilder().addProtectedTargets("80/udp").build());
      assertThat(get(client, address)).startsWith("web");
      assertThatThrownBy(() -> ask(hosts.flow(client, address, 80)))
          .isInstanceOf(PortUnreachableException.class);
      setPolicy(here, "web", PROTECTED);
      assertRefused(client, address, 80);
      assertThat(get(here.own(), address)).startsWith("web");
      assertThat(get(web, address)).as("a sidecar or a health check").startsWith("web");
    }
    assertThat(get(client, here.address(), ports.getLast())).startsWith("web");
    assertThat(get(there.own(), here.address(), ports.getFirst())).startsWith("web");
    assertThat(ask(hosts.flow(web, other.addresses().getFirst(), 80))).isEqualTo("client");
    assertThat(here.networks.firewalls().blockedConnections())
        .containsExactlyInAnyOrder(
            blocked("client", TCP, 80).setTargetTaskId("web").build(),
            blocked("client", UDP, 80).setTargetTaskId("web").build());
  }

  @Test
  void theClientsNodeRemembersABlockedConnectionForAWhileAfterTheTaskHasEnded() throws IOException {
    var metadata = serveMetadata();
    var ports = replica(2, OPEN, TCP, UDP);
    for (var host : List.of(here, there)) {
      var client = container(host, "client");
      assertThat(host.networks.firewalls().blockedConnections()).isEmpty();
      assertRefused(client, here.address(), ports.getFirst());
      assertThatThrownBy(() -> ask(hosts.flow(client, here.address(), ports.getLast())))
          .isInstanceOf(PortUnreachableException.class);
      host.networks.detach("client");
      hosts.publish();
      assertThat(host.networks.firewalls().blockedConnections())
          .containsExactlyInAnyOrder(
              blocked("client", TCP, ports.getFirst()).setNodeId(here.place.nodeId()).build(),
              blocked("client", UDP, ports.getLast()).setNodeId(here.place.nodeId()).build());
    }
    hosts.pass(Duration.ofMinutes(15));
    for (var address : metadata) {
      assertRefused(container(here, "probe" + metadata.indexOf(address)), address, 80);
    }
    assertThat(here.networks.firewalls().blockedConnections())
        .noneMatch(each -> each.getTaskId().equals("client"))
        .filteredOn(BlockedConnection::getMetadata)
        .extracting(BlockedConnection::getTaskId)
        .containsExactlyInAnyOrder("probe0", "probe1");

    // The elements of the sets are no damage.
    hosts.pass(NodeNetworks.REPAIR_PERIOD);
    var rules = here.own().run("nft", "--handle", "--terse", "list ruleset");
    assertRefused(container(here, "late"), metadata.getFirst(), 81);
    here.own().nft("add table ip other\ndelete table ip other");
    hosts.pass(NodeNetworks.REPAIR_PERIOD);
    assertThat(here.own().run("nft", "--handle", "--terse", "list ruleset"))
        .contains(rules.lines().filter(line -> line.contains("jump note")).toList());
  }

  @Test
  void onlyTheTtlOfTasksPacketsToNodesIsATag() throws IOException {
    var port = replica(2, PROTECTED, TCP).getFirst();
    there.own().sysctl("net.ipv4.ip_default_ttl", "200");
    hosts.pass(NodeNetworks.REPAIR_PERIOD);
    assertThat(get(there.own(), here.address(), port)).startsWith("web.2");

    var visitor = hosts.namespace("visitor");
    var link = "link add skmesh up type veth peer name eth0 netns " + visitor.file();
    here.own().ip(List.of(link, "address add 198.51.100.1/24 dev skmesh"));
    visitor.ip(
        List.of(
            "address add 198.51.100.2/24 dev eth0",
            "link set eth0 up",
            "route add default via 198.51.100.1 hoplimit 200"));
    assertThat(get(visitor, here.address(), port)).startsWith("web.2");

    var far = container(there, "far");
    far.sysctl("net.ipv4.ip_default_ttl", "7");
    assertRefused(far, here.address(), port);
    hosts.serve(hosts.wire, "world");
    hosts.wire.nft(
        "table ip t { chain c { type filter hook input priority 0; ip ttl != 6 reject; }; }");
    assertThat(get(far, Hosts.STRANGER)).startsWith("world");
  }

  @Test
  void aReplicaOnTheHostNetworkIsProtectedBeforeAnyManagerAnswers() throws IOException {
    var saved = List.copyOf(there.networks.table().peers().values());
    here.networks.close();
    there.networks.close();
    here.open();
    here.networks.adopt("process", List.of(TCP.toBuilder().setPublishedPort(80).build()));
    here.networks.setFirewallPolicy("process", PROTECTED);
    here.networks.start();
    there.open();
    there.networks.restorePeers(saved);
    there.networks.start();
    hosts.serve(here.own(), "process");

    assertRefused(container(here, "near"), "169.254.64.1", 80);
    var far = container(there, "far");
    assertRefused(far, here.address(), 80);
    assertThat(get(there.own(), here.address())).startsWith("process");

    here.networks.detach("near");
    here.networks.detach("process");
    await("the removal", () -> here.own().run("nft", "list ruleset").isEmpty());
    assertThat(get(far, here.address())).startsWith("process");
  }

  @Test
  void theRulesOutlastTheDaemonAndReturnAfterAFlush() throws IOException {
    var far = container(there, "far");
    var port = replica(2, PROTECTED, TCP).getFirst();
    here.networks.close();
    here.open("web.2");
    assertRefused(far, here.address(), port);
    here.networks.setFirewallPolicy("web.2", PROTECTED);
    here.networks.start();

    here.own().nft("flush ruleset");
    there.own().nft("flush ruleset");
    hosts.pass(NodeNetworks.REPAIR_PERIOD);
    assertThat(get(there.own(), here.address(), port)).startsWith("web.2");
    assertRefused(far, here.address(), port);
  }

  /// Makes the test's own wire answer at two metadata addresses, and returns them.
  private List<String> serveMetadata() throws IOException {
    hosts.wire.ip(
        List.of(
            "address add 169.254.169.254/32 dev br0",
            "address add fd00:ec2::254/128 dev br0 nodad",
            "address add 2001:db8::fe/64 dev br0 nodad"));
    addIpv6(here.own(), "2001:db8::1");
    here.own().ip(List.of("route add default via " + Hosts.STRANGER));
    hosts.serve(hosts.wire, "stand-in");
    return List.of("169.254.169.254", "fd00:ec2::254");
  }

  private static BlockedConnection.Builder blocked(String task, PortConfig like, int port) {
    return BlockedConnection.newBuilder()
        .setTaskId(task)
        .setProtocol(Ports.protocol(like))
        .setPort(port);
  }

  private DatagramChannel bound(Namespace task, int port) throws IOException {
    return hosts.closeLater(
        task.call(() -> DatagramChannel.open().bind(new InetSocketAddress(port))));
  }

  private static int nextLength(DatagramChannel channel) throws IOException {
    var datagram = ByteBuffer.allocate(8);
    channel.configureBlocking(false);
    await("a datagram", () -> channel.receive(datagram) != null);
    return datagram.position();
  }

  private static void addIpv6(Namespace machine, String address) throws IOException {
    machine.ip(
        List.of(
            "address add " + address + "/64 dev eth0 nodad", "route add ::/0 via 2001:db8::fe"));
  }

  /// Starts `web.NUMBER` in the network `shop`, and returns its ports on the node.
  private List<Integer> replica(int number, TaskFirewallPolicy policy, PortConfig... ports)
      throws IOException {
    var id = "web." + number;
    var joined = List.of(here.allocate(id, "shop", "10.0.1." + number + "/24"));
    here.networks.setFirewallPolicy(id, policy);
    var attached = here.attach(id, Mode.OVERLAY, joined, ports);
    hosts.serve(attached, id);
    return attached.ports().stream().map(PortConfig::getPublishedPort).toList();
  }

  private static Namespace container(Host host, String id) throws IOException {
    var attached = host.attach(id, Mode.BRIDGE, List.of());
    return new Namespace(Objects.requireNonNull(attached.namespace()));
  }

  private void setPolicy(Host host, String id, TaskFirewallPolicy policy) {
    host.networks.setFirewallPolicy(id, policy);
    hosts.publish();
  }

  private void setMode(TaskFirewallMode mode) {
    List.of(here, there).forEach(host -> host.networks.setFirewallMode(mode));
    hosts.publish();
  }

  private static void assertRefused(Namespace from, String address, int port) {
    assertThatThrownBy(() -> get(from, address, port)).isInstanceOf(ConnectException.class);
  }
}
