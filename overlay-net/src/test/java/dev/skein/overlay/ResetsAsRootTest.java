package dev.skein.overlay;

import static dev.skein.overlay.Hosts.get;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.host.net.Namespace;
import dev.skein.overlay.AttachRequest.Mode;
import dev.skein.overlay.Hosts.Host;
import dev.skein.proto.v1.NetworkEndpoint;
import dev.skein.proto.v1.NetworkPeer;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.PublishMode;
import java.io.IOException;
import java.net.ConnectException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalInt;
import java.util.Set;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// What becomes of idle TCP connections whose other end is gone. The task `db.1` on the second host
/// is the one that goes.
@Tag("root")
@SuppressWarnings("NullAway.Init")
final class ResetsAsRootTest {
  private static final int PORT = 81;
  private static final String APP = "10.0.1.2";
  private static final String APP6 = "fd00:1::2";
  private static final String DB = "10.0.1.5";
  private static final String DB6 = "fd00:1::5";
  private static final String VIP = "10.0.1.10";
  private static final String VIP6 = "fd00:1::10";
  private static final String[] DB_ADDRESSES = {DB + "/24", DB6 + "/64"};

  @RegisterExtension final Hosts hosts = new Hosts();
  private final Map<Map.Entry<Namespace, Integer>, ServerSocketChannel> listeners = new HashMap<>();
  private Host one;
  private Host two;
  private Namespace db;

  private record Connection(Socket client, Socket server) {}

  @BeforeEach
  void build() throws IOException {
    hosts.network("net", "10.0.1.0/24", "fd00:1::/64");
    hosts.service("net", "db", VIP, VIP6);
    one = hosts.host();
    two = hosts.host();
    db = two.task("db.1", "net", DB_ADDRESSES);
  }

  private Namespace app() throws IOException {
    return one.task("app.1", "net", APP + "/24", APP6 + "/64");
  }

  private Connection connect(Namespace from, String address, Namespace to) throws IOException {
    return connect(from, new InetSocketAddress(address, PORT), to, PORT);
  }

  private Connection connect(Namespace from, InetSocketAddress address, Namespace to, int port)
      throws IOException {
    var server = listeners.get(Map.entry(to, port));
    if (server == null) {
      server = to.call(() -> ServerSocketChannel.open().bind(new InetSocketAddress(port)));
      listeners.put(Map.entry(to, port), hosts.closeLater(server));
    }
    var client = hosts.closeLater(from.call(() -> SocketChannel.open().socket()));
    client.connect(address, Hosts.PATIENCE_MILLIS);
    var accepted = hosts.closeLater(server.accept().socket());
    client.setSoTimeout(Hosts.PATIENCE_MILLIS);
    accepted.setSoTimeout(Hosts.PATIENCE_MILLIS);
    return new Connection(client, accepted);
  }

  /// Connects in both directions and both families, also through the virtual IPs.
  private List<Connection> connectAll(Namespace app, Namespace database) throws IOException {
    // The kernel responds to two tickles a second, and the hosts' clock runs faster than its own.
    app.sysctl("net.ipv4.tcp_invalid_ratelimit", "0");
    var all = new ArrayList<Connection>();
    for (var address : List.of(DB, DB6, VIP, VIP6)) {
      all.add(connect(app, address, database));
    }
    for (var address : List.of(APP, APP6)) {
      all.add(connect(database, address, app));
    }
    return all;
  }

  private static void assertAppIsReset(List<Connection> all) {
    all.subList(0, 4).forEach(each -> assertReset(each.client));
    all.subList(4, 6).forEach(each -> assertReset(each.server));
  }

  private static void assertReset(Socket socket) {
    assertThatThrownBy(() -> socket.getInputStream().read())
        .as("%s", socket)
        .hasMessageMatching(".*(reset|abort).*");
  }

