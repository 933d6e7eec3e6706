package dev.skein.ingress.proxy;

import static java.util.stream.Collectors.joining;

import dev.skein.host.libc.Libc;
import dev.skein.ingress.MeshConfig;
import dev.skein.ingress.PublishedPort;
import dev.skein.ingress.process.ProxySupervisor;
import dev.skein.ingress.socket.ConnectionAddresses;
import dev.skein.ingress.socket.DescriptorBudget;
import dev.skein.ingress.socket.LocalAddresses;
import dev.skein.ingress.socket.StreamServer;
import dev.skein.ingress.socket.StreamSocket;
import dev.skein.proto.v1.PortOptions;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// A published TCP port: accepts on one event loop and spreads connections over all of them in
/// turn. The sockets of an HTTP port are lent to the HTTP proxy, which accepts instead.
final class TcpListener extends PortListener {
  private static final int BACKLOG = 4_096;

  /// Connections accepted before the event loop does other work.
  private static final int ACCEPTS_PER_TURN = 64;

  /// The pause after a failed accept; descriptors have usually run out.
  private static final long ACCEPT_RETRY_MILLIS = 100;

  /// The client's socket and the replica's. The second is reserved while the client waits for a
  /// replica; otherwise it could wait in vain.
  private static final int DESCRIPTORS_PER_CONNECTION = 2;

  private final List<MeshLoop> loops;
  private final Consumer<String> onWaiting;

  /// Clients that wait for a replica. Evictions don't reach them, so closing the port ends them.
  private final Set<ReplicaWait> held = ConcurrentHashMap.newKeySet();

  private final ProxySupervisor proxies;
  private final List<StreamServer> servers = new ArrayList<>();
  private final Set<StreamServer> lent = new HashSet<>();
  private int turn;
  private boolean waiting;

  /// @param onWaiting gets the service's id when a first client waits and no replica is ready
  TcpListener(
      PublishedPort port,
      MeshConfig config,
      MeshLoop acceptor,
      List<MeshLoop> loops,
      DescriptorBudget descriptors,
      ProxySupervisor proxies,
      Consumer<String> onWaiting) {
    super(port, config, acceptor, descriptors);
    this.loops = loops;
    this.proxies = proxies;
    this.onWaiting = onWaiting;
  }

  @Override
  void bind(@Nullable Set<InetAddress> at) throws IOException {
    try {
      if (at == null) {
        listen(new InetSocketAddress(key.port()));
      } else {
        var missing = new HashSet<>(at);
        for (var server : sockets()) {
          if (!missing.remove(server.localAddress().getAddress())) {
            dispose(server);
          }
        }
        for (var address : missing) {
          listen(new InetSocketAddress(address, key.port()));
        }
      }
    } catch (IOException e) {
      unbind();
      throw new IOException(e.getMessage() + " (" + whereTaken(at) + ")", e);
    } catch (RuntimeException e) {
      unbind();
      throw e;
    }
  }

  private void listen(InetSocketAddress address) throws IOException {
    var inherited = proxies.inherit(address);
    use(
        inherited.isPresent()
            ? StreamServer.adopt(inherited.getAsInt())
            : StreamServer.listen(address, BACKLOG));
  }

  private void use(StreamServer server) throws IOException {
    descriptors.take(1);
    if (isHttp()) {
      lent.add(server);
      proxies.lend(server.localAddress(), server.fd().intValue());
    } else {
      servers.add(server);
      server.register(loop.io, () -> accept(server));
    }
  }

  /// The sockets stay open meanwhile, so no client is refused.
  @Override
  void changeHands() {
    try {
      var copies = new ArrayList<StreamServer>();
      for (var server : sockets()) {
        copies.add(StreamServer.adopt(Libc.call("dup", server.fd().intValue())));
      }
      unbind();
      for (var copy : copies) {
        use(copy);
      }
    } catch (IOException e) {
      warn("changing between TCP and HTTP failed", e);
    }
  }

