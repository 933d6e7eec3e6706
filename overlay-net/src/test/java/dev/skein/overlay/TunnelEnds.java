package dev.skein.overlay;

import dev.skein.host.net.Namespace;
import dev.skein.overlay.tunnel.Tunnel;
import dev.skein.overlay.wiring.Underlay;
import dev.skein.proto.v1.NodeTunnel;
import dev.skein.proto.v1.TunnelPeer;
import dev.skein.proto.v1.TunnelPhase;
import dev.skein.proto.v1.TunnelUpdate;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;

/// The nodes' ends of a tunnel between [Hosts], and the leader's part, played by the test.
final class TunnelEnds {
  TunnelPhase phase = TunnelPhase.TUNNEL_PHASE_PREPARING;

  /// Nodes that are only in the table.
  final List<TunnelPeer> absent = new ArrayList<>();

  private final Hosts hosts;
  private final List<End> ends = new ArrayList<>();
  private TunnelUpdate published = TunnelUpdate.getDefaultInstance();

  TunnelEnds(Hosts hosts) {
    this.hosts = hosts;
  }

  /// A machine on the wire, which runs no tasks.
  Namespace machine(String name, String address) throws IOException {
    var own = hosts.namespace(name);
    hosts.wire.ip(
        List.of(
            "link add %s up master br0 type veth peer name eth0 netns %s"
                .formatted(name, own.file())));
    own.sysctl("net.ipv6.conf.eth0.accept_dad", "0");
    own.ip(List.of("address add %s dev eth0".formatted(address), "link set eth0 up"));
    return own;
  }

  End add(Namespace machine, String address) {
    var id = hosts.directory.getFileName() + "-end" + ends.size();
    var own = InetAddress.ofLiteral(address);
    return add(new Underlay(machine, hosts.directory, id, own, own, true, hosts.directory));
  }

  End add(Underlay place) {
    var end = hosts.closeLater(new End(place));
    ends.add(end);
    return end;
  }

  void remove(End end) {
    ends.remove(end);
    publish();
  }

  /// Sends what the nodes have reported to all of them.
  void publish() {
    var update =
        TunnelUpdate.newBuilder()
            .setComplete(true)
            .setPhase(phase)
            .setPort(2377)
            .setDataPathPort(4789)
            .addAllPeers(absent);
    for (var end : ends) {
      update.addPeers(end.peer.setKey(end.report().getKey()).setNextKey(end.report().getNextKey()));
    }
    if (!update.build().equals(published)) {
      published = update.build();
      ends.forEach(end -> end.tunnel.update(published));
    }
  }

  /// Waits while the leader works.
  void await(String what, Namespace.Action<Boolean> condition) throws IOException {
    try {
      Hosts.await(
          what,
          () -> {
            publish();
            return condition.run();
          });
    } catch (AssertionError e) {
      throw new AssertionError(what + ": " + ends.stream().map(End::report).toList(), e);
    }
  }

  void turnOn() throws IOException {
    for (var next : List.of(TunnelPhase.TUNNEL_PHASE_PREPARING, TunnelPhase.TUNNEL_PHASE_ON)) {
      phase = next;
      await(next.name(), () -> ends.stream().map(End::report).allMatch(this::isSettled));
    }
  }

  private boolean isSettled(NodeTunnel report) {
    return report.getPhase() == phase
        && report.getError().isEmpty()
        && report.getUnreachedNodeIdsCount() == 0
        && report.getMtu() > 0;
  }

  static final class End implements AutoCloseable {
    Underlay place;
    final TunnelPeer.Builder peer = TunnelPeer.newBuilder();

    /// Added to the real time, which WireGuard's own timers follow.
    final AtomicLong clock = new AtomicLong();

    Tunnel tunnel;
    volatile Tunnel.RpcPorts rpc = new Tunnel.RpcPorts(0, Set.of(2377), Set.of());
    volatile boolean raftUsesRpcPorts;

    /// When the tunnel last read the clock in a turn of its work.
    private volatile long begunAt;

    private End(Underlay place) {
      this.place = place;
      peer.setNodeId(place.nodeId()).addAddrs(place.address().getHostAddress());
      tunnel = open();
    }

    private Tunnel open() {
      return new Tunnel(
          place,
          file(),
          "",
          () -> rpc,
          inUse -> raftUsesRpcPorts = inUse,
          () -> {
            var now = System.nanoTime() + clock.get();
            if (tunnel != null && Thread.holdsLock(tunnel)) {
              begunAt = now;
            }
            return now;
          });
    }

    private Path file() {
      return place.host().file().resolveSibling(place.nodeId() + ".tunnel");
    }

    /// Starts anew without managers.
    void restart() throws IOException {
      tunnel.close();
      tunnel = open();
      tunnel.restore();
    }

    /// Starts anew at another address.
    void move(String address) throws IOException {
      var own = InetAddress.ofLiteral(address);
      place =
          new Underlay(
              place.host(),
              place.directory(),
              place.nodeId(),
              own,
              own,
              true,
              place.resolverFile());
      peer.setAddrs(0, address);
      restart();
    }

    /// Brings the next repair forward.
    void repair() {
      clock.addAndGet(NodeNetworks.REPAIR_PERIOD.toNanos());
      tunnel.update(
          TunnelUpdate.newBuilder()
              .setPhase(report().getPhase())
              .setPort(2377)
              .setDataPathPort(4789)
              .build());
    }

    /// Like [#repair], and waits for its end.
    void repairNow() throws IOException {
      var working = tunnel;
      long due;
      synchronized (working) {
        repair();
        due = System.nanoTime() + clock.get();
      }
      Hosts.await(
          "the repair",
          () -> {
            synchronized (working) {
              return begunAt - due >= 0;
            }
          });
    }

    NodeTunnel report() {
      return tunnel.report().orElse(NodeTunnel.getDefaultInstance());
    }

    /// Empty if there is none.
    String link() throws IOException {
      return place.host().links().stream().filter(it -> it.startsWith("skw")).findAny().orElse("");
    }

    @Override
    public void close() throws IOException {
      tunnel.close();
      Files.deleteIfExists(file());
      if (!link().isEmpty()) {
        place.host().ip(List.of("link delete " + link()));
      }
    }
  }
}
