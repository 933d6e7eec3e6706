package dev.skein.ingress.proxy;

import dev.skein.ingress.balance.Replica;
import dev.skein.ingress.balance.ReplicaSession;
import dev.skein.ingress.socket.PacketSocket;
import io.netty.buffer.ByteBuf;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// One UDP client and its replica. Confined to its listener's event loop.
///
/// The last datagram is kept until the replica has answered once. If the replica turns out to be
/// gone (ICMP port unreachable), another one gets that datagram and the client notices nothing.
final class UdpSession implements ReplicaSession {
  final InetSocketAddress client;

  private final UdpBinding binding;
  private final UdpListener listener;
  private final List<Replica> tried = new ArrayList<>();
  private @Nullable PacketSocket socket;
  private @Nullable Replica replica;
  private @Nullable ByteBuf unanswered;
  private boolean answered;
  private boolean closed;
  private long lastActiveNanos;

  UdpSession(UdpBinding binding, InetSocketAddress client) {
    this.binding = binding;
    this.listener = binding.listener;
    this.client = client;
  }

  /// Forwards a client's datagram. The caller keeps the buffer.
  void toReplica(ByteBuf datagram) {
    lastActiveNanos = listener.loop.nanoTime.getAsLong();
    forgetUnanswered();
    tried.clear();
    send(datagram);
  }

  @Override
  public void evict(Replica gone) {
    listener.loop.execute(() -> {
      if (replica == gone) {
        leave();
      }
    });
  }

  @Override
  public void moved(Replica former) {
    evict(former);
  }

  @Override
  public @Nullable InetAddress affinity() {
    return listener.affinity(client);
  }

  boolean idle(long nowNanos) {
    var current = replica;
    var limits = listener.config.udp();
    var timeout =
        current != null && listener.pool.draining(current)
            ? limits.drainIdleTimeout()
            : limits.idleTimeout();
    return nowNanos - lastActiveNanos >= timeout.toNanos();
  }

  void close() {
    if (!closed) {
      closed = true;
      leave();
      forgetUnanswered();
      binding.ended(this);
    }
  }

  private void send(ByteBuf datagram) {
    for (var open = socket; ; open = socket) {
      if (open == null) {
        open = choose();
        if (open == null) {
          listener.counters.refused.increment();
          close();
          return;
        }
      }
      if (!answered && unanswered == null) {
        unanswered = copy(datagram);
      }
      try {
        open.send(datagram);
        listener.counters.bytesFromClients.add(datagram.readableBytes());
        return;
      } catch (IOException e) {
        // The kernel reports that an earlier datagram found no listener.
        unreachable();
      }
    }
  }

  /// Opens a socket to an untried replica; null when none is left.
  private @Nullable PacketSocket choose() {
    while (tried.size() < TRIES_PER_ROUND_MAX) {
      var next = listener.pool.acquire(this, listener.loop.nanoTime.getAsLong(), tried);
      if (next == null) {
        return null;
      }
      replica = next;
      PacketSocket opened;
      try {
        opened = PacketSocket.open(next.address);
      } catch (RuntimeException e) {
        // Probably out of descriptors: the replica is not to blame.
        listener.warn("no socket for a session to " + next, e);
        tried.add(next);
        leave();
        continue;
      }
      socket = opened;
      try {
        opened.connect(next.address);
        opened.register(listener.loop.io, this::receive);
        return opened;
      } catch (IOException e) {
        unreachable();
      }
    }
    return null;
  }

  private void receive() {
    var open = socket;
    for (int reads = 0; reads < UdpBinding.READS_PER_TURN && open != null; reads++) {
      var datagram = listener.loop.scratch();
      try {
        if (open.receive(datagram) == null) {
          return;
        }
      } catch (IOException e) {
        unreachable();
        var again = unanswered;
        if (again != null) {
          send(again);
        }
        return;
      }
      answered();
      binding.answer(client, datagram);
    }
  }

  private void answered() {
    lastActiveNanos = listener.loop.nanoTime.getAsLong();
    if (!answered) {
      answered = true;
      forgetUnanswered();
      var source = replica;
      if (source != null) {
        listener.pool.succeeded(source);
      }
    }
  }

  private void unreachable() {
    var refused = replica;
    if (refused != null) {
      listener.counters.retries.increment();
      listener.pool.failed(refused, listener.loop.nanoTime.getAsLong());
      tried.add(refused);
    }
    leave();
  }

  /// Releases the replica; the next datagram chooses another.
  private void leave() {
    var left = replica;
    var open = socket;
    replica = null;
    socket = null;
    answered = false;
    if (open != null) {
      listener.loop.close(open);
    }
    if (left != null) {
      listener.pool.release(left, this);
    }
  }

  /// Copies the datagram, because the event loop reuses its buffer.
  private ByteBuf copy(ByteBuf datagram) {
    int bytes = datagram.readableBytes();
    return listener
        .loop
        .allocator
        .directBuffer(bytes, bytes)
        .writeBytes(datagram, datagram.readerIndex(), bytes);
  }

  private void forgetUnanswered() {
    if (unanswered != null) {
      unanswered.release();
      unanswered = null;
    }
  }
}
