package dev.skein.node.identity;

import dev.skein.state.seal.BoringSsl;
import io.grpc.ChannelCredentials;
import io.grpc.ServerCredentials;
import io.grpc.netty.GrpcSslContexts;
import io.grpc.netty.NettySslContextChannelCredentials;
import io.grpc.netty.NettySslContextServerCredentials;
import io.netty.handler.ssl.ClientAuth;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslProvider;
import java.io.IOException;
import java.net.Socket;
import java.security.GeneralSecurityException;
import java.time.Duration;
import javax.net.ssl.KeyManager;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.TrustManager;
import org.jspecify.annotations.Nullable;

/// TLS settings between nodes: TLS 1.3 only, with certificates in every handshake.
///
/// A resumed session shows no certificate, so one that has expired or been replaced for another
/// role would still count. Java neither issues nor stores tickets when sessions outlive the seven
/// days that RFC 8446 allows a ticket.
final class TlsSettings {

  private static final String PROTOCOL = "TLSv1.3";
  private static final Duration LONGER_THAN_TICKETS = Duration.ofDays(8);

  private TlsSettings() {}

  /// @param keys null for a node that has no certificate yet
  static ChannelCredentials client(@Nullable KeyManager keys, TrustManager trust) {
    var builder = SslContextBuilder.forClient().trustManager(trust);
    if (keys != null) {
      builder.keyManager(keys);
    }
    return NettySslContextChannelCredentials.create(context(builder));
  }

  /// Returns the credentials of a server that also accepts callers without a certificate.
  static ServerCredentials server(KeyManager keys, TrustManager trust) {
    var builder =
        SslContextBuilder.forServer(keys).trustManager(trust).clientAuth(ClientAuth.OPTIONAL);
    return NettySslContextServerCredentials.create(context(builder));
  }

  /// Makes the handshake on a connected socket. Both ends must show a certificate: each connection
  /// has a context of its own, which knows no session to resume.
  ///
  /// BoringSSL does all of the work. Java's sockets would make its cipher allocate native buffers
  /// for every record, hundreds of megabytes between two garbage collections.
  static SSLSocket between(Socket socket, boolean calling, KeyManager keys, TrustManager trust)
      throws IOException {
    SSLContext context;
    try {
      context = SSLContext.getInstance(PROTOCOL, BoringSsl.orJavas("SunJSSE"));
      context.init(new KeyManager[] {keys}, new TrustManager[] {trust}, null);
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException(e);
    }
    var host = socket.getInetAddress().getHostAddress();
    var secured =
        (SSLSocket) context.getSocketFactory().createSocket(socket, host, socket.getPort(), true);
    secured.setUseClientMode(calling);
    secured.setNeedClientAuth(true);
    secured.setEnabledProtocols(new String[] {PROTOCOL});
    secured.startHandshake();
    return secured;
  }

  private static SslContext context(SslContextBuilder builder) {
    try {
      // By itself gRPC would load the native TLS library that is there for the HTTP proxy.
      return GrpcSslContexts.configure(builder, SslProvider.JDK)
          .protocols(PROTOCOL)
          .sessionTimeout(LONGER_THAN_TICKETS.toSeconds())
          .build();
    } catch (SSLException e) {
      throw new IllegalStateException(e);
    }
  }
}
