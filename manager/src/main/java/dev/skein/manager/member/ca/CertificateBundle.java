package dev.skein.manager.member.ca;

import dev.skein.common.text.LetterCase;
import dev.skein.common.time.Times;
import dev.skein.proto.v1.IssuedCertificate;
import dev.skein.proto.v1.RouteTls;
import java.security.PrivateKey;
import java.security.cert.CertificateParsingException;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.stream.Collectors;
import org.bouncycastle.asn1.x509.GeneralName;

/// A host's certificate with its chain and its key.
///
/// @param chain the host's own certificate first
public record CertificateBundle(List<X509Certificate> chain, PrivateKey key) {

  public CertificateBundle {
    chain = List.copyOf(chain);
  }

  public Instant notBefore() {
    return chain.getFirst().getNotBefore().toInstant();
  }

  public Instant notAfter() {
    return chain.getFirst().getNotAfter().toInstant();
  }

  /// The host names in lower case. Clients ignore the subject's common name, so it is not one.
  public List<String> hosts() {
    try {
      var names = chain.getFirst().getSubjectAlternativeNames();
      return names == null
          ? List.of()
          : names.stream()
              .filter(name -> name.getFirst().equals(GeneralName.dNSName))
              .map(name -> LetterCase.lower((String) name.get(1)))
              .toList();
    } catch (CertificateParsingException unreadable) {
      return List.of();
    }
  }

  /// Whether it is for the host. A wildcard host needs the same wildcard.
  public boolean covers(String host) {
    var hosts = hosts();
    var dot = host.indexOf('.');
    return hosts.contains(host) || (dot > 0 && hosts.contains("*" + host.substring(dot)));
  }

  /// As the state keeps it. Unless it is a secret's, it is due at two thirds of its lifetime.
  public IssuedCertificate issued(RouteTls source, String origin) {
    var issued =
        IssuedCertificate.newBuilder()
            .setSource(source)
            .setOrigin(origin)
            .setChain(chain.stream().map(Pem::encode).collect(Collectors.joining()))
            .setKey(Pem.encode(key))
            .setNotBefore(Times.timestamp(notBefore()))
            .setNotAfter(Times.timestamp(notAfter()));
    if (source != RouteTls.ROUTE_TLS_SECRET) {
      var third = Duration.between(notBefore(), notAfter()).dividedBy(3);
      issued.setRenewAt(Times.timestamp(notAfter().minus(third)));
    }
    return issued.build();
  }

  /// Without the key.
  @Override
  public String toString() {
    return "certificate for " + hosts();
  }
}
