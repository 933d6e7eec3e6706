package dev.skein.manager.member.ca;

import com.google.protobuf.ByteString;
import dev.skein.common.file.TextFile;
import dev.skein.common.text.UserText;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.PrivateKey;
import java.security.Signature;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.security.interfaces.RSAKey;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import org.bouncycastle.asn1.DERNull;
import org.bouncycastle.asn1.pkcs.PKCSObjectIdentifiers;
import org.bouncycastle.asn1.pkcs.PrivateKeyInfo;
import org.bouncycastle.asn1.pkcs.RSAPrivateKey;
import org.bouncycastle.asn1.sec.ECPrivateKey;
import org.bouncycastle.asn1.sec.SECObjectIdentifiers;
import org.bouncycastle.asn1.x509.AlgorithmIdentifier;
import org.bouncycastle.asn1.x9.X9ObjectIdentifiers;
import org.jspecify.annotations.Nullable;

/// Reads a PEM file with a chain and its key, in any order and with any text between the blocks.
public final class PemChainReader {

  private static final int BYTES_MAX = 64 << 10;
  private static final int CHAIN_MAX = 10;
  private static final int RSA_BITS_MIN = 2048;

  /// Has room for RSA with 8,192 bits, and bounds the nesting of ASN.1.
  private static final int KEY_BYTES_MAX = 5_000;

  /// ASN.1's tag, which every certificate or key in DER and PKCS#12 has, and no text.
  private static final char INTEGER = 2;

  /// The type, the content, and the last line if the block has one.
  private static final Pattern BLOCK =
      Pattern.compile(
          "-----BEGIN ([A-Z0-9 ]{1,40})-----(.*?)(?:(-----END \\1-----)|(?=-----BEGIN )|\\z)",
          Pattern.DOTALL);

  private static final AlgorithmIdentifier RSA =
      new AlgorithmIdentifier(PKCSObjectIdentifiers.rsaEncryption, DERNull.INSTANCE);
  private static final Set<Object> CURVES =
      Set.of(
          SECObjectIdentifiers.secp256r1,
          SECObjectIdentifiers.secp384r1,
          SECObjectIdentifiers.secp521r1);

  private PemChainReader() {}

  /// Reads a secret's data.
  ///
  /// @throws IllegalArgumentException if nodes can't serve it. The message continues a sentence
  ///   that begins with the file's name, and contains no part of a key.
  public static CertificateBundle read(ByteString data) {
    if (data.size() > BYTES_MAX) {
      throw new IllegalArgumentException("is longer than %d bytes".formatted(BYTES_MAX));
    }
    var text = new String(TextFile.unmarked(data.toByteArray()), StandardCharsets.ISO_8859_1);
    var certificates = new LinkedHashSet<X509Certificate>();
    var keys = new LinkedHashSet<PrivateKey>();
    for (var block : BLOCK.matcher(text).results().toList()) {
      var type = block.group(1);
      if (block.group(3) == null) {
        throw new IllegalArgumentException("lacks a line -----END %s-----".formatted(type));
      } else if (type.startsWith("ENCRYPTED") || block.group(2).contains(",ENCRYPTED")) {
        throw new IllegalArgumentException(
            "has an encrypted key: remove the passphrase with \"openssl pkey\"");
      } else if (type.equals(Pem.CERTIFICATE)) {
        certificates.add(certificate(block.group(2)));
      } else if (type.endsWith(Pem.PRIVATE_KEY)) {
        keys.add(key(type, block.group(2)));
      }
    }
    if ((certificates.isEmpty() || keys.isEmpty()) && text.indexOf(INTEGER) >= 0) {
      throw new IllegalArgumentException(
          "is DER or PKCS#12, not PEM: convert it with \"openssl x509\" and \"openssl pkey\", or"
              + " with \"openssl pkcs12 -nodes\"");
    }
    if (certificates.isEmpty() && keys.isEmpty()) {
      throw new IllegalArgumentException("has neither a certificate nor a private key in PEM");
    }
    if (certificates.isEmpty() || keys.isEmpty()) {
      throw new IllegalArgumentException(
          "has no %s: put the chain and its key into one file"
              .formatted(keys.isEmpty() ? "private key" : "certificate"));
    }
    if (keys.size() > 1 || certificates.size() > CHAIN_MAX) {
      throw new IllegalArgumentException(
          "has %d private keys and %d certificates: it may have one key and %d certificates"
              .formatted(keys.size(), certificates.size(), CHAIN_MAX));
    }
    return new CertificateBundle(chain(certificates, keys.getFirst()), keys.getFirst());
  }

