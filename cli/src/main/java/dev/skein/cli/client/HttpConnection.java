package dev.skein.cli.client;

import dev.skein.cli.format.Json;
import dev.skein.model.access.ApiToken;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.cluster.VersionSkew;
import java.io.BufferedInputStream;
import java.io.Closeable;
import java.io.FilterOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/// An HTTP/1.1 connection for one request at a time. Hand-written because the JDK's client doesn't
/// support Unix sockets and takes longer to start than a whole command.
///
/// Not thread-safe, but another thread may call `close` to end a blocked read.
final class HttpConnection implements Closeable {
  /// Maximum length of a status or header line, in bytes.
  static final int LINE_BYTES_MAX = 64 * 1024;

  /// Maximum number of header lines.
  static final int HEADERS_MAX = 200;

  /// Maximum time to connect, in milliseconds.
  static final int CONNECT_TIMEOUT_MS = 10_000;

  /// The same for a manager's API port, where the next manager may be waiting to be tried.
  private static final int MANAGER_TIMEOUT_MS = 5_000;

  private static final int LEVEL_OF_0_9 = 13;

  private final Closeable transport;
  private final InputStream in;
  private final OutputStream out;
  private final @Nullable ApiToken token;

  private HttpConnection(
      Closeable transport, InputStream in, OutputStream out, @Nullable ApiToken token) {
    this.transport = transport;
    this.token = token;
    this.in = new BufferedInputStream(in, 8192);
    this.out = out;
  }

  /// @param token is sent with each request, and never without TLS over TCP
  static HttpConnection open(
      DaemonAddress endpoint, @Nullable TlsFiles tls, @Nullable ApiToken token) throws IOException {
    // Not a type switch: linking one takes several milliseconds at each start.
    if (endpoint instanceof DaemonAddress.Unix(String path)) {

      SocketChannel channel = SocketChannel.open(UnixDomainSocketAddress.of(path));
      return new HttpConnection(
          channel, Channels.newInputStream(channel), Channels.newOutputStream(channel), token);
    }
    if (endpoint instanceof DaemonAddress.Ssh ssh) {
      SshChannel channel = SshChannel.open(ssh);
      return new HttpConnection(channel, channel.in(), channel.out(), token);
    }
    Socket socket = connect((DaemonAddress.Tcp) endpoint, tls, token);
    return new HttpConnection(socket, socket.getInputStream(), socket.getOutputStream(), token);
  }

  private static Socket connect(
      DaemonAddress.Tcp tcp, @Nullable TlsFiles tls, @Nullable ApiToken token) throws IOException {
    if (tls != null) {
      return TlsConnector.connect(tcp, tls, CONNECT_TIMEOUT_MS);
    }
    if (token != null) {
      return TlsConnector.connect(tcp, token, MANAGER_TIMEOUT_MS);
    }
    Socket socket = new Socket();
    try {
      socket.connect(new InetSocketAddress(tcp.host(), tcp.port()), CONNECT_TIMEOUT_MS);
      socket.setTcpNoDelay(true);
      return socket;
    } catch (IOException e) {
      socket.close();
      throw e;
    }
  }

  /// Sends a request and reads the head of its answer.
  HttpResponse exchange(HttpRequest request, RequestWatchdog watchdog) throws IOException {
    StringBuilder head = new StringBuilder(200).append(request.method()).append(' ');
    head.append(request.target()).append(" HTTP/1.1\r\nHost: skein\r\nUser-Agent: skein\r\n");
    head.append(VersionSkew.HEADER + ": " + VersionSkew.LEVEL + "\r\n").append(request.headers());
    if (token != null) {
      head.append("Authorization: Bearer ").append(token.credential()).append("\r\n");
    }
    byte[] json = new byte[0];
    if (request.json() != null) {
      json = Json.write(request.json()).getBytes(StandardCharsets.UTF_8);
      head.append("Content-Type: application/json\r\n");
    }
    if (request.content() != null) {
      head.append("Content-Type: application/octet-stream\r\nTransfer-Encoding: chunked\r\n");
    } else if (request.isChange()) {
      head.append("Content-Length: ").append(json.length).append("\r\n");
    }
    byte[] bytes = head.append("\r\n").toString().getBytes(StandardCharsets.ISO_8859_1);
    out.write(ByteBuffer.allocate(bytes.length + json.length).put(bytes).put(json).array());
    if (request.content() == null) {
      out.flush();
    } else {
      new ChunkedOutputStream(out, watchdog::extend).send(request.content());
    }
    return readHead(request);
  }

