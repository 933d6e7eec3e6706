package dev.skein.node.identity;

import dev.skein.manager.member.ca.Pem;
import dev.skein.proto.v1.GetRootCertificateResponse;
import dev.skein.proto.v1.NodeRole;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.time.Instant;
import java.util.ArrayList;

/// The servers that a joining node trusts. At first any: the node sends no secret and checks the
/// answer against its token. Then only managers under the root it received: workers have
/// certificates from that root too, and must not see the token.
final class JoinTrust extends ChainTrust {

  private interface ServerCheck {
    void check(X509Certificate certificate) throws CertificateException;
  }

  private final ServerCheck servers;

  private JoinTrust(ServerCheck servers) {
    this.servers = servers;
  }

  static JoinTrust anyServer() {
    return new JoinTrust(any -> {});
  }

  /// @param answer with a root that matches the token
  /// @throws IllegalArgumentException if that root did not certify the next one
  static JoinTrust managersOf(GetRootCertificateResponse answer, Instant now) {
    var roots = new ArrayList<>(Pem.certificates(answer.getCertificate()));
    if (!answer.getCrossSigned().isEmpty()) {
      var next = Pem.certificates(answer.getCrossSigned()).getFirst();
      // The root has signed every node's certificate too.
      if (next.getBasicConstraints() < 0 || !TrustedSubject.isSignedBy(roots.getFirst(), next)) {
        throw new IllegalArgumentException("the swarm's root did not certify the next root");
      }
      roots.add(next);
    }
    return new JoinTrust(
        certificate -> {
          var subject = TrustedSubject.of(certificate, roots, now);
          if (subject.role() != NodeRole.NODE_ROLE_MANAGER) {
            throw TrustedSubject.notAManager(subject);
          }
        });
  }

  @Override
  void checkClient(X509Certificate certificate) throws CertificateException {
    throw new CertificateException("a joining node serves nobody");
  }

  @Override
  void checkServer(X509Certificate certificate) throws CertificateException {
    servers.check(certificate);
  }
}