  /// Finds the addresses on which another program has the port; the kernel doesn't name them.
  private String whereTaken(@Nullable Set<InetAddress> at) throws IOException {
    var taken = at == null ? LocalAddresses.taken(key.port()) : at;
    return taken.isEmpty()
        ? "on one of this node's addresses"
        : taken.stream().map(InetAddress::getHostAddress).sorted().collect(joining(", "));
  }

  @Override
  void unbind() {
    sockets().forEach(this::dispose);
  }

  private List<StreamServer> sockets() {
    return Stream.concat(servers.stream(), lent.stream()).toList();
  }

  private void dispose(StreamServer server) {
    descriptors.giveBack(1);
    servers.remove(server);
    try {
      if (lent.remove(server)) {
        proxies.takeBack(server.localAddress());
      }
      server.disposeShared();
    } catch (IOException e) {
      warn("closing the listening socket failed", e);
    }
  }

  @Override
  void endHeld() {
    held.forEach(ReplicaWait::retryNow);
  }

  /// Counts a held client; false at the limit.
  boolean tryHold(ReplicaWait hold) {
    var count = counters.held.incrementAndGet();
    if (count > config.tcp().heldPerPortMax()) {
      counters.held.decrementAndGet();
      return false;
    }
    held.add(hold);
    if (count == 1 && pool.isEmpty()) {
      onWaiting.accept(serviceId());
    }
    return true;
  }

  void endHold(ReplicaWait hold) {
    held.remove(hold);
    counters.held.decrementAndGet();
  }

  /// Ends a connection that was admitted.
  void ended() {
    leave(DESCRIPTORS_PER_CONNECTION);
  }

  private void accept(StreamServer server) {
    for (int accepted = 0; accepted < ACCEPTS_PER_TURN; accepted++) {
      if (!servers.contains(server)) {
        return;
      }
      StreamSocket socket;
      try {
        socket = server.accept();
      } catch (IOException e) {
        warn("accepting failed, trying again in " + ACCEPT_RETRY_MILLIS + " ms", e);
        acceptLater();
        return;
      }
      if (socket == null) {
        return;
      }
      accepted(socket);
    }
    // An edge-triggered socket does not announce the remaining connections again.
    loop.execute(() -> accept(server));
  }

  private void acceptLater() {
    if (!waiting) {
      waiting = true;
      var _ = loop.io.schedule(this::acceptAgain, ACCEPT_RETRY_MILLIS, TimeUnit.MILLISECONDS);
    }
  }

  private void acceptAgain() {
    waiting = false;
    List.copyOf(servers).forEach(this::accept);
  }

  private void accepted(StreamSocket socket) {
    if (!allows(socket)
        || !admit(DESCRIPTORS_PER_CONNECTION, config.tcp().connectionsPerPortMax())) {
      reset(socket);
      return;
    }
    var target = loops.get(turn);
    turn = turn + 1 == loops.size() ? 0 : turn + 1;
    Runnable start;
    try {
      start = relay(socket, target);
    } catch (IOException e) {
      // The client has left already.
      ended();
      reset(socket);
      return;
    }
    if (target == loop) {
      start.run();
    } else {
      target.execute(start);
    }
  }

  private boolean allows(StreamSocket socket) {
    try {
      return options().getAllowCount() == 0 || allows(socket.remoteAddress());
    } catch (IOException clientHasLeft) {
      return false;
    }
  }

  private Runnable relay(StreamSocket socket, MeshLoop target) throws IOException {
    if (options().equals(PortOptions.getDefaultInstance())) {
      // Saves the two system calls for the addresses.
      return new TcpRelay(this, target, socket, null)::start;
    }
    var origin = new ConnectionAddresses(socket.remoteAddress(), socket.localAddress());
    return new TcpRelay(this, target, socket, origin)::start;
  }

  private void reset(StreamSocket socket) {
    try {
      socket.resetOnClose();
      // Closes at once: there was no event yet, and descriptors are scarce.
      socket.dispose();
    } catch (IOException e) {
      warn("resetting a connection failed", e);
    }
  }
}
