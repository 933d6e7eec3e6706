package dev.skein.ingress.proxy;

import dev.skein.ingress.balance.Replica;
import dev.skein.ingress.balance.ReplicaSession;
import dev.skein.ingress.socket.ConnectionAddresses;
import dev.skein.ingress.socket.StreamSocket;
import java.io.IOException;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/// One client connection: finds a replica that answers, then leaves the bytes to a [TcpPump].
///
/// A client is not read until it has a replica: its early bytes stay in the kernel, bounded by the
/// socket's receive window, and cost the mesh nothing. One event loop has both sockets, and its
/// thread owns all state here. Any thread may call [#evict].
final class TcpRelay implements ReplicaSession {
  private enum State {
    CONNECTING,
    HELD,
    RELAYING,
    CLOSED
  }

  final MeshLoop loop;

  private final TcpListener listener;
  private final RelaySide client;
  private final @Nullable ConnectionAddresses origin;
  private final ReplicaWait hold;
  private @Nullable RelaySide server;
  private @Nullable TcpPump pump;
  private @Nullable Replica replica;

  /// Ends the current attempt to connect.
  private @Nullable Future<?> deadline;

  private State state = State.HELD;
  private final List<Replica> tried = new ArrayList<>();
  private boolean leaving;

  TcpRelay(
      TcpListener listener,
      MeshLoop loop,
      StreamSocket socket,
      @Nullable ConnectionAddresses origin) {
    this.origin = origin;
    this.hold = new ReplicaWait(listener, loop, this::retry);
    this.listener = listener;
    this.loop = loop;
    this.client = new RelaySide(this, socket, listener.counters.bytesFromClients);
  }

  /// Starts on the relay's event loop.
  void start() {
    try {
      client.socket.register(loop.io, client);
    } catch (IOException e) {
      close(true);
      return;
    }
    connectRound();
  }

  @Override
  public @Nullable InetAddress affinity() {
    return origin == null ? null : listener.affinity(origin.client());
  }

  @Override
  public void evict(Replica gone) {
    loop.execute(() -> {
      if (replica != gone) {
        return;
      }
      if (state == State.CONNECTING) {
        dropAttempt();
        connectRound();
      } else {
        leaving = true;
        loop.leaving.add(this);
        awaitLastBytes(1);
      }
    });
  }

  /// A replica that stopped in order has answered and closed its connections; the client still gets
  /// all its bytes. A crashed one sends nothing more, so a connection with neither an end nor
  /// pending bytes is reset.
  private void awaitLastBytes(int turn) {
    var _ =
        loop.io.schedule(
            () -> {
              var side = server;
              if (state != State.RELAYING || side == null) {
                return;
              }
              boolean spoke = side.ended || side.hangup || client.pending != null;
              if (spoke && turn < LAST_BYTES_TURNS_MAX) {
                awaitLastBytes(turn + 1);
              } else {
                close(true);
              }
            },
            LAST_BYTES_NANOS,
            TimeUnit.NANOSECONDS);
  }

  void ready(RelaySide side, boolean writable, boolean broken) {
    switch (state) {
      case CONNECTING -> {
        if (side == server) {
          if (writable) {
            finishConnect(side);
          }
        } else if (broken) {
          close(true);
        }
      }
      case HELD -> {
        if (broken) {
          close(true);
        }
      }
      case RELAYING -> Objects.requireNonNull(pump).ready(side, writable);
      case CLOSED -> {
        // Late events.
      }
    }
  }

  void failed(RuntimeException bug) {
    listener.failed("a connection was reset because handling it failed", bug);
    close(true);
  }

  private void timedOut(Replica target) {
    loop.recordConnect(target.address.getAddress(), false);
    connectNext();
  }

  private void connectNext() {
    attemptFailed();
    connectRound();
  }

  private void connectRound() {
    while (tried.size() < TRIES_PER_ROUND_MAX && !listener.isClosed()) {
      var next = listener.pool.acquire(this, loop.nanoTime.getAsLong(), tried);
      if (next == null) {
        break;
      }
      replica = next;
      if (connect(next)) {
        return;
      }
    }
    hold();
  }

  /// Returns whether the round is over: an attempt is under way, has succeeded, or can't be made
  /// now.
  private boolean connect(Replica target) {
    RelaySide side;
    try {
      side =
          new RelaySide(
              this,
              StreamSocket.open(target.address.getAddress()),
              listener.counters.bytesToClients);
    } catch (IOException | RuntimeException e) {
      // Probably out of descriptors: no replica is to blame, and none can be reached now.
      listener.warn("no socket for a connection to " + target, e);
      dropAttempt();
      hold();
      return true;
    }
    server = side;
    try {
      boolean connected = side.socket.connect(target.address);
      side.socket.register(loop.io, side);
      if (connected) {
        relay(target, side);
      } else {
        state = State.CONNECTING;
        long timeout = listener.config.tcp().connectTimeout().toNanos();
        deadline = loop.io.schedule(() -> timedOut(target), timeout, TimeUnit.NANOSECONDS);
      }
      return true;
    } catch (IOException e) {
      attemptFailed();
      return false;
    }
  }

  private void finishConnect(RelaySide side) {
    try {
      if (!side.socket.finishConnect()) {
        return;
      }
    } catch (IOException e) {
      connectNext();
      return;
    }
    cancelDeadline();
    var target = replica;
    if (target != null) {
      relay(target, side);
    }
  }

  private void attemptFailed() {
    var failed = replica;
    if (failed != null) {
      listener.counters.retries.increment();
      listener.pool.failed(failed, loop.nanoTime.getAsLong());
      tried.add(failed);
    }
    dropAttempt();
  }

  private void cancelDeadline() {
    if (deadline != null) {
      deadline.cancel(false);
      deadline = null;
    }
  }

  private void dropAttempt() {
    leaveReplica(true);
    state = State.HELD;
  }

  private void leaveReplica(boolean reset) {
    cancelDeadline();
    if (server != null) {
      server.close(reset);
      server = null;
    }
    var left = replica;
    if (left != null) {
      replica = null;
      listener.pool.release(left, this);
    }
  }

  private void hold() {
    state = State.HELD;
    if (!hold.retryLater()) {
      close(true);
    }
  }

  private void retry() {
    if (state == State.HELD) {
      tried.clear();
      connectRound();
    }
  }

  private void relay(Replica target, RelaySide side) {
    state = State.RELAYING;
    tried.clear();
    listener.pool.succeeded(target);
    loop.recordConnect(target.address.getAddress(), true);
    hold.answered();
    hold.end();
    if (origin != null) {
      try {
        side.write(
            origin.writeHeader(listener.options().getProxyProtocol(), loop.scratch()), client);
      } catch (IOException e) {
        close(true);
        return;
      }
    }
    pump = new TcpPump(this, client, side);
    pump.start();
  }

  boolean isClosed() {
    return state == State.CLOSED;
  }

  void close(boolean reset) {
    if (state == State.CLOSED) {
      return;
    }
    state = State.CLOSED;
    if (leaving) {
      loop.leaving.remove(this);
    }
    hold.end();
    client.close(reset);
    leaveReplica(reset);
    listener.ended();
  }
}
