package dev.skein.node.identity;

import java.net.Socket;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.X509ExtendedTrustManager;

/// A trust manager that checks only the peer's own certificate. Extending
/// [X509ExtendedTrustManager] keeps the JDK from checking host names: nodes are known by id, and
/// their addresses change.
final class ChainTrust extends X509ExtendedTrustManager {

  /// Throws unless the peer's certificate is trusted.
  interface Check {
    void check(X509Certificate certificate) throws CertificateException;
  }

  private final Check clients;
  private final Check servers;

  ChainTrust(Check clients, Check servers) {
    this.clients = clients;
    this.servers = servers;
  }

  /// Returns a check that trusts no certificate.
  static Check refusing(String reason) {
    return _ -> {
      throw new CertificateException(reason);
    };
  }

  @Override
  public void checkClientTrusted(X509Certificate[] chain, String authType)
      throws CertificateException {
    clients.check(chain[0]);
  }

  @Override
  public void checkServerTrusted(X509Certificate[] chain, String authType)
      throws CertificateException {
    servers.check(chain[0]);
  }

  @Override
  public void checkClientTrusted(X509Certificate[] chain, String authType, Socket socket)
      throws CertificateException {
    clients.check(chain[0]);
  }

  @Override
  public void checkServerTrusted(X509Certificate[] chain, String authType, Socket socket)
      throws CertificateException {
    servers.check(chain[0]);
  }

  @Override
  public void checkClientTrusted(X509Certificate[] chain, String authType, SSLEngine engine)
      throws CertificateException {
    clients.check(chain[0]);
  }

  @Override
  public void checkServerTrusted(X509Certificate[] chain, String authType, SSLEngine engine)
      throws CertificateException {
    servers.check(chain[0]);
  }

  @Override
  public X509Certificate[] getAcceptedIssuers() {
    return new X509Certificate[0];
  }
}
