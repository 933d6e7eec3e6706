package dev.skein.manager.rpc.auth;

import java.security.cert.X509Certificate;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/// Checks the validity period of node certificates.
public final class CertificateValidity {

  private CertificateValidity() {}

  /// Returns why `certificate` is not valid at `now`, without a full stop, or null if it is valid.
  public static @Nullable String objection(X509Certificate certificate, Instant now) {
    var from = certificate.getNotBefore().toInstant();
    var until = certificate.getNotAfter().toInstant();
    if (now.isAfter(until)) {
      return "the certificate of node %s expired on %s (the time here is %s)"
          .formatted(NodeSubject.of(certificate).nodeId(), until, now);
    }
    if (now.isBefore(from)) {
      return "the certificate of node %s is valid from %s only (the time here is %s)"
          .formatted(NodeSubject.of(certificate).nodeId(), from, now);
    }
    return null;
  }
}
