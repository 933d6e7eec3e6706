package dev.skein.chaos.gate;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.skein.chaos.lab.Lab;
import dev.skein.chaos.lab.LabNode;
import java.io.BufferedReader;
import java.io.Closeable;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.channels.SocketChannel;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/// A connection to a database's shell in the task of a [DatabaseReplica]. It leads directly to the
/// node, from a network that no fault cuts off. The shell ends at its first error.
final class SqlSession implements Closeable {
  /// Longer than any fault, so that a client still listens when a paused task goes on.
  private static final Duration PATIENCE = Duration.ofMinutes(5);

  private static final Duration CONNECT = Duration.ofSeconds(2);

  private final Socket socket;
  private final BufferedReader answers;

  SqlSession(Lab lab, LabNode node, SqlEngine engine) throws IOException {
    socket = lab.outside().call(SocketChannel::open).socket();
    try {
      var address = new InetSocketAddress(node.address(), engine.port());
      socket.connect(address, (int) CONNECT.toMillis());
      socket.setSoTimeout((int) PATIENCE.toMillis());
      answers = new BufferedReader(new InputStreamReader(socket.getInputStream(), UTF_8));
    } catch (IOException e) {
      socket.close();
      throw e;
    }
  }

  /// @param task the id of the task that answers
  /// @param isDirect whether no proxy is between the client and the task
  record Greeting(String task, boolean isDirect) {}

  /// Call it first, and once.
  Greeting greeting() throws IOException {
    return new Greeting(line(), line().equals(socket.getLocalAddress().getHostAddress()));
  }

  /// Runs statements, each in a transaction of its own, and returns their rows.
  List<String> run(String sql) throws IOException {
    socket.getOutputStream().write((sql + "; select 'end';\n").getBytes(UTF_8));
    var rows = new ArrayList<String>();
    for (var row = line(); !row.equals("end"); row = line()) {
      rows.add(row);
    }
    return rows;
  }

  private String line() throws IOException {
    var line = answers.readLine();
    if (line == null) {
      throw new EOFException("the database has ended the session of " + socket);
    }
    return line;
  }

  @Override
  public void close() throws IOException {
    socket.close();
  }
}
