package dev.skein.overlay;

import static dev.skein.overlay.Hosts.await;
import static dev.skein.overlay.Hosts.get;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import com.google.protobuf.ByteString;
import dev.skein.host.net.Namespace;
import dev.skein.overlay.AttachRequest.Mode;
import dev.skein.overlay.Hosts.Host;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.TrackedFlows;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/// The network's part in migrations.
@Tag("root")
@SuppressWarnings("NullAway.Init")
final class MigrationAsRootTest {
  private static final PortConfig PORT =
      GuestAsRootTest.PORT.toBuilder().setTargetPort(81).setPublishedPort(18_081).build();

  @RegisterExtension final Hosts hosts = new Hosts();
  private Host h1;
  private Host h2;
  private Namespace web;
  private Namespace db;
  private AttachRequest request;
  private StandIn guest;
  private int migrations;

  /// They stay open: a program that a repair starts may hold a closed socket's port for a moment.
  private final Map<List<?>, ServerSocketChannel> listeners = new HashMap<>();

  private record Connection(Socket client, Socket server) implements AutoCloseable {
    /// Sends several full segments each way.
    void requireOpen() throws IOException {
      var bytes = new byte[8000];
      new Random(1).nextBytes(bytes);
      for (var ends : List.of(List.of(client, server), List.of(server, client))) {
        ends.getFirst().getOutputStream().write(bytes);
        ends.getLast().setSoTimeout(Hosts.PATIENCE_MILLIS);
        assertThat(ends.getLast().getInputStream().readNBytes(bytes.length)).isEqualTo(bytes);
      }
    }

    @Override
    public void close() throws IOException {
      try (server) {
        client.close();
      }
    }
  }

  private void startAGuestAndAPeerOnEachNode() throws IOException {
    hosts.network("net", "10.0.1.0/24", "fd00:1::/64");
    hosts.service("net", "vm", "10.0.1.8");
    hosts.service("net", "web", "10.0.1.9", "fd00:1::9");
    hosts.service("net", "db", "10.0.1.10");
    h1 = hosts.host();
    h2 = hosts.host();
    var own = h1.allocate("vm.1", "net", "10.0.1.2/24", "fd00:1::2/64");
    web = h1.task("web.1", "net", "10.0.1.3/24", "fd00:1::3/64");
    db = h2.task("db.1", "net", "10.0.1.4/24", "fd00:1::4/64");
    request = StandIn.request(Mode.OVERLAY, List.of(own), GuestAsRootTest.PORT, PORT);
    guest = new StandIn(hosts, h1.attach(request));
  }

  @Test
  void connectionsSurviveThereAndBackAndTheRelaysThenEnd() throws IOException {
    startAGuestAndAPeerOnEachNode();
    var direct =
        List.of(
            connect(guest.inside, "10.0.1.9", 81, web, 81),
            connect(guest.inside, "fd00:1::9", 81, web, 81),
            connect(guest.inside, "10.0.1.10", 81, db, 81),
            connect(web, "10.0.1.8", 81, guest.inside, 81),
            connect(db, "10.0.1.2", 81, guest.inside, 81));
    var published = connect(hosts.wire, h1.address(), 18_081, guest.inside, 81);
    var outbound = connect(guest.inside, Hosts.STRANGER, 81, hosts.wire, 81);

    migrate(h1, h2);
    requireOpen(direct);
    requireOpen(List.of(published, outbound));
    assertThat(get(hosts.wire, h2.address(), 18_080)).isEqualTo("vm " + Hosts.STRANGER);
    var second = connect(guest.inside, Hosts.STRANGER, 81, hosts.wire, 81);
    assertThat(second.server.getInetAddress().getHostAddress()).isEqualTo(h2.address());

    h1.networks.close();
    h1.start("web.1");
    migrate(h2, h1);
    hosts.pass(NodeNetworks.REPAIR_PERIOD);
    requireOpen(direct);
    requireOpen(List.of(published, outbound, second));
    assertThat(List.of(relays(h1), relays(h2))).containsExactly(1L, 1L);

    for (var each : List.of(published, outbound, second)) {
      each.close();
    }
    await(
        "the end of the relays",
        () -> {
          hosts.pass(NodeNetworks.REPAIR_PERIOD);
          return relays(h1) + relays(h2) == 0;
        });
    requireOpen(direct);
  }

