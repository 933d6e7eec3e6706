package dev.skein.chaos.probe;

import java.io.IOException;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.util.List;

/// A TCP connection to a published port, on which nothing is sent. A node's proxy accepts a
/// connection before it has found a replica, so the connection must also stay open for a moment,
/// unless the server greets.
public record PortProbe(int port, List<String> nodes) implements AppProbe {

  private static final int STAYS_OPEN_MILLIS = 300;

  @Override
  public String label() {
    return "tcp port " + port;
  }

  @Override
  public PortProbe numbered(long number) {
    return this;
  }

  @Override
  public Reply send(ProbeClient client, String address, int bytesMax) {
    try (var socket = client.socket();
        var deadline = new Deadline(socket)) {
      try {
        ProbeClient.connect(socket, address, port);
        return isClosedAtOnce(socket)
            ? Reply.bad(-1, "the connection was closed at once")
            : new Reply(Reply.Kind.GOOD, -1, "");
      } catch (IOException e) {
        return deadline.failure(e);
      }
    } catch (IOException e) {
      return Reply.bad(e);
    }
  }

  private static boolean isClosedAtOnce(Socket socket) throws IOException {
    socket.setSoTimeout(STAYS_OPEN_MILLIS);
    try {
      return socket.getInputStream().read() < 0;
    } catch (SocketTimeoutException e) {
      return false;
    }
  }
}
