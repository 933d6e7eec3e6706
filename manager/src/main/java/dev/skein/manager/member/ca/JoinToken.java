package dev.skein.manager.member.ca;

import dev.skein.common.crypto.Sha256;
import dev.skein.proto.v1.JoinTokens;
import dev.skein.proto.v1.RootCa;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.SecureRandom;

/// A join token, `SWMTKN-1-<digest>-<secret>`. The secret lets a node join; the digest of the root
/// certificate lets the node verify the cluster.
///
/// @param digest SHA-256 of the root certificate's PEM text, 50 characters of base 36
/// @param secret 16 random bytes, 25 characters of base 36
public record JoinToken(String digest, String secret) {

  private static final String PREFIX = "SWMTKN-1-";
  private static final int DIGEST_WIDTH = 50;
  private static final int SECRET_WIDTH = 25;
  private static final int SECRET_BYTES = 16;

  public JoinToken {
    if (!Base36.isEncoded(digest, DIGEST_WIDTH) || !Base36.isEncoded(secret, SECRET_WIDTH)) {
      throw new IllegalArgumentException("invalid join token");
    }
  }

  public static JoinToken create(String rootDigest, SecureRandom random) {
    var secret = new byte[SECRET_BYTES];
    random.nextBytes(secret);
    return new JoinToken(rootDigest, Base36.encode(secret, SECRET_WIDTH));
  }

  /// New tokens for workers and for managers.
  public static JoinTokens createBoth(RootCa root, SecureRandom random) {
    return JoinTokens.newBuilder()
        .setWorker(create(root.getDigest(), random).toString())
        .setManager(create(root.getDigest(), random).toString())
        .build();
  }

  /// Parses a join token.
  ///
  /// @throws IllegalArgumentException if `text` is malformed; the message omits it, because it is
  ///   secret
  public static JoinToken parse(String text) {
    var dash = text.lastIndexOf('-');
    if (!text.startsWith(PREFIX) || dash <= PREFIX.length()) {
      throw new IllegalArgumentException("invalid join token");
    }
    return new JoinToken(text.substring(PREFIX.length(), dash), text.substring(dash + 1));
  }

  /// The digest of a root certificate (PEM), as in join tokens.
  public static String digestOf(String rootCertificate) {
    return Base36.encode(Sha256.of(rootCertificate.getBytes(StandardCharsets.UTF_8)), DIGEST_WIDTH);
  }

  /// Whether this token's digest is that of the root `certificate` (PEM).
  public boolean isFor(String certificate) {
    return equalInConstantTime(digest, digestOf(certificate));
  }

  /// Compares the whole token in constant time.
  public boolean matches(String text) {
    return equalInConstantTime(toString(), text);
  }

  private static boolean equalInConstantTime(String one, String other) {
    return MessageDigest.isEqual(
        one.getBytes(StandardCharsets.UTF_8), other.getBytes(StandardCharsets.UTF_8));
  }

  @Override
  public String toString() {
    return PREFIX + digest + "-" + secret;
  }
}
