package dev.skein.node.identity;

import dev.skein.manager.member.ca.Pem;
import dev.skein.proto.v1.GetRootCertificateResponse;
import java.time.Instant;
import java.util.ArrayList;

/// The servers that a joining node trusts. At first any: the node sends no secret and checks the
/// answer against its token. Then only managers under the root it received: workers have
/// certificates from that root too, and must not see the token.
final class JoinTrust {

  private static final ChainTrust.Check NO_CLIENT =
      ChainTrust.refusing("a joining node serves nobody");

  private JoinTrust() {}

  static ChainTrust anyServer() {
    return new ChainTrust(NO_CLIENT, any -> {});
  }

  /// @param answer with a root that matches the token
  /// @throws IllegalArgumentException if that root did not certify the next one
  static ChainTrust managersOf(GetRootCertificateResponse answer, Instant now) {
    var roots = new ArrayList<>(Pem.certificates(answer.getCertificate()));
    if (!answer.getCrossSigned().isEmpty()) {
      var next = Pem.certificates(answer.getCrossSigned()).getFirst();
      // The root has signed every node's certificate too.
      if (next.getBasicConstraints() < 0 || !TrustedSubject.isSignedBy(roots.getFirst(), next)) {
        throw new IllegalArgumentException("the swarm's root did not certify the next root");
      }
      roots.add(next);
    }
    return new ChainTrust(
        NO_CLIENT, shown -> TrustedSubject.requireManager(TrustedSubject.of(shown, roots, now)));
  }
}
