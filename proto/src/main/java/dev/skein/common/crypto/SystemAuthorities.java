package dev.skein.common.crypto;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import javax.net.ssl.TrustManagerFactory;
import javax.net.ssl.X509TrustManager;

/// The certificate authorities that a node trusts for servers outside the cluster.
public final class SystemAuthorities {
  private SystemAuthorities() {}

  /// Returns the file with the node's authorities.
  public static Path bundle(Map<String, String> environment) {
    return Path.of(environment.getOrDefault("SSL_CERT_FILE", "/etc/ssl/certs/ca-certificates.crt"));
  }

  /// Returns the JDK's authorities, and those of the bundle if it exists.
  ///
  /// @param warnings is told of a bundle that can't be read
  public static List<X509Certificate> read(Path bundle, Consumer<String> warnings)
      throws GeneralSecurityException {
    var system = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
    system.init((KeyStore) null);
    var trusted =
        new ArrayList<>(
            List.of(((X509TrustManager) system.getTrustManagers()[0]).getAcceptedIssuers()));
    try {
      trusted.addAll(Files.exists(bundle) ? PemKeyReader.certificates(bundle) : List.of());
    } catch (IOException e) {
      warnings.accept("the authorities in %s are not used: %s".formatted(bundle, e.getMessage()));
    }
    return trusted;
  }
}