  private static byte[] der(String base64) {
    return Base64.getDecoder().decode(base64.replaceAll("\\s", ""));
  }

  private static X509Certificate certificate(String base64) {
    try {
      return (X509Certificate)
          CertificateFactory.getInstance("X.509")
              .generateCertificate(new ByteArrayInputStream(der(base64)));
    } catch (CertificateException | IllegalArgumentException damaged) {
      throw new IllegalArgumentException("has a damaged certificate", damaged);
    }
  }

  // A parser's exception may quote the key, so it is not passed on.
  @SuppressWarnings("UnusedException")
  private static PrivateKey key(String type, String base64) {
    try {
      var der = der(base64);
      var info = der.length > KEY_BYTES_MAX ? null : pkcs8(type, der);
      if (info != null) {
        var algorithm = info.getPrivateKeyAlgorithm();
        var isRsa = algorithm.getAlgorithm().equals(RSA.getAlgorithm());
        if (isRsa
            || (algorithm.getParameters() != null && CURVES.contains(algorithm.getParameters()))) {
          var key =
              KeyFactory.getInstance(isRsa ? "RSA" : "EC")
                  .generatePrivate(new PKCS8EncodedKeySpec(info.getEncoded()));
          if (!(key instanceof RSAKey rsa) || rsa.getModulus().bitLength() >= RSA_BITS_MIN) {
            return key;
          }
        }
      }
    } catch (IOException | GeneralSecurityException | RuntimeException damaged) {
      throw new IllegalArgumentException("has a damaged private key");
    }
    throw new IllegalArgumentException(
        "has a key of another kind than RSA with 2048 to 8192 bits, or ECDSA with the named curve"
            + " P-256, P-384 or P-521");
  }

  private static @Nullable PrivateKeyInfo pkcs8(String type, byte[] der) throws IOException {
    return switch (type) {
      case Pem.PRIVATE_KEY -> PrivateKeyInfo.getInstance(der);
      case "RSA PRIVATE KEY" -> new PrivateKeyInfo(RSA, RSAPrivateKey.getInstance(der));
      case "EC PRIVATE KEY" -> {
        var key = ECPrivateKey.getInstance(der);
        yield new PrivateKeyInfo(
            new AlgorithmIdentifier(X9ObjectIdentifiers.id_ecPublicKey, key.getParametersObject()),
            key);
      }
      default -> null;
    };
  }

  /// The key's certificate, and then each one's issuer.
  private static List<X509Certificate> chain(Set<X509Certificate> certificates, PrivateKey key) {
    var rest = new ArrayList<>(certificates);
    // A root that is also there cross-signed must not end the chain early.
    rest.sort(Comparator.comparing(each -> isIssuer(each, each)));
    var next = rest.stream().filter(each -> matches(each, key)).findFirst();
    if (next.isEmpty()) {
      throw new IllegalArgumentException("has a private key that matches none of its certificates");
    }
    var chain = new ArrayList<X509Certificate>();
    while (next.isPresent()) {
      chain.add(next.get());
      rest.remove(next.get());
      next = rest.stream().filter(each -> isIssuer(each, chain.getLast())).findFirst();
    }
    if (!rest.isEmpty()) {
      throw new IllegalArgumentException(
          "has a certificate that is not part of the key's chain: remove '%s'"
              .formatted(UserText.oneLine(rest.getFirst().getSubjectX500Principal().getName())));
    }
    return chain;
  }

  private static boolean isIssuer(X509Certificate issuer, X509Certificate of) {
    return issuer.getSubjectX500Principal().equals(of.getIssuerX500Principal());
  }

  private static boolean matches(X509Certificate certificate, PrivateKey key) {
    try {
      var signature =
          Signature.getInstance(
              key instanceof RSAKey ? "SHA256withRSA" : CertificateRequest.SIGNATURE);
      signature.initSign(key);
      var signed = signature.sign();
      signature.initVerify(certificate.getPublicKey());
      return signature.verify(signed);
    } catch (GeneralSecurityException | RuntimeException ofAnotherKind) {
      return false;
    }
  }
}
