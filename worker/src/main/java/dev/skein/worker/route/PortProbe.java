package dev.skein.worker.route;

import dev.skein.proto.v1.RouteProbeResult;
import dev.skein.proto.v1.RouteTarget;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.util.Arrays;
import java.util.regex.Pattern;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManager;

/// Finds out whether a replica's port speaks what a route needs. It begins with the expected
/// protocol, so that a good replica gets one valid message. Every method blocks for a few seconds
/// at most.
///
/// @param address as the proxies reach the replica
record PortProbe(InetSocketAddress address, RouteTarget target) {
  private static final int TIMEOUT_MILLIS = 2_000;

  /// A replica that sends single bytes can't prolong a probe beyond this many reads.
  private static final int READS_MAX = 4;

  private static final int READ_BYTES = 16 << 10;

  /// Servers of TLS answer plain requests with the status 400, if they answer in HTTP at all.
  private static final Pattern PLAIN_ANSWER = Pattern.compile("HTTP/1\\.[01] (?!400)");

  /// A record of TLS with an alert or a handshake.
  private static final Pattern TLS_ANSWER = Pattern.compile("[\\x15\\x16]\\x03");

  /// Whether the replica accepts a connection. It gets no byte.
  boolean accepts() {
    try (var _ = connect()) {
      return true;
    } catch (IOException e) {
      return false;
    }
  }

  /// Returns UNSPECIFIED if the replica accepts the connection and says nothing in time.
  RouteProbeResult ask() {
    try {
      return speaksOther()
          ? RouteProbeResult.ROUTE_PROBE_RESULT_OTHER_PROTOCOL
          : RouteProbeResult.ROUTE_PROBE_RESULT_ANSWERS;
    } catch (Silence e) {
      return RouteProbeResult.ROUTE_PROBE_RESULT_UNSPECIFIED;
    } catch (IOException e) {
      return RouteProbeResult.ROUTE_PROBE_RESULT_REFUSES;
    }
  }

  private boolean speaksOther() throws IOException {
    if (!target.getTls()) {
      return !speaksHttp() && TLS_ANSWER.matcher(exchange(clientHello())).lookingAt();
    }
    String answer;
    try {
      answer = exchange(clientHello());
    } catch (Silence e) {
      // A server of HTTP may wait for the end of a line.
      answer = "";
    }
    return answer.isEmpty() ? speaksHttp() : !TLS_ANSWER.matcher(answer).lookingAt();
  }

  /// OPTIONS changes nothing by its definition, and browsers send it too.
  private boolean speaksHttp() throws IOException {
    var request =
        "OPTIONS / HTTP/1.1\r\nHost: %s\r\nUser-Agent: skein-route-probe\r\nConnection: close\r\n\r\n"
            .formatted(host());
    return PLAIN_ANSWER.matcher(exchange(request.getBytes(StandardCharsets.US_ASCII))).lookingAt();
  }

  private String host() {
    return target.getHost().replace("*", "www");
  }

  private byte[] clientHello() throws IOException {
    try {
      var context = SSLContext.getInstance("TLS");
      context.init(null, new TrustManager[0], null);
      var engine = context.createSSLEngine(host(), address.getPort());
      engine.setUseClientMode(true);
      var hello = ByteBuffer.allocate(engine.getSession().getPacketBufferSize());
      engine.wrap(ByteBuffer.allocate(0), hello);
      return Arrays.copyOf(hello.array(), hello.position());
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException("every Java runtime has TLS", e);
    }
  }

  /// Returns the beginning of the answer; it is empty if the replica ends the connection.
  private String exchange(byte[] message) throws IOException {
    var answer = new StringBuilder();
    try (var socket = connect()) {
      try {
        socket.getOutputStream().write(message);
        var bytes = new byte[READ_BYTES];
        // Unread bytes would reset the connection, which many servers log as an error.
        for (var i = 0; i < READS_MAX && !TLS_ANSWER.matcher(answer).lookingAt(); i++) {
          var count = socket.getInputStream().read(bytes);
          if (count < 0) {
            break;
          }
          answer.append(new String(bytes, 0, count, StandardCharsets.ISO_8859_1));
        }
      } catch (SocketTimeoutException e) {
        if (answer.isEmpty()) {
          throw new Silence();
        }
      } catch (IOException e) {
        // Many servers reset a connection that speaks another protocol.
        return answer.toString();
      }
    }
    return answer.toString();
  }

  private Socket connect() throws IOException {
    var socket = new Socket();
    try {
      socket.setSoTimeout(TIMEOUT_MILLIS);
      socket.connect(address, TIMEOUT_MILLIS);
      return socket;
    } catch (IOException e) {
      socket.close();
      throw e;
    }
  }

  private static final class Silence extends IOException {
    private static final long serialVersionUID = 1;
  }
}
