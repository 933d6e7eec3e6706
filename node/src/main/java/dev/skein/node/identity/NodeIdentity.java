package dev.skein.node.identity;

import dev.skein.manager.member.ca.Pem;
import dev.skein.manager.rpc.auth.CertificateValidity;
import dev.skein.manager.rpc.auth.NodeSubject;
import dev.skein.state.seal.UnlockKey;
import java.security.PrivateKey;
import java.security.cert.X509Certificate;
import java.time.Instant;
import java.util.List;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// A node's private key, its certificate, and the root certificates that it trusts.
///
/// @param roots the certificate's issuer first; two during a rotation
/// @param unlockKey seals a manager's identity on disk; null without autolock
public record NodeIdentity(
    PrivateKey key,
    X509Certificate certificate,
    List<X509Certificate> roots,
    @Nullable UnlockKey unlockKey) {
  /// @throws IllegalArgumentException if the first root did not sign the certificate
  public NodeIdentity {
    roots = List.copyOf(roots);
    TrustedSubject.requireSignedBy(roots.subList(0, 1), certificate);
  }

  /// The root that issued the certificate.
  public X509Certificate root() {
    return roots.getFirst();
  }

  /// The roots as managers send them, PEM.
  public String trustRoot() {
    return roots.stream().map(Pem::encode).collect(Collectors.joining());
  }

  public NodeIdentity withUnlockKey(@Nullable UnlockKey other) {
    return new NodeIdentity(key, certificate, roots, other);
  }

  public NodeSubject subject() {
    return NodeSubject.of(certificate);
  }

  /// Why the certificate is invalid at `now`; null if it is valid.
  public @Nullable String objection(Instant now) {
    return CertificateValidity.objection(certificate, now);
  }

  /// Reads an identity from its parts.
  ///
  /// @throws IllegalArgumentException if a part is unreadable or the first root did not sign the
  ///   certificate
  public static NodeIdentity parse(PrivateKey key, String certificate, String roots) {
    return new NodeIdentity(
        key, Pem.certificates(certificate).getFirst(), Pem.certificates(roots), null);
  }
}
