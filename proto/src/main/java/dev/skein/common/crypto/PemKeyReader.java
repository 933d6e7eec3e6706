package dev.skein.common.crypto;

import dev.skein.common.file.TextFile;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.AccessDeniedException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.PrivateKey;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.security.spec.InvalidKeySpecException;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HexFormat;
import java.util.List;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;

/// Reads the certificates and private keys that users bring, with the JDK alone: the client has no
/// other library, and the daemon ships without Bouncy Castle's provider. One file may hold both.
///
/// Every failure is an [IOException] that names the file and never quotes a key.
public final class PemKeyReader {
  /// A system's bundle of authorities has some hundred kilobytes.
  private static final int BYTES_MAX = 16 << 20;

  private static final Pattern BLOCK =
      Pattern.compile("-----BEGIN ([A-Z0-9 ]{1,40})-----([^-]*+)(?:-----END|-Type: 4,ENCRYPTED)");

  private static final int INTEGER = 0x02;
  private static final int OCTETS = 0x04;
  private static final int SEQUENCE = 0x30;
  private static final int PARAMETERS = 0xa0;

  /// The identifier rsaEncryption with its empty parameters, and id-ecPublicKey.
  private static final String RSA = "06092a864886f70d0101010500";

  private static final String EC = "06072a8648ce3d0201";

  private PemKeyReader() {}

  /// The certificates of a PEM or DER file, in order.
  public static List<X509Certificate> certificates(Path file) throws IOException {
    var bytes = read(file);
    var blocks = blocks(bytes, "CERTIFICATE");
    var certificates = new ArrayList<X509Certificate>();
    try {
      var factory = CertificateFactory.getInstance("X.509");
      if (blocks.isEmpty()) {
        factory
            .generateCertificates(new ByteArrayInputStream(bytes))
            .forEach(each -> certificates.add((X509Certificate) each));
      }
      for (var block : blocks) {
        certificates.add(
            (X509Certificate) factory.generateCertificate(new ByteArrayInputStream(der(block))));
      }
    } catch (CertificateException | IllegalArgumentException e) {
      if (!blocks.isEmpty()) {
        throw new IOException(file + " holds a damaged certificate", e);
      }
    }
    if (certificates.isEmpty()) {
      throw new IOException(file + " holds no certificate");
    }
    return certificates;
  }

  /// The first private key of a PEM file: `PRIVATE KEY`, `RSA PRIVATE KEY` or `EC PRIVATE KEY`.
  public static PrivateKey privateKey(Path file) throws IOException {
    var blocks = blocks(read(file), "PRIVATE KEY");
    if (blocks.isEmpty()) {
      throw new IOException(file + " holds no private key in PEM form");
    }
    var block = blocks.getFirst();
    if (block.group(1).startsWith("ENCRYPTED") || block.group().endsWith("ENCRYPTED")) {
      throw new IOException(
          "%s is encrypted: remove the passphrase with \"openssl pkey -in %1$s\"".formatted(file));
    }
    try {
      var der = der(block);
      return key(
          switch (block.group(1)) {
            case "RSA PRIVATE KEY" -> pkcs8(RSA, new byte[0], der);
            case "EC PRIVATE KEY" -> pkcs8(EC, curve(der), der);
            default -> der;
          });
    } catch (GeneralSecurityException | IllegalArgumentException | BufferUnderflowException e) {
      throw new IOException(
          file + " holds a damaged or unsupported key: use RSA, EC with a named curve, or Ed25519",
          e);
    }
  }

  /// The JDK's own message for a file that can't be opened is the bare path.
  private static byte[] read(Path file) throws IOException {
    try {
      return TextFile.bytes(file, BYTES_MAX);
    } catch (NoSuchFileException e) {
      throw new NoSuchFileException(e.getFile(), null, "no such file");
    } catch (AccessDeniedException e) {
      throw new AccessDeniedException(e.getFile(), null, "permission denied");
    }
  }

  private static List<MatchResult> blocks(byte[] bytes, String kind) {
    return BLOCK
        .matcher(new String(bytes, StandardCharsets.ISO_8859_1))
        .results()
        .filter(block -> block.group(1).endsWith(kind))
        .toList();
  }

  private static byte[] der(MatchResult block) {
    return Base64.getMimeDecoder().decode(block.group(2));
  }

  private static PrivateKey key(byte[] pkcs8) throws GeneralSecurityException {
    for (var algorithm : List.of("EC", "RSA", "EdDSA", "RSASSA-PSS")) {
      try {
        return KeyFactory.getInstance(algorithm).generatePrivate(new PKCS8EncodedKeySpec(pkcs8));
      } catch (InvalidKeySpecException e) {
        // It may be of the next algorithm.
      }
    }
    throw new InvalidKeySpecException("no algorithm takes the key");
  }

  /// Wraps a key as RFC 5208 has it.
  private static byte[] pkcs8(String algorithm, byte[] parameters, byte[] key) {
    return element(
        SEQUENCE,
        element(INTEGER, new byte[1]),
        element(SEQUENCE, HexFormat.of().parseHex(algorithm), parameters),
        element(OCTETS, key));
  }

  /// The curve's identifier, which follows the version and the secret number (RFC 5915).
  private static byte[] curve(byte[] key) {
    var fields = ByteBuffer.wrap(content(ByteBuffer.wrap(key), SEQUENCE));
    var _ = content(fields, INTEGER);
    var _ = content(fields, OCTETS);
    return content(fields, PARAMETERS);
  }

  /// Reads one DER element of less than 64 KB.
  private static byte[] content(ByteBuffer der, int tag) {
    var found = Byte.toUnsignedInt(der.get());
    var length = Byte.toUnsignedInt(der.get());
    if (found != tag || length == 0x80 || length > 0x82) {
      throw new IllegalArgumentException("unexpected DER element");
    }
    if (length > 0x80) {
      length = length == 0x81 ? Byte.toUnsignedInt(der.get()) : Short.toUnsignedInt(der.getShort());
    }
    var content = new byte[length];
    der.get(content);
    return content;
  }

  /// Writes one DER element of less than 64 KB.
  private static byte[] element(int tag, byte[]... parts) {
    var content = new ByteArrayOutputStream();
    for (var part : parts) {
      content.writeBytes(part);
    }
    var der = new ByteArrayOutputStream();
    der.write(tag);
    if (content.size() > 0xff) {
      der.write(0x82);
      der.write(content.size() >> Byte.SIZE);
    } else if (content.size() > 0x7f) {
      der.write(0x81);
    }
    der.write(content.size());
    der.writeBytes(content.toByteArray());
    return der.toByteArray();
  }
}
