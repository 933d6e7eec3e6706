package dev.skein.ingress.proxy;

import dev.skein.ingress.socket.PacketSocket;
import io.netty.buffer.ByteBuf;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/// One address of a published UDP port and its clients. Answers leave from the address that the
/// client asked, because it accepts no other. Confined to its listener's event loop.
final class UdpBinding {
  /// The socket to the replica; clients share the binding's socket.
  private static final int DESCRIPTORS_PER_SESSION = 1;

  /// Datagrams read before other sockets get their turn.
  static final int READS_PER_TURN = 64;

  final UdpListener listener;
  private final PacketSocket socket;
  private final Map<InetSocketAddress, UdpSession> sessions = new HashMap<>();

  private UdpBinding(UdpListener listener, PacketSocket socket) {
    this.listener = listener;
    this.socket = socket;
  }

  static UdpBinding open(UdpListener listener, InetAddress address) throws IOException {
    var at = new InetSocketAddress(address, listener.key.port());
    var binding = new UdpBinding(listener, PacketSocket.bind(at));
    listener.descriptors.take(1);
    try {
      binding.socket.register(listener.loop.io, binding::receive);
    } catch (IOException e) {
      binding.close();
      throw e;
    }
    return binding;
  }

  /// Closes the socket and its sessions, whose clients could no longer be answered.
  void close() {
    listener.loop.close(socket);
    listener.descriptors.giveBack(1);
    all().forEach(UdpSession::close);
  }

  List<UdpSession> all() {
    return List.copyOf(sessions.values());
  }

  /// Sends a replica's datagram to its client.
  void answer(InetSocketAddress client, ByteBuf datagram) {
    listener.counters.bytesToClients.add(datagram.readableBytes());
    try {
      socket.send(datagram, client);
    } catch (IOException e) {
      // Other clients may still be reachable.
      listener.warn("an answer to " + client + " was lost", e);
    }
  }

  void ended(UdpSession session) {
    sessions.remove(session.client);
    listener.leave(DESCRIPTORS_PER_SESSION);
  }

  private void receive() {
    for (int reads = 0; reads < READS_PER_TURN; reads++) {
      var datagram = listener.loop.scratch();
      InetSocketAddress client;
      try {
        client = socket.receive(datagram);
      } catch (IOException e) {
        listener.warn("receiving failed", e);
        return;
      }
      if (client == null) {
        return;
      }
      fromClient(client, datagram);
    }
  }

  private void fromClient(InetSocketAddress client, ByteBuf datagram) {
    if (!listener.allows(client)) {
      return;
    }
    var session = sessions.get(client);
    if (session == null) {
      if (!listener.admit(DESCRIPTORS_PER_SESSION, listener.config.udp().sessionsPerPortMax())) {
        return;
      }
      session = new UdpSession(this, client);
      sessions.put(client, session);
      listener.sweepLater();
    }
    session.toReplica(datagram);
  }
}
