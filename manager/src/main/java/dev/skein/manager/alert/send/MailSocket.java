package dev.skein.manager.alert.send;

import dev.skein.manager.outbound.ServerAddresses;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.net.ConnectException;
import java.net.Inet6Address;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.time.Duration;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocket;

/// A connection to a mail server that bounds what the server sends, which the mail library does
/// not. Owned by one thread.
final class MailSocket extends Socket {
  /// For a whole session, with the server's certificates.
  private static final int RECEIVED_BYTES_MAX = 256 << 10;

  private long received;

  /// Connects to the first address that accepts. The socket's address keeps the given name, which
  /// the certificate must match.
  ///
  /// @param limit for the whole message
  static MailSocket connect(String host, int port, ServerAddresses addresses, Duration limit)
      throws IOException {
    for (var address : addresses.all()) {
      var named = InetAddress.getByAddress(host, address.getAddress());
      var socket = new MailSocket();
      try {
        socket.connect(new InetSocketAddress(named, port), (int) addresses.share(limit).toMillis());
        return socket;
      } catch (IOException e) {
        socket.close();
      }
    }
    throw new ConnectException("no address of the mail server accepts the connection");
  }

  /// Returns this end's address as `EHLO` takes it.
  String localLiteral() {
    var local = getLocalAddress();
    var address = local.getHostAddress().replaceFirst("%.*", "");
    return (local instanceof Inet6Address ? "[IPv6:" : "[") + address + "]";
  }

  /// Returns a TLS connection over this one, which verifies the server's name.
  Socket secured(SSLContext tls) throws IOException {
    var host = getInetAddress().getHostName();
    var secured = (SSLSocket) tls.getSocketFactory().createSocket(this, host, getPort(), true);
    var parameters = secured.getSSLParameters();
    parameters.setEndpointIdentificationAlgorithm("HTTPS");
    secured.setSSLParameters(parameters);
    return secured;
  }

  @Override
  public InputStream getInputStream() throws IOException {
    // The library and TLS read only into buffers.
    return new FilterInputStream(super.getInputStream()) {
      @Override
      public int read(byte[] buffer, int offset, int length) throws IOException {
        var count = super.read(buffer, offset, length);
        received += count;
        if (received > RECEIVED_BYTES_MAX) {
          throw new SendFailure("the mail server's answers are too long");
        }
        return count;
      }
    };
  }
}
