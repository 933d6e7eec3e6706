package dev.skein.cli.client;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.common.crypto.Sha256;
import dev.skein.manager.member.ca.InternalRouteCa;
import dev.skein.manager.member.ca.Pem;
import dev.skein.proto.v1.RouteAuthority;
import java.security.SecureRandom;
import java.security.cert.CertificateException;
import java.security.cert.CertificateExpiredException;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Test;

class ManagerTrustTest {
  private final SecureRandom random = new SecureRandom();
  private final Instant now = Instant.now();
  private final RouteAuthority authority = InternalRouteCa.create("c", now, random);
  private final InternalRouteCa issuer = new InternalRouteCa(authority, random);
  private final X509Certificate root = Pem.certificates(authority.getCertificate()).getFirst();

  private void check(X509Certificate... chain) throws CertificateException {
    new ManagerTrust(Sha256.hex(root.getEncoded())).checkServerTrusted(chain, "EC");
  }

  private static X509Certificate manager(InternalRouteCa by, Instant at) {
    return by.issueForManager(List.of("m1"), at).chain().getFirst();
  }

  @Test
  void onlyAManagerOfTheTokensClusterIsTrusted() throws CertificateException {
    check(manager(issuer, now), root);

    var other = new InternalRouteCa(InternalRouteCa.create("c", now, random), random);
    assertThatThrownBy(() ->
            check(
                other.issueForManager(List.of("m1"), now).chain().toArray(X509Certificate[]::new)))
        .hasMessageContaining("not from the token's cluster");
    assertThatThrownBy(() -> check(manager(other, now), root))
        .hasMessageContaining("not from the token's cluster");
    assertThatThrownBy(() -> check(issuer.issue("m1", now).chain().getFirst(), root))
        .hasMessageContaining("not a manager's");
    assertThatThrownBy(() -> check(manager(issuer, now.minus(Duration.ofDays(100))), root))
        .isInstanceOf(CertificateExpiredException.class);
  }
}
