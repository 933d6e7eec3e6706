package dev.skein.cli.client;

import dev.skein.common.crypto.Sha256;
import dev.skein.model.access.ApiToken;
import java.security.GeneralSecurityException;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import javax.net.ssl.X509TrustManager;

/// Accepts only the managers of a token's cluster, at any address.
///
/// @param rootDigest as in [ApiToken]
record ManagerTrust(String rootDigest) implements X509TrustManager {
  @Override
  public void checkServerTrusted(X509Certificate[] chain, String authType)
      throws CertificateException {
    X509Certificate root = chain[chain.length - 1];
    if (!Sha256.hex(root.getEncoded()).equals(rootDigest) || !isSigned(chain[0], root)) {
      throw new CertificateException("its certificate is not from the token's cluster");
    }
    // The same root signs for the hosts of services, whose keys all nodes have.
    if (!chain[0].getSubjectX500Principal().getName().equals(ApiToken.MANAGER_SUBJECT)) {
      throw new CertificateException("its certificate is not a manager's");
    }
    chain[0].checkValidity();
  }

  private static boolean isSigned(X509Certificate certificate, X509Certificate root) {
    try {
      certificate.verify(root.getPublicKey());
      return true;
    } catch (GeneralSecurityException forged) {
      return false;
    }
  }

  @Override
  public void checkClientTrusted(X509Certificate[] chain, String authType)
      throws CertificateException {
    throw new CertificateException("only servers are checked");
  }

  @Override
  public X509Certificate[] getAcceptedIssuers() {
    return new X509Certificate[0];
  }
}
