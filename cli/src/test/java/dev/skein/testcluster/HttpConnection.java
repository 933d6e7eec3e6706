package dev.skein.testcluster;

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.io.BufferedInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetSocketAddress;
import java.net.Socket;
import org.jspecify.annotations.Nullable;

/// A client's connection to a published service, for one request at a time. Unlike the JDK's client
/// it never retries, so lost requests are noticed. Used by one thread.
public final class HttpConnection implements AutoCloseable {

  private static final String LENGTH = "Content-Length:";

  private final Socket socket;
  private final String name;
  private final InputStream in;

  /// Connects.
  ///
  /// @param timeoutMs time limit for connecting, and for each part of an answer, in milliseconds
  public HttpConnection(String host, int port, int timeoutMs) throws IOException {
    this(host, port, timeoutMs, null);
  }

  /// Connects to a route, or with plain HTTP if `route` is null.
  public HttpConnection(String host, int port, int timeoutMs, @Nullable HttpsHost route)
      throws IOException {
    var plain = new Socket();
    name = route == null ? "load" : route.name() + ":" + port;
    try {
      plain.connect(new InetSocketAddress(host, port), timeoutMs);
      plain.setSoTimeout(timeoutMs);
      plain.setTcpNoDelay(true);
      socket = route == null ? plain : route.secure(plain);
      in = new BufferedInputStream(socket.getInputStream());
    } catch (IOException e) {
      plain.close();
      throw e;
    }
  }

  /// Sends a request and reads the whole answer.
  ///
  /// @param keep whether another request may follow
  /// @return whether the server accepts another request
  /// @throws IOException if the answer is cut off, has no length or a status other than 200, or if
  ///   anything follows the last answer
  public boolean get(String path, boolean keep) throws IOException {
    var request =
        "GET %s HTTP/1.1\r\nHost: %s\r\nConnection: %s\r\n\r\n"
            .formatted(path, name, keep ? "keep-alive" : "close");
    socket.getOutputStream().write(request.getBytes(US_ASCII));
    var status = line();
    if (!status.startsWith("HTTP/1.1 200 ")) {
      throw new IOException("answered with '" + status + "'");
    }
    var length = -1;
    var kept = keep;
    for (var header = line(); !header.isEmpty(); header = line()) {
      if (header.regionMatches(true, 0, LENGTH, 0, LENGTH.length())) {
        length = Integer.parseInt(header.substring(LENGTH.length()).strip());
      }
      kept &= !header.equalsIgnoreCase("Connection: close");
    }
    if (length < 0) {
      throw new IOException("an answer without a length");
    }
    var body = in.readNBytes(length).length;
    if (body < length) {
      throw new IOException("a body of " + body + " of " + length);
    }
    if (!kept && in.read() >= 0) {
      throw new IOException("more came after the last answer");
    }
    return kept;
  }

  private String line() throws IOException {
    var line = new StringBuilder();
    for (var c = in.read(); c != '\n'; c = in.read()) {
      if (c < 0) {
        throw new EOFException("the connection ended after '" + line + "'");
      }
      line.append((char) c);
    }
    return line.toString().strip();
  }

  @Override
  public void close() throws IOException {
    socket.close();
  }
}
