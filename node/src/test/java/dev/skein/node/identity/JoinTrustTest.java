package dev.skein.node.identity;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.manager.member.ca.CertificateRequest;
import dev.skein.manager.member.ca.Pem;
import dev.skein.manager.member.ca.RootAuthority;
import dev.skein.manager.rpc.auth.NodeSubject;
import dev.skein.proto.v1.GetRootCertificateResponse;
import dev.skein.proto.v1.NodeRole;
import java.security.SecureRandom;
import java.security.cert.X509Certificate;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Test;

/// A node that joins during a rotation has a token of the old root.
final class JoinTrustTest {
  private static final Instant NOW = Instant.parse("2026-03-01T12:00:00Z");

  private final SecureRandom random = new SecureRandom();
  private final TestAuthority authority = new TestAuthority("c1", NOW);

  @Test
  void managersOfTheNextRootAreTrustedByItsCrossSignedCertificate() throws Exception {
    var rotation = RootAuthority.of(authority.root, random).rotation(NOW);
    var issued =
        RootAuthority.of(rotation.getNext(), random)
            .issue(
                CertificateRequest.create(CertificateRequest.newKeyPair()),
                new NodeSubject("m1", NodeRole.NODE_ROLE_MANAGER, "c1"),
                NOW,
                TestAuthority.EXPIRY);
    var manager = Pem.certificates(issued).getFirst();

    trust(rotation.getCrossSigned()).checkServerTrusted(new X509Certificate[] {manager}, "EC");
    assertThatThrownBy(() -> trust("").checkServerTrusted(new X509Certificate[] {manager}, "EC"))
        .hasMessageContaining("unknown authority");
  }

  @Test
  void neitherAWorkerNorAStrangerCanPoseAsTheNextRoot() {
    for (var forged :
        List.of(
            Pem.encode(authority.worker("w1").certificate()),
            RootAuthority.create(NOW, random).getCertificate())) {
      assertThatThrownBy(() -> trust(forged)).hasMessageContaining("did not certify");
    }
  }

  private ChainTrust trust(String crossSigned) {
    return JoinTrust.managersOf(
        GetRootCertificateResponse.newBuilder()
            .setCertificate(authority.root.getCertificate())
            .setCrossSigned(crossSigned)
            .build(),
        NOW);
  }
}
