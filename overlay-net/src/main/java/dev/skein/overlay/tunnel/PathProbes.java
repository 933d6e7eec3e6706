package dev.skein.overlay.tunnel;

import dev.skein.host.net.Namespace;
import dev.skein.host.process.Threads;
import dev.skein.model.tunnel.Tunnels;
import java.io.Closeable;
import java.io.IOException;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.DatagramChannel;
import java.util.function.Consumer;
import java.util.function.ObjIntConsumer;
import java.util.function.ToIntFunction;

/// Datagrams between daemons inside the tunnel. A probe comes back with its own size, and so tests
/// both directions without ICMP. Thread-safe.
final class PathProbes implements Closeable {

  static final int PORT = Tunnels.PROBE_PORT;

  private static final byte PROBE = 1;
  private static final byte ANSWER = 2;
  private static final byte NEW_KEY = 3;

  private final DatagramChannel channel;
  private final Thread receiver;
  private final ToIntFunction<InetAddress> ceiling;
  private final ObjIntConsumer<InetAddress> answered;
  private final Consumer<InetAddress> switching;

  /// @param ceiling the largest IP packet of a peer that gets an answer. A larger one may arrive in
  ///   fragments, but would not fit this node's tasks.
  /// @param answered gets the size of each answer's IP packet
  /// @param switching gets each peer that is changing to its next key
  PathProbes(
      Namespace host,
      ToIntFunction<InetAddress> ceiling,
      ObjIntConsumer<InetAddress> answered,
      Consumer<InetAddress> switching)
      throws IOException {
    this.ceiling = ceiling;
    this.answered = answered;
    this.switching = switching;
    channel = host.call(DatagramChannel::open);
    try {
      channel.bind(new InetSocketAddress(PORT));
    } catch (IOException e) {
      channel.close();
      throw new IOException("cannot listen on UDP port " + PORT + ": " + e.getMessage(), e);
    }
    receiver = Thread.ofVirtual().name("tunnel-probes").start(this::receive);
  }

  /// @param bytes the size of the IP packet
  void probe(InetAddress peer, int bytes) {
    send(peer, PROBE, bytes - headerBytes(peer));
  }

  void announceNewKey(InetAddress peer) {
    send(peer, NEW_KEY, 1);
  }

  private void answer(InetAddress peer, int bytes) {
    if (bytes + headerBytes(peer) <= ceiling.applyAsInt(peer)) {
      send(peer, ANSWER, bytes);
    }
  }

  private void send(InetAddress peer, byte kind, int bytes) {
    try {
      channel.send(ByteBuffer.allocate(bytes).put(0, kind), new InetSocketAddress(peer, PORT));
    } catch (IOException e) {
      // The link is gone or lacks the peer, so the probe stays unanswered.
    }
  }

  private void receive() {
    var datagram = ByteBuffer.allocate(TunnelLink.MTU);
    while (channel.isOpen()) {
      try {
        var peer = ((InetSocketAddress) channel.receive(datagram.clear())).getAddress();
        switch (datagram.position() == 0 ? 0 : datagram.get(0)) {
          case PROBE -> answer(peer, datagram.position());
          case ANSWER -> answered.accept(peer, datagram.position() + headerBytes(peer));
          case NEW_KEY -> switching.accept(peer);
          default -> {}
        }
      } catch (IOException e) {
        // The channel is closed, or one datagram is lost.
      }
    }
  }

  /// The size of the IP and UDP headers.
  static int headerBytes(InetAddress address) {
    return address instanceof Inet4Address ? 28 : 48;
  }

  @Override
  public void close() throws IOException {
    channel.close();
    // The port is free only when the receiver has left its call.
    Threads.join(receiver);
  }
}