  private HttpResponse readHead(HttpRequest request) throws IOException {
    String status = readLine();
    if (!status.startsWith("HTTP/1.") || status.length() < 12) {
      throw new IOException("the answer is not HTTP: \"" + abbreviate(status) + "\"");
    }
    int code = parse(status.substring(9, 12), 10);
    long length = -1;
    boolean chunked = false;
    boolean keepAlive = status.startsWith("HTTP/1.1");
    String contentType = "";
    long index = 0;
    String server = "";
    int level = -1;
    for (int count = 0; ; count++) {
      String line = readLine();
      if (line.isEmpty()) {
        break;
      }
      if (count >= HEADERS_MAX) {
        throw new IOException("the answer has more than " + HEADERS_MAX + " headers");
      }
      int colon = line.indexOf(':');
      if (colon <= 0) {
        throw new IOException("the answer has a malformed header: \"" + abbreviate(line) + "\"");
      }
      String value = line.substring(colon + 1).strip();
      switch (line.substring(0, colon).toLowerCase(Locale.ROOT)) {
        case "content-length" -> length = parse(value, 10);
        case "transfer-encoding" -> chunked = value.equalsIgnoreCase("chunked");
        case "connection" -> keepAlive = !value.equalsIgnoreCase("close");
        case "content-type" -> contentType = value;
        case "x-skein-index" -> index = parseIndex(value);
        case "server" -> server = value;
        case "x-skein-level" -> level = parse(value, 10);
        default -> {}
      }
    }
    if (code == 100) {
      return readHead(request);
    }
    level = level < 0 ? unstatedLevel(server) : level;
    if (VersionSkew.refuses(level, request.target())) {
      throw new OldDaemonException(abbreviate(server));
    }
    // An open connection means that its daemon may be sent a change.
    keepAlive &= level >= FeatureLevels.OLDEST_PEER;
    InputStream body;
    if (request.method().equals("HEAD") || code == 204 || code == 304) {
      body = InputStream.nullInputStream();
      answerEnded();
    } else if (chunked || length >= 0) {
      body = new BodyInputStream(this, in, chunked ? -1 : length);
    } else {
      body = in;
      keepAlive = false;
    }
    return new HttpResponse(code, contentType, body, keepAlive, index);
  }

  /// Daemons up to 0.9.0 state no level, and all releases before it have the version 0.1.0. Any
  /// other server, such as Docker's daemon, is accepted.
  private static int unstatedLevel(String server) {
    if (server.startsWith("Skein/0.1.0")) {
      return 0;
    }
    return server.startsWith("Skein/0.9.") ? LEVEL_OF_0_9 : VersionSkew.LEVEL;
  }

  /// Notes that the last byte of an answer has been read.
  void answerEnded() {
    if (transport instanceof SshChannel channel) {
      channel.rest();
    }
  }

  /// The receiving side, for a caller that speaks HTTP itself.
  InputStream receiving() {
    return in;
  }

  /// The sending side of a connection that the daemon has taken over. Closing it leaves the
  /// receiving side open. Another thread may read meanwhile.
  OutputStream sending() {
    return new FilterOutputStream(out) {
      @Override
      public void write(byte[] bytes, int offset, int length) throws IOException {
        this.out.write(bytes, offset, length);
      }

      @Override
      public void close() throws IOException {
        if (transport instanceof SocketChannel channel) {
          channel.shutdownOutput();
        } else if (transport instanceof Socket socket) {
          socket.shutdownOutput();
        } else {
          this.out.close();
        }
      }
    };
  }

  String readLine() throws IOException {
    StringBuilder line = new StringBuilder(64);
    while (true) {
      int c = in.read();
      if (c < 0) {
        throw new IOException(
            "the connection was closed before the answer was complete"
                + (token == null
                    ? ""
                    : ": the manager has stopped, or your token or your rights have ended (see"
                        + " 'skein user whoami')"));
      }
      if (c == '\n') {
        int end = line.length();
        if (end > 0 && line.charAt(end - 1) == '\r') {
          line.setLength(end - 1);
        }
        return line.toString();
      }
      if (line.length() >= LINE_BYTES_MAX) {
        throw new IOException("the answer has a line of more than " + LINE_BYTES_MAX + " bytes");
      }
      line.append((char) c);
    }
  }

  static int parse(String number, int radix) throws IOException {
    try {
      int value = Integer.parseInt(number, radix);
      if (value >= 0) {
        return value;
      }
    } catch (NumberFormatException e) {
      // Reported below with the offending text.
    }
    throw new IOException("the answer has a bad number: \"" + abbreviate(number) + "\"");
  }

  private static long parseIndex(String number) throws IOException {
    try {
      return Long.parseUnsignedLong(number);
    } catch (NumberFormatException e) {
      throw new IOException("the answer has a bad index: \"" + abbreviate(number) + "\"", e);
    }
  }

  private static String abbreviate(String text) {
    return text.length() <= 80 ? text : text.substring(0, 80) + "…";
  }

  @Override
  public void close() throws IOException {
    transport.close();
  }
}
