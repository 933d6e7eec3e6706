package dev.skein.node.identity;

import dev.skein.manager.rpc.auth.CertificateValidity;
import dev.skein.manager.rpc.auth.NodeSubject;
import dev.skein.proto.v1.NodeRole;
import dev.skein.state.seal.BoringSsl;
import java.security.GeneralSecurityException;
import java.security.Provider;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.time.Instant;
import java.util.List;

/// Checks that a certificate belongs to a member of this cluster.
final class TrustedSubject {

  private static final Provider SIGNATURES = BoringSsl.orJavas("SunEC");

  private TrustedSubject() {}

  /// The subject of `certificate`.
  ///
  /// @throws CertificateException if no root signed it, it is not valid at `now`, or it belongs to
  ///   another cluster
  static NodeSubject of(
      X509Certificate certificate, List<X509Certificate> roots, String clusterId, Instant now)
      throws CertificateException {
    return requireCluster(of(certificate, roots, now), clusterId);
  }

  /// The subject of `certificate`, whatever its dates.
  ///
  /// @throws CertificateException if no root signed it or it belongs to another cluster
  static NodeSubject ofAnyDate(
      X509Certificate certificate, List<X509Certificate> roots, String clusterId)
      throws CertificateException {
    return requireCluster(of(certificate, roots), clusterId);
  }

  private static NodeSubject requireCluster(NodeSubject subject, String clusterId)
      throws CertificateException {
    if (!subject.clusterId().equals(clusterId)) {
      throw new CertificateException(
          "node %s is a member of cluster %s, not of %s"
              .formatted(subject.nodeId(), subject.clusterId(), clusterId));
    }
    return subject;
  }

  /// The subject of `certificate`, for any cluster under `roots`.
  ///
  /// @throws CertificateException if no root signed it or it is not valid at `now`
  static NodeSubject of(X509Certificate certificate, List<X509Certificate> roots, Instant now)
      throws CertificateException {
    var subject = of(certificate, roots);
    var objection = CertificateValidity.objection(certificate, now);
    if (objection != null) {
      throw new CertificateException(objection);
    }
    return subject;
  }

  private static NodeSubject of(X509Certificate certificate, List<X509Certificate> roots)
      throws CertificateException {
    try {
      requireSignedBy(roots, certificate);
      return NodeSubject.of(certificate);
    } catch (IllegalArgumentException e) {
      throw new CertificateException(e.getMessage(), e);
    }
  }

  static void requireManager(NodeSubject subject) throws CertificateException {
    if (subject.role() != NodeRole.NODE_ROLE_MANAGER) {
      throw new CertificateException(
          "node " + subject.nodeId() + " is not a manager by its certificate");
    }
  }

  static void requireSignedBy(List<X509Certificate> roots, X509Certificate certificate) {
    if (roots.stream().noneMatch(root -> isSignedBy(root, certificate))) {
      throw new IllegalArgumentException("certificate signed by an unknown authority");
    }
    if (certificate.getBasicConstraints() >= 0) {
      throw new IllegalArgumentException("an authority's certificate in the place of a node's");
    }
  }

  static boolean isSignedBy(X509Certificate root, X509Certificate certificate) {
    try {
      certificate.verify(root.getPublicKey(), SIGNATURES);
      return true;
    } catch (GeneralSecurityException e) {
      return false;
    }
  }
}
