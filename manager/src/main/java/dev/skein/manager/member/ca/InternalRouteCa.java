package dev.skein.manager.member.ca;

import dev.skein.common.net.NumericAddress;
import dev.skein.model.access.ApiToken;
import dev.skein.proto.v1.RouteAuthority;
import java.io.IOException;
import java.security.GeneralSecurityException;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.SecureRandom;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.util.Date;
import java.util.List;
import javax.security.auth.x500.X500Principal;
import org.bouncycastle.asn1.x509.BasicConstraints;
import org.bouncycastle.asn1.x509.ExtendedKeyUsage;
import org.bouncycastle.asn1.x509.Extension;
import org.bouncycastle.asn1.x509.GeneralName;
import org.bouncycastle.asn1.x509.GeneralNames;
import org.bouncycastle.asn1.x509.KeyPurposeId;
import org.bouncycastle.asn1.x509.KeyUsage;
import org.bouncycastle.cert.X509v3CertificateBuilder;
import org.bouncycastle.cert.jcajce.JcaX509ExtensionUtils;
import org.bouncycastle.cert.jcajce.JcaX509v3CertificateBuilder;
import org.bouncycastle.operator.OperatorCreationException;

/// The cluster's own authority for routes. Nodes don't trust it for each other. Thread-safe.
public final class InternalRouteCa {

  private static final Duration LIFETIME = Duration.ofDays(90);

  /// X.509's limit for a common name.
  private static final int NAME_CHARS_MAX = 64;

  private final X509Certificate root;
  private final PrivateKey key;
  private final SecureRandom random;

  public InternalRouteCa(RouteAuthority authority, SecureRandom random) {
    this.root = Pem.certificates(authority.getCertificate()).getFirst();
    this.key = Pem.privateKey(authority.getKey());
    this.random = random;
  }

  /// Creates a root. Its name has the cluster's id, so that a client can trust several clusters.
  public static RouteAuthority create(String clusterId, Instant now, SecureRandom random) {
    var keys = CertificateRequest.newKeyPair();
    var name = new X500Principal("CN=Skein routes " + clusterId);
    try {
      var builder =
          builder(name, name, keys.getPublic(), now, RootAuthority.ROOT_EXPIRY, random)
              .addExtension(Extension.basicConstraints, true, new BasicConstraints(0))
              .addExtension(
                  Extension.keyUsage, true, new KeyUsage(KeyUsage.keyCertSign | KeyUsage.cRLSign));
      return RouteAuthority.newBuilder()
          .setCertificate(Pem.encode(RootAuthority.sign(builder, keys.getPrivate())))
          .setKey(Pem.encode(keys.getPrivate()))
          .build();
    } catch (IOException | GeneralSecurityException | OperatorCreationException e) {
      throw new IllegalStateException(e);
    }
  }

  /// Issues a certificate with a new key for an exact or a wildcard host.
  public CertificateBundle issue(String host, Instant now) {
    return issue(host.length() > NAME_CHARS_MAX ? "O=Skein" : "CN=" + host, List.of(host), now);
  }

  /// Issues a certificate for a manager's API port. Its chain ends with the root, because tokens
  /// have only the root's digest.
  public CertificateBundle issueForManager(List<String> hosts, Instant now) {
    var own = issue(ApiToken.MANAGER_SUBJECT, hosts, now);
    return new CertificateBundle(List.of(own.chain().getFirst(), root), own.key());
  }

  private CertificateBundle issue(String subject, List<String> hosts, Instant now) {
    var keys = CertificateRequest.newKeyPair();
    var name = new X500Principal(subject);
    try {
      var builder =
          builder(root.getSubjectX500Principal(), name, keys.getPublic(), now, LIFETIME, random)
              .addExtension(Extension.basicConstraints, true, new BasicConstraints(false))
              .addExtension(Extension.keyUsage, true, new KeyUsage(KeyUsage.digitalSignature))
              .addExtension(
                  Extension.extendedKeyUsage,
                  false,
                  new ExtendedKeyUsage(KeyPurposeId.id_kp_serverAuth))
              .addExtension(
                  Extension.authorityKeyIdentifier,
                  false,
                  new JcaX509ExtensionUtils().createAuthorityKeyIdentifier(root.getPublicKey()))
              .addExtension(
                  Extension.subjectAlternativeName,
                  false,
                  new GeneralNames(
                      hosts.stream().map(InternalRouteCa::name).toArray(GeneralName[]::new)));
      return new CertificateBundle(List.of(RootAuthority.sign(builder, key)), keys.getPrivate());
    } catch (IOException | GeneralSecurityException | OperatorCreationException e) {
      throw new IllegalStateException(e);
    }
  }

  private static GeneralName name(String host) {
    var isAddress = NumericAddress.parse(host).isPresent();
    return new GeneralName(isAddress ? GeneralName.iPAddress : GeneralName.dNSName, host);
  }

  private static X509v3CertificateBuilder builder(
      X500Principal issuer,
      X500Principal subject,
      PublicKey holder,
      Instant now,
      Duration lifetime,
      SecureRandom random)
      throws IOException, GeneralSecurityException {
    var from = now.minus(RootAuthority.BACKDATED);
    return new JcaX509v3CertificateBuilder(
            issuer,
            RootAuthority.serial(random),
            Date.from(from),
            Date.from(from.plus(lifetime)),
            subject,
            holder)
        .addExtension(
            Extension.subjectKeyIdentifier,
            false,
            new JcaX509ExtensionUtils().createSubjectKeyIdentifier(holder));
  }
}