  private static void assertWorks(List<Connection> all) throws IOException {
    for (var each : all) {
      each.client.getOutputStream().write(1);
      assertThat(each.server.getInputStream().read()).isEqualTo(1);
      each.server.getOutputStream().write(2);
      assertThat(each.client.getInputStream().read()).isEqualTo(2);
    }
  }

  private NetworkEndpoint.Builder endpoint(String id) {
    return hosts.table("net").getEndpointsBuilderList().stream()
        .filter(each -> each.getId().equals(id))
        .findAny()
        .orElseThrow();
  }

  /// Takes `db.1` out of the table, and tells no host.
  private void removeDb() {
    var table = hosts.table("net");
    table.removeEndpoints(table.getEndpointsList().indexOf(endpoint("db.1").build()));
  }

  /// `db.1` vanishes without a word, as in a power cut.
  private void crashDb() throws IOException {
    db.ip(List.of("link set eth0 down"));
    two.networks.detach("db.1");
  }

  private void passSeconds(int seconds) {
    for (var i = 0; i < seconds; i++) {
      hosts.pass(Duration.ofSeconds(1));
    }
  }

  @Test
  void aCutResetsNothingUntilTheTaskIsDeposed() throws IOException {
    var app = app();
    var bystander =
        connect(app, "10.0.1.6", one.task("other.1", "net", "10.0.1.6/24", "fd00:1::6/64"));
    var all = connectAll(app, db);

    hosts.wire.ip(List.of("link set h2 nomaster"));
    hosts.ready("net", "app.1");
    hosts.pass(Duration.ofMinutes(5));
    hosts.wire.ip(List.of("link set h2 master br0"));
    assertWorks(all);

    hosts.wire.ip(List.of("link set h2 nomaster"));
    one.task("db.2", "net", "10.0.1.7/24", "fd00:1::7/64");
    endpoint("db.1").setDeposed(true);
    hosts.publish();
    assertAppIsReset(all);
    assertWorks(List.of(bystander));
    hosts.publish();
    assertThat(app.run("conntrack", "--dump", "-p", "tcp", "--dport", "" + PORT))
        .contains("10.0.1.6")
        .doesNotContain(DB, DB6);
    assertThatThrownBy(() -> get(app, DB)).isInstanceOf(ConnectException.class);
    assertThat(get(app, VIP)).startsWith("db.2");
  }

  @Test
  void aTaskThatEndedWithItsNodeIsResetAfterTheDaemonsRestart() throws IOException {
    var all = connectAll(app(), db);
    crashDb();
    one.networks.close();
    removeDb();
    one.start("app.1");
    hosts.publish();

    // The next daemon finishes what this one has only noticed.
    one.networks.close();
    one.start("app.1");
    passSeconds(2);
    assertAppIsReset(all);
  }

  @Test
  void aRestartedDaemonDoesNotTrustItsStoredTable() throws IOException {
    var app = app();
    var old = connectAll(app, db);
    crashDb();
    endpoint("db.1").setId("db.2").setReady(false).setPreparing(true);
    hosts.publish();
    one.networks.close();
    one.isAway = true;
    var table = hosts.table("net");
    table.removeEndpoints(table.getEndpointsList().indexOf(endpoint("db.2").build()));
    var fresh = List.of(connect(two.task("db.2", "net", DB_ADDRESSES), APP, app));

    one.start("app.1");
    for (var i = 0; i < 4; i++) {
      passSeconds(1);
      one.networks.avoidPeers(Set.of());
      assertWorks(fresh);
    }
    one.isAway = false;
    passSeconds(8);
    assertAppIsReset(old);
    assertWorks(fresh);
  }

  @Test
  void departuresInQuickSuccessionShareALaterListing() throws IOException {
    var app = app();
    two.task("other.1", "net", "10.0.1.6/24", "fd00:1::6/64");
    var all = connectAll(app, db);
    endpoint("other.1").setId("other.2").setPreparing(true);
    hosts.publish();
    removeDb();

    // The grace period begins with the listing.
    passSeconds(2);
    assertThat(app.run("ss", "-Htn", "state", "established")).hasLineCount(all.size());
    passSeconds(1);
    assertAppIsReset(all);
  }

