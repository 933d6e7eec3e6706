package dev.skein.chaos.probe;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.Certificate;
import java.security.cert.CertificateFactory;
import java.util.ArrayList;
import java.util.List;
import javax.net.ssl.SSLSocketFactory;
import javax.net.ssl.TrustManagerFactory;
import javax.net.ssl.X509TrustManager;
import org.apache.hc.core5.ssl.SSLContexts;

/// The certificates that a probe accepts.
final class ProbeTrust {

  private ProbeTrust() {}

  /// Trusts Java's authorities, and those in a PEM text.
  static SSLSocketFactory systemAnd(String pem) throws IOException {
    try {
      var roots =
          new ArrayList<Certificate>(
              CertificateFactory.getInstance("X.509")
                  .generateCertificates(
                      new ByteArrayInputStream(pem.getBytes(StandardCharsets.US_ASCII))));
      var system = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
      system.init((KeyStore) null);
      for (var manager : system.getTrustManagers()) {
        if (manager instanceof X509TrustManager known) {
          roots.addAll(List.of(known.getAcceptedIssuers()));
        }
      }
      var store = KeyStore.getInstance(KeyStore.getDefaultType());
      store.load(null, null);
      for (var i = 0; i < roots.size(); i++) {
        store.setCertificateEntry("root-" + i, roots.get(i));
      }
      return SSLContexts.custom().loadTrustMaterial(store, null).build().getSocketFactory();
    } catch (GeneralSecurityException e) {
      throw new IOException("the trusted certificates can't be loaded: " + e.getMessage(), e);
    }
  }

  /// Accepts every certificate.
  static SSLSocketFactory any() throws IOException {
    try {
      return SSLContexts.custom().loadTrustMaterial((_, _) -> true).build().getSocketFactory();
    } catch (GeneralSecurityException e) {
      throw new IOException("TLS can't be set up: " + e.getMessage(), e);
    }
  }
}
