package dev.skein.bench.https;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.netty.handler.ssl.JdkSslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslProvider;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.SSLSocketFactory;

/// A client for single requests, which checks the certificate.
final class HttpsClient {
  private static final int TIMEOUT_MILLIS = 10_000;

  private final SSLSocketFactory sockets;

  /// @param root the only certificate that it trusts, PEM
  HttpsClient(String root) throws IOException {
    var builder = SslContextBuilder.forClient().sslProvider(SslProvider.JDK);
    builder.trustManager(new ByteArrayInputStream(root.getBytes(US_ASCII)));
    sockets = ((JdkSslContext) builder.build()).context().getSocketFactory();
  }

  /// Whether the proxy at an address leads a request to the backend.
  boolean isServed(String address, String host, String path, boolean tls) {
    try (var socket = connect("127.0.0.1", address, host, tls)) {
      return ask(socket, host, path);
    } catch (IOException e) {
      return false;
    }
  }

  /// Whether the proxy at an address has a valid certificate for a host.
  boolean hasCertificate(String address, String host) {
    try (var socket = (SSLSocket) connect("127.0.0.1", address, host, true)) {
      socket.startHandshake();
      return true;
    } catch (IOException e) {
      return false;
    }
  }

  Socket connect(String from, String address, String host, boolean tls) throws IOException {
    var plain = new Socket(address, tls ? 443 : 80, InetAddress.ofLiteral(from), 0);
    plain.setTcpNoDelay(true);
    plain.setSoTimeout(TIMEOUT_MILLIS);
    if (!tls) {
      return plain;
    }
    var socket = (SSLSocket) sockets.createSocket(plain, host, 443, true);
    var parameters = socket.getSSLParameters();
    parameters.setEndpointIdentificationAlgorithm("HTTPS");
    socket.setSSLParameters(parameters);
    return socket;
  }

  /// Whether the backend answers a request. Only then has the whole answer been read.
  static boolean ask(Socket socket, String host, String path) throws IOException {
    var request = "GET %s HTTP/1.1\r\nHost: %s\r\n\r\n".formatted(path, host);
    socket.getOutputStream().write(request.getBytes(US_ASCII));
    var buffer = new byte[1024];
    var answer = "";
    while (!answer.endsWith(HttpsTestbed.BODY)) {
      int length = socket.getInputStream().read(buffer);
      answer += new String(buffer, 0, Math.max(0, length), US_ASCII);
      if (length < 0 || !answer.startsWith("HTTP/1.1 200")) {
        return false;
      }
    }
    return true;
  }
}