  @Test
  void aTaskThatExitedLeavesItsLastBytes() throws IOException {
    var app = app();
    var closed = connect(app, VIP, db);
    var unclosed = connect(app, VIP, db);
    closed.server.getOutputStream().write(new byte[1_000]);
    closed.server.close();
    unclosed.server.getOutputStream().write(new byte[1_000]);
    Hosts.await("the bytes", () -> unclosed.client.getInputStream().available() == 1_000);
    Hosts.await("the FIN", () -> app.run("ss", "-Htn").contains("CLOSE-WAIT"));

    crashDb();
    removeDb();
    passSeconds(5);

    assertThat(app.run("ss", "-Htn", "dport = :" + PORT)).contains("CLOSE-WAIT").hasLineCount(1);
    assertThat(closed.client.getInputStream().readAllBytes()).hasSize(1_000);
    assertThat(unclosed.client.getInputStream().readNBytes(1_000)).hasSize(1_000);
    assertReset(unclosed.client);
  }

  @ParameterizedTest
  @ValueSource(strings = {"the same node", "another node", "the peer's node"})
  void oneUpdateGivesTheAddressToASuccessor(String place) throws IOException {
    var next = place.equals("another node") ? hosts.host() : place.contains("same") ? two : one;
    var app = app();
    var old = connectAll(app, db);
    var datagrams = hosts.flow(app, VIP, 80);
    assertThat(Hosts.ask(datagrams)).isEqualTo("db.1");

    crashDb();
    removeDb();
    var successor = next.task("db.2", "net", DB_ADDRESSES);
    var fresh = connectAll(app, successor);
    passSeconds(8);

    assertAppIsReset(old);
    hosts.pass(Duration.ofMinutes(5));
    assertWorks(fresh);
    assertThat(Hosts.ask(datagrams)).isEqualTo("db.2");
  }

  @Test
  void aNodeThatWasAwayKeepsItsConnectionsWithTheSuccessor() throws IOException {
    var app = app();
    var old = connectAll(app, db);
    crashDb();
    removeDb();
    one.isAway = true;
    var fresh = connectAll(app, two.task("db.2", "net", DB_ADDRESSES));

    one.isAway = false;
    passSeconds(8);

    assertAppIsReset(old);
    assertWorks(fresh);
  }

  @Test
  void theResetDoesNotWaitForASuccessorToStart() throws IOException {
    var all = connectAll(app(), db);
    crashDb();
    endpoint("db.1").setId("db.2").setReady(false).setPreparing(true);
    passSeconds(2);
    assertAppIsReset(all);
  }

  @ParameterizedTest
  @ValueSource(strings = {"deposed", "removed", "inherited"})
  void aVirtualMachineIsResetToo(String fate) throws IOException {
    var joined = List.of(one.allocate("vm.1", "net", APP + "/24", APP6 + "/64"));
    var guest = new StandIn(hosts, one.attach(StandIn.request(Mode.OVERLAY, joined))).inside;
    var all = connectAll(guest, db);

    crashDb();
    if (fate.equals("deposed")) {
      endpoint("db.1").setDeposed(true);
    } else {
      removeDb();
    }
    if (fate.equals("inherited")) {
      two.task("db.2", "net", DB_ADDRESSES);
    }
    Hosts.await(
        "the resets",
        () -> {
          passSeconds(1);
          return !guest.run("ss", "-Htn").contains(":" + PORT + " ");
        });
    assertAppIsReset(all);

    if (fate.equals("removed")) {
      two.task("db.2", "net", DB_ADDRESSES);
      assertThat(get(guest, DB)).startsWith("db.2");
    }
  }

