package dev.skein.system.parser;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.skein.ingress.http.SteppedMesh;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.StandardSocketOptions;
import java.nio.ByteBuffer;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;

/// A client and a replica with the mesh between them, all on the calling thread.
final class HttpPeers implements AutoCloseable {
  /// The complete messages that reached the replica and the client.
  ///
  /// @param answers without interim answers, which a reset may overtake
  record Outcome(List<HttpMessage> requests, List<HttpMessage> answers) {}

  private final ByteBuffer buffer = ByteBuffer.allocateDirect(64 << 10);
  private final ServerSocketChannel replica = ServerSocketChannel.open();
  private final SteppedMesh mesh;

  HttpPeers() throws IOException {
    replica.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
    replica.configureBlocking(false);
    mesh = new SteppedMesh((InetSocketAddress) replica.getLocalAddress());
  }

  /// Runs one connection of the client, until the mesh has released all that it held for it. The
  /// mesh takes a step after each piece.
  ///
  /// @param requests the pieces that the client sends before it ends its output
  /// @param answer the pieces that the replica sends after each complete request
  /// @param closes whether the replica ends its output after an answer
  Outcome exchange(List<String> requests, List<String> answer, boolean closes) throws IOException {
    long startMillis = Bounded.cpuMillis();
    var outcome = new Outcome(new ArrayList<>(), new ArrayList<>());
    var links = new ArrayList<Peer>();
    var client = new Peer(SocketChannel.open(mesh.address()));
    try {
      client.send(requests, true);
      while (client.socket.isOpen() || !mesh.isIdle()) {
        Bounded.checkTime(startMillis);
        outcome.answers.addAll(client.step());
        mesh.step();
        for (var socket = replica.accept(); socket != null; socket = replica.accept()) {
          links.add(new Peer(socket));
        }
        for (var link : links) {
          for (var request : link.step()) {
            outcome.requests.add(request);
            link.send(answer, closes);
          }
        }
        links.removeIf(link -> !link.socket.isOpen());
        if (client.inputEnded) {
          client.socket.close();
        }
      }
    } finally {
      client.socket.close();
      for (var link : links) {
        link.socket.close();
      }
    }
    outcome.answers.removeIf(each -> each.head().startsWith("1", "HTTP/1.1 ".length()));
    return outcome;
  }

  @Override
  public void close() throws IOException {
    mesh.close();
    replica.close();
  }

  /// One end of a connection to the mesh.
  private final class Peer {
    private final SocketChannel socket;
    private final ArrayDeque<ByteBuffer> output = new ArrayDeque<>();
    private final StringBuilder input = new StringBuilder();
    private boolean endsOutput;
    private boolean inputEnded;

    Peer(SocketChannel socket) throws IOException {
      this.socket = socket;
      socket.configureBlocking(false);
      socket.setOption(StandardSocketOptions.TCP_NODELAY, true);
    }

    void send(List<String> pieces, boolean thenEnd) {
      pieces.forEach(piece -> output.add(ByteBuffer.wrap(piece.getBytes(ISO_8859_1))));
      endsOutput = thenEnd;
    }

    /// Writes one piece, and returns the messages that have become complete.
    List<HttpMessage> step() throws IOException {
      if (inputEnded && output.isEmpty()) {
        socket.close();
      }
      if (!socket.isOpen()) {
        return List.of();
      }
      write();
      try {
        inputEnded = socket.read(buffer.clear()) < 0;
      } catch (IOException reset) {
        inputEnded = true;
      }
      var messages = new ArrayList<HttpMessage>();
      if (buffer.flip().hasRemaining()) {
        var reader = new HttpMessage.Reader(input.append(ISO_8859_1.decode(buffer)));
        for (var message = reader.next(); message != null; message = reader.next()) {
          messages.add(message);
        }
      }
      return messages;
    }

    private void write() {
      try {
        if (!output.isEmpty()) {
          socket.write(output.getFirst());
          if (!output.getFirst().hasRemaining()) {
            output.removeFirst();
          }
        } else if (endsOutput) {
          endsOutput = false;
          socket.shutdownOutput();
        }
      } catch (IOException reset) {
        output.clear();
      }
    }
  }
}
