package dev.skein.cli.dev;

import dev.skein.host.net.Namespace;
import dev.skein.host.process.IoRunnable;
import java.io.Closeable;
import java.io.IOException;
import java.net.DatagramPacket;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.PortUnreachableException;
import java.net.ProtocolFamily;
import java.net.SocketAddress;
import java.net.StandardProtocolFamily;
import java.nio.ByteBuffer;
import java.nio.channels.Channel;
import java.nio.channels.DatagramChannel;
import java.nio.channels.NetworkChannel;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.util.Arrays;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.concurrent.Semaphore;
import org.jspecify.annotations.Nullable;

/// Passes the clients of a TCP or UDP port on to the first target that takes them, from one network
/// namespace to another.
final class PortForwarder {

  private static final int CONNECTIONS_MAX = 2048;
  private static final int CONNECT_MILLIS = 5000;
  private static final int BUFFER_BYTES = 16 * 1024;

  /// A further UDP client displaces the one that has been silent longest.
  private static final int FLOWS_MAX = 512;

  private static final int FLOW_MILLIS = 60_000;
  private static final int DATAGRAM_BYTES = 65_535;

  static final List<InetAddress> LOCALHOST =
      List.of(InetAddress.ofLiteral("127.0.0.1"), InetAddress.ofLiteral("::1"));

  private PortForwarder() {}

  /// An address in a namespace.
  record Place(Namespace namespace, InetSocketAddress address) {
    private ProtocolFamily family() {
      return address.getAddress() instanceof Inet4Address
          ? StandardProtocolFamily.INET
          : StandardProtocolFamily.INET6;
    }
  }

  /// Lists the targets for a new client, in the order of preference.
  @FunctionalInterface
  interface Targets {
    List<Place> now() throws IOException;
  }

  /// Listens until the result is closed. Open connections then go on.
  static Closeable tcp(Place from, Targets targets) throws IOException {
    var server = from.namespace.call(() -> ServerSocketChannel.open(from.family()));
    bind(server, from);
    var room = new Semaphore(CONNECTIONS_MAX);
    repeat(
        server,
        () -> {
          var client = server.accept();
          room.acquireUninterruptibly();
          spawn(() -> {
            try (client) {
              serve(client, targets);
            } finally {
              room.release();
            }
          });
        });
    return server;
  }

  private static void serve(SocketChannel client, Targets targets) throws IOException {
    for (var target : targets.now()) {
      try (var server = target.namespace.call(() -> SocketChannel.open(target.family()))) {
        server.socket().connect(target.address, CONNECT_MILLIS);
        var ended = new Semaphore(0);
        spawn(() -> {
          copy(client, server);
          ended.release();
        });
        copy(server, client);
        ended.acquireUninterruptibly();
        return;
      } catch (IOException e) {
        // Only the nodes that run its tasks have a port in host mode.
      }
    }
  }

  /// Copies to the end of the stream and passes that end on. A failure ends both directions.
  private static void copy(SocketChannel from, SocketChannel to) {
    try {
      to.socket().setTcpNoDelay(true);
      var buffer = ByteBuffer.allocate(BUFFER_BYTES);
      while (from.read(buffer.clear()) >= 0) {
        buffer.flip();
        // On a virtual thread, a blocking channel too may take only a part.
        while (buffer.hasRemaining()) {
          to.write(buffer);
        }
      }
      to.shutdownOutput();
    } catch (IOException e) {
      discard(from);
      discard(to);
    }
  }

  /// Listens until the result is closed.
  static Closeable udp(Place from, Targets targets) throws IOException {
    var server = from.namespace.call(() -> DatagramChannel.open(from.family()));
    bind(server, from);
    var flows = new LinkedHashMap<SocketAddress, Flow>();
    var buffer = ByteBuffer.allocate(DATAGRAM_BYTES);
    repeat(
        server,
        () -> {
          var client = server.receive(buffer.clear());
          var datagram = Arrays.copyOf(buffer.array(), buffer.position());
          var flow = flows.remove(client);
          if (flow == null || !flow.send(datagram)) {
            flow = new Flow(server, client, targets.now().iterator(), datagram);
            flow.tryNextTarget();
          }
          flows.put(client, flow);
          if (flows.size() > FLOWS_MAX) {
            flows.pollFirstEntry().getValue().end();
          }
        });
    return server;
  }

  /// The datagrams of one client.
  private static final class Flow {
    private final DatagramChannel server;
    private final SocketAddress client;
    private final Iterator<Place> targets;
    private byte[] last;
    private @Nullable DatagramChannel upstream;

    Flow(DatagramChannel server, SocketAddress client, Iterator<Place> targets, byte[] first) {
      this.server = server;
      this.client = client;
      this.targets = targets;
      this.last = first;
    }

    /// Sends a datagram. Returns false if the flow has ended.
    synchronized boolean send(byte[] datagram) {
      last = datagram;
      try {
        if (upstream != null) {
          upstream.write(ByteBuffer.wrap(datagram));
        }
      } catch (IOException e) {
        end();
      }
      return upstream != null;
    }

    synchronized void tryNextTarget() throws IOException {
      end();
      if (targets.hasNext()) {
        var target = targets.next();
        var channel = target.namespace.call(() -> DatagramChannel.open(target.family()));
        upstream = channel;
        channel.connect(target.address).socket().setSoTimeout(FLOW_MILLIS);
        if (send(last)) {
          spawn(() -> answer(channel));
        }
      }
    }

    private void answer(DatagramChannel channel) throws IOException {
      try (channel) {
        var bytes = new byte[DATAGRAM_BYTES];
        while (true) {
          var packet = new DatagramPacket(bytes, bytes.length);
          channel.socket().receive(packet);
          server.send(ByteBuffer.wrap(bytes, 0, packet.getLength()), client);
        }
      } catch (PortUnreachableException e) {
        tryNextTarget();
      }
    }

    synchronized void end() {
      if (upstream != null) {
        discard(upstream);
        upstream = null;
      }
    }
  }

  private static void bind(NetworkChannel channel, Place place) throws IOException {
    try {
      channel.bind(place.address);
    } catch (IOException e) {
      discard(channel);
      throw e;
    }
  }

  /// Does the work on a thread of its own for as long as the server is open.
  static void repeat(Channel server, IoRunnable work) {
    Thread.startVirtualThread(() -> {
      while (server.isOpen()) {
        attempt(work);
      }
    });
  }

  private static void spawn(IoRunnable work) {
    Thread.startVirtualThread(() -> attempt(work));
  }

  private static void discard(Channel channel) {
    attempt(channel::close);
  }

  private static void attempt(IoRunnable work) {
    try {
      work.run();
    } catch (IOException e) {
      // The client notices it as a failure of the network.
    }
  }
}
