package dev.skein.ingress.http;

import dev.skein.ingress.socket.ConnectionAddresses;
import dev.skein.ingress.socket.StreamServer;
import dev.skein.ingress.socket.StreamSocket;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/// A listening socket. The first event loop accepts, and all loops take connections in turn.
final class HttpListener {
  /// The limit is low, because each accept may cost a TLS handshake before open connections get
  /// their next turn.
  private static final int ACCEPTS_PER_TURN = 16;

  /// The pause after a failed accept; descriptors have usually run out.
  private static final long ACCEPT_RETRY_MILLIS = 100;

  final InetSocketAddress address;
  private final StreamServer server;
  private final List<HttpLoop> loops;
  private final HttpLoop loop;
  private volatile boolean closed;
  private boolean resuming;
  private int turn;

  HttpListener(StreamServer server, List<HttpLoop> loops) throws IOException {
    this.server = server;
    this.address = server.localAddress();
    this.loops = loops;
    this.loop = loops.getFirst();
  }

  void open() {
    try {
      server.register(loop.io, this::accept);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  boolean isAt(InetSocketAddress other) {
    return address.equals(other)
        || (address.getPort() == other.getPort()
            && address.getAddress().isAnyLocalAddress()
            && other.getAddress().isAnyLocalAddress());
  }

  /// Any thread may call this.
  boolean isClosed() {
    return closed;
  }

  void close() {
    closed = true;
    try {
      server.disposeShared();
    } catch (IOException e) {
      loop.warn("closing the socket at " + address + " failed", e);
    }
  }

  private void accept() {
    if (closed || resuming) {
      return;
    }
    try {
      for (int accepted = 0; accepted < ACCEPTS_PER_TURN; accepted++) {
        var socket = server.accept();
        if (socket == null) {
          return;
        }
        accepted(socket);
      }
      // An edge-triggered socket does not announce the remaining connections again.
      resumeIn(0);
    } catch (IOException | RuntimeException e) {
      loop.warn("accepting at " + address + " failed", e);
      resumeIn(ACCEPT_RETRY_MILLIS);
    }
  }

  private void resumeIn(long millis) {
    resuming = true;
    Runnable resume =
        () -> {
          resuming = false;
          accept();
        };
    var _ = loop.io.schedule(resume, millis, TimeUnit.MILLISECONDS);
  }

  private void accepted(StreamSocket socket) throws IOException {
    var port = loop.table.port(address.getPort());
    ConnectionAddresses origin;
    try {
      // Only the PROXY protocol of a port needs the node's exact address.
      origin =
          new ConnectionAddresses(
              socket.remoteAddress(), port == null ? address : socket.localAddress());
    } catch (IOException clientHasLeft) {
      socket.dispose();
      return;
    }
    var share = admit(port, origin.client().getAddress());
    if (share == null) {
      socket.resetOnClose();
      socket.dispose();
      return;
    }
    var next = loops.get(turn);
    turn = (turn + 1) % loops.size();
    next.execute(() -> new ClientConnection(next, this, socket, origin, port, share).start());
  }

  private ClientQuota.@Nullable Share admit(@Nullable BackendService port, InetAddress client) {
    if (port != null) {
      return port.allows(client) ? loop.quota.admit(port, loop.now()) : null;
    }
    var router = loop.table.router;
    return loop.table.servesRoutesAt(address.getPort())
        ? loop.quota.admit(client, router.isTrusted(client) || router.isBalancer(client))
        : null;
  }
}