  @Test
  void nodesThatShareAKernelRelayTooUntilTheGuestHasEnded() throws IOException {
    var machine = hosts.namespace("machine");
    h1 = hosts.node(machine, "127.0.0.2", "");
    h2 = hosts.node(machine, "127.0.0.3", "");
    hosts.publish();
    request = StandIn.request(Mode.BRIDGE, List.of(), PORT);
    guest = new StandIn(hosts, h1.attach(request));
    var published = connect(machine, h1.address(), 18_081, guest.inside, 81);

    switchOver(h1, h2, h2.attach(request.arriving("job", h1.address())), "job");
    // The guest sends first.
    new Connection(/* client= */ published.server, /* server= */ published.client).requireOpen();

    guest.pause();
    h2.networks.detach("vm.1");
    await(
        "the end of the relay",
        () -> {
          hosts.pass(NodeNetworks.REPAIR_PERIOD);
          return !Files.exists(h1.place.directory());
        });
  }

  @Test
  void theTargetTakesOnlyTheGuestsOwnConnections() throws IOException {
    var host = hosts.host();
    hosts.publish();
    guest = new StandIn(hosts, host.attach(StandIn.request(Mode.BRIDGE, List.of())));
    connect(guest.inside, Hosts.STRANGER, 81, hosts.wire, 81);
    var flows = TrackedFlows.parseFrom(host.networks.exportFlows("vm.1")).toBuilder();
    flows.getFlowsBuilder(0).getOriginalBuilder().setSource(ByteString.copyFrom(new byte[4]));

    assertThatIOException()
        .isThrownBy(() -> host.networks.importFlows("vm.1", flows.build().toByteArray()))
        .withMessageContaining("not the guest's");
  }

  private void migrate(Host from, Host to) throws IOException {
    var job = "job" + ++migrations;
    var arrived = to.attach(request.arriving(job, from.address()));
    assertThat(arrived.cards()).isEqualTo(from.networks.ownNetwork("vm.1").orElseThrow().cards());
    for (var peer : List.of(web, db)) {
      peer.ip(List.of("neigh flush all"));
      assertThat(get(peer, "10.0.1.2")).startsWith("vm ");
    }
    switchOver(from, to, arrived, job);
    hosts
        .table("net")
        .getEndpointsBuilder(0)
        .setNodeId(to.place.nodeId())
        .setNodeAddr(to.address());
    hosts.publish();
  }

  private void switchOver(Host from, Host to, TaskAddressAndPorts arrived, String job)
      throws IOException {
    guest.pause();
    var flows = from.networks.exportFlows("vm.1");
    to.networks.importFlows("vm.1", flows);
    to.networks.importFlows("vm.1", flows);
    to.networks.activate("vm.1");
    guest.resume(arrived);
    from.networks.handOver("vm.1", job, to.address());
  }

  private Connection connect(Namespace from, String address, int port, Namespace to, int target)
      throws IOException {
    var key = List.of(to.file(), target);
    if (!listeners.containsKey(key)) {
      listeners.put(
          key,
          hosts.closeLater(
              to.call(() -> ServerSocketChannel.open().bind(new InetSocketAddress(target)))));
    }
    var client = from.call(() -> SocketChannel.open().socket());
    client.connect(new InetSocketAddress(address, port), Hosts.PATIENCE_MILLIS);
    return hosts.closeLater(new Connection(client, listeners.get(key).accept().socket()));
  }

  private static void requireOpen(List<Connection> connections) throws IOException {
    for (var connection : connections) {
      connection.requireOpen();
    }
  }

  private static long relays(Host host) throws IOException {
    try (var files = Files.list(host.place.directory())) {
      return files.filter(file -> file.toString().matches(".*/relay-.*\\.net")).count();
    }
  }
}
