package dev.skein.cli.client;

import dev.skein.common.crypto.PemKeyReader;
import dev.skein.model.access.ApiToken;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.file.FileSystemException;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.Certificate;
import java.util.List;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SNIHostName;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.TrustManager;
import javax.net.ssl.TrustManagerFactory;

/// Opens TLS 1.3 connections with the JDK's provider.
final class TlsConnector {
  private TlsConnector() {}

  /// Connects to a manager's API port.
  static Socket connect(DaemonAddress.Tcp endpoint, ApiToken token, int timeoutMs)
      throws IOException {
    if (token.rootDigest().isEmpty()) {
      throw new IOException("the token is cut short: it lacks the part after its dot");
    }
    try {
      SSLContext context = SSLContext.getInstance("TLSv1.3");
      context.init(null, new TrustManager[] {new ManagerTrust(token.rootDigest())}, null);
      SSLParameters parameters = new SSLParameters();
      parameters.setServerNames(List.of(new SNIHostName(ApiToken.SERVER_NAME)));
      return connect(endpoint, context, parameters, timeoutMs);
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException(e);
    }
  }

  /// Connects with a client certificate. The daemon's must be from the authority and name the host.
  static Socket connect(DaemonAddress.Tcp endpoint, TlsFiles files, int timeoutMs)
      throws IOException {
    SSLContext context;
    try {
      context = context(files);
    } catch (FileSystemException e) {
      throw e;
    } catch (IOException | GeneralSecurityException e) {
      throw new IOException("cannot use the TLS files: " + e.getMessage(), e);
    }
    SSLParameters parameters = new SSLParameters();
    parameters.setEndpointIdentificationAlgorithm("HTTPS");
    return connect(endpoint, context, parameters, timeoutMs);
  }

  private static Socket connect(
      DaemonAddress.Tcp endpoint, SSLContext context, SSLParameters parameters, int timeoutMs)
      throws IOException {
    Socket plain = new Socket();
    try {
      plain.connect(new InetSocketAddress(endpoint.host(), endpoint.port()), timeoutMs);
      plain.setTcpNoDelay(true);
      SSLSocket socket =
          (SSLSocket)
              context
                  .getSocketFactory()
                  .createSocket(plain, endpoint.host(), endpoint.port(), true);
      parameters.setProtocols(new String[] {"TLSv1.3"});
      socket.setSSLParameters(parameters);
      socket.setSoTimeout(timeoutMs);
      socket.startHandshake();
      socket.setSoTimeout(0);
      return socket;
    } catch (IOException e) {
      plain.close();
      throw e;
    }
  }

  private static SSLContext context(TlsFiles files) throws IOException, GeneralSecurityException {
    KeyStore own = KeyStore.getInstance("PKCS12");
    own.load(null, null);
    own.setKeyEntry(
        "client",
        PemKeyReader.privateKey(files.key()),
        new char[0],
        PemKeyReader.certificates(files.cert()).toArray(Certificate[]::new));
    KeyManagerFactory keys = KeyManagerFactory.getInstance("PKIX");
    keys.init(own, new char[0]);

    KeyStore trusted = KeyStore.getInstance("PKCS12");
    trusted.load(null, null);
    int count = 0;
    for (Certificate authority : PemKeyReader.certificates(files.ca())) {
      trusted.setCertificateEntry("ca" + count++, authority);
    }
    TrustManagerFactory trust = TrustManagerFactory.getInstance("PKIX");
    trust.init(trusted);

    SSLContext context = SSLContext.getInstance("TLSv1.3");
    context.init(keys.getKeyManagers(), trust.getTrustManagers(), null);
    return context;
  }
}