  /// Adds a node at 192.0.2.100 whose part in the table the test writes.
  private Namespace otherNode() throws IOException {
    var node = hosts.namespace("other");
    hosts.wire.ip(
        List.of("link add other up master br0 type veth peer name eth0 netns " + node.file()));
    node.ip(List.of("address add 192.0.2.100/24 dev eth0", "link set eth0 up"));
    tellOfOtherNode(false, false);
    return node;
  }

  private void tellOfOtherNode(boolean unreachable, boolean givenUp) {
    var peer = NetworkPeer.newBuilder().setNodeId("other").setAddr("192.0.2.100");
    peer.setAdvertiseAddr("192.0.2.100").setUnreachable(unreachable).setGivenUp(givenUp);
    hosts.otherPeers.clear();
    hosts.otherPeers.add(peer.build());
    hosts.publish();
  }

  private static PortConfig port(int published, int target) {
    return PortConfig.newBuilder()
        .setPublishedPort(published)
        .setTargetPort(target)
        .setPublishMode(PublishMode.PUBLISH_MODE_HOST)
        .build();
  }

  @Test
  void aServerLosesTheClientsThatCameFromOrThroughANodeThatIsGivenUp() throws IOException {
    var node = otherNode();
    var web = hosts.serve(one.attach("web", Mode.BRIDGE, List.of(), port(8081, PORT)), "web");
    one.attach("process", Mode.HOST, List.of(), port(8082, 8082));
    var published = new InetSocketAddress(one.address(), 8081);
    var direct = connect(hosts.wire, published, web, PORT);
    var relayed = connect(node, published, web, PORT);
    var onHost = connect(node, new InetSocketAddress(one.address(), 8082), one.own(), 8082);
    var noTask = connect(node, new InetSocketAddress(one.address(), 22), one.own(), 22);
    // The mesh marks the connections that a node forwards with their clients' addresses.
    one.networks.meshMarks(_ -> OptionalInt.of(7));
    one.own()
        .nft(
            "table ip mesh { chain steer { type filter hook prerouting priority 0; ct state new"
                + " ct mark set 7; }; }");
    var forwarded = connect(hosts.wire, published, web, PORT);
    one.own().nft("delete table ip mesh");
    var all = List.of(direct, relayed, onHost, noTask, forwarded);

    tellOfOtherNode(true, true);
    hosts.pass(Duration.ofSeconds(14));
    assertWorks(all);
    tellOfOtherNode(true, false);
    hosts.pass(Duration.ofMinutes(5));
    assertWorks(all);

    // The node has lost only its daemon or the managers, and still forwards. Its firewall admits
    // only the documented ports.
    node.nft(
        "table ip wall { chain in { type filter hook input priority 0; ct state new"
            + " tcp dport != 20000-29999 drop; }; }");
    tellOfOtherNode(true, true);
    passSeconds(7);
    assertWorks(all);

    hosts.wire.ip(List.of("link set other nomaster"));
    passSeconds(7);
    hosts.wire.ip(List.of("link set other master br0"));
    List.of(relayed, onHost, forwarded).forEach(each -> assertReset(each.server));
    assertWorks(List.of(direct, noTask));
  }

  @Test
  void aNodeThatReturnsKeepsOnlyTheConnectionsThatItStillHas() throws IOException {
    var node = otherNode();
    var web = hosts.serve(one.attach("web", Mode.BRIDGE, List.of(), port(8081, PORT)), "web");
    var published = new InetSocketAddress(one.address(), 8081);
    var kept = connect(node, published, web, PORT);
    var forgotten = connect(node, published, web, PORT);

    tellOfOtherNode(true, true);
    hosts.publish();
    node.nft("table ip cut { chain out { type filter hook output priority 0; policy drop; }; }");
    forgotten.client.setSoLinger(true, 0);
    forgotten.client.close();
    node.nft("delete table ip cut");
    tellOfOtherNode(false, false);

    assertReset(forgotten.server);
    assertWorks(List.of(kept));
  }
}
