package dev.skein.worker.agent.log.forward;

import dev.skein.common.crypto.SystemAuthorities;
import dev.skein.model.log.LogSettingRules;
import dev.skein.proto.v1.LogSettings;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Proxy;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.net.UnknownHostException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.TrustManagerFactory;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// One connection to a syslog receiver, for at most [#LIFETIME].
///
/// Syslog has no acknowledgements, and a write succeeds even if nobody will ever read it. But a
/// receiver that closes a connection after the sender has, without a reset, has read all of it. So
/// [#confirm] ends the connection. Owned by one thread; any thread may call [#close].
final class SyslogConnection implements AutoCloseable {

  static final Duration LIFETIME = Duration.ofSeconds(60);

  private static final Logger LOG = LoggerFactory.getLogger(SyslogConnection.class);
  private static final int CONNECT_MILLIS = 10_000;

  /// How long to watch for a receiver that has closed first, or refuses what it gets.
  private static final int SILENCE_MILLIS = 200;

  private final Socket tcp = new Socket(Proxy.NO_PROXY);
  private final CompletableFuture<Boolean> expired = new CompletableFuture<>();
  private Socket socket = tcp;

  /// @param authorities the node's bundle, for settings without a CA
  void open(LogSettings settings, Path authorities) throws IOException {
    var _ =
        expired
            .completeOnTimeout(true, LIFETIME.toSeconds(), TimeUnit.SECONDS)
            .thenRun(this::close);
    var receiver = LogSettingRules.receiver(settings);
    var host = receiver.getHost().replace("[", "").replace("]", "");
    var address = new InetSocketAddress(host, receiver.getPort());
    if (address.isUnresolved()) {
      throw new UnknownHostException("the name " + host + " has no address");
    }
    tcp.connect(address, CONNECT_MILLIS);
    if (LogSettingRules.isTls(receiver)) {
      var tls =
          (SSLSocket)
              context(settings, authorities)
                  .getSocketFactory()
                  .createSocket(tcp, host, receiver.getPort(), true);
      var parameters = tls.getSSLParameters();
      parameters.setEndpointIdentificationAlgorithm("HTTPS");
      tls.setSSLParameters(parameters);
      tls.startHandshake();
      socket = tls;
    }
  }

  private static SSLContext context(LogSettings settings, Path authorities) throws IOException {
    try {
      var trusted =
          settings.getForwardCa().isEmpty()
              ? SystemAuthorities.read(authorities, LOG::debug)
              : LogSettingRules.roots(settings);
      var roots = KeyStore.getInstance(KeyStore.getDefaultType());
      roots.load(null, null);
      for (var root : trusted) {
        roots.setCertificateEntry("root-" + roots.size(), root);
      }
      var trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
      trust.init(roots);
      var context = SSLContext.getInstance("TLS");
      context.init(null, trust.getTrustManagers(), null);
      return context;
    } catch (GeneralSecurityException e) {
      throw new IOException("TLS can't be set up: " + e.getMessage(), e);
    }
  }

  void write(byte[] records) throws IOException {
    socket.getOutputStream().write(records);
  }

  /// Returns once the receiver has read all that was written.
  void confirm() throws IOException {
    if (!isSilent()) {
      throw new IOException("the receiver has closed or refused the connection");
    }
    socket.setSoTimeout(0);
    socket.shutdownOutput();
    if (socket.getInputStream().read() >= 0) {
      throw new IOException("the receiver answers, so it speaks another protocol");
    }
  }

  private boolean isSilent() throws IOException {
    socket.setSoTimeout(SILENCE_MILLIS);
    try {
      var _ = socket.getInputStream().read();
      return false;
    } catch (SocketTimeoutException e) {
      return true;
    }
  }

  /// Says why one of the methods has failed.
  String reason(Exception failure) {
    return expired.getNow(false)
        ? "the receiver has not read the lines within %d s".formatted(LIFETIME.toSeconds())
        : String.valueOf(failure.getMessage());
  }

  @Override
  public void close() {
    expired.complete(false);
    try {
      tcp.close();
    } catch (IOException ignored) {
      // Whatever was not confirmed is sent again.
    }
  }
}
