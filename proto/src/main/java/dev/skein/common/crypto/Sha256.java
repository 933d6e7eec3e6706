package dev.skein.common.crypto;

import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;

/// SHA-256 digests. Thread-safe.
public final class Sha256 {
  private Sha256() {}

  /// A new digest for data that comes in parts; one thread owns it.
  public static MessageDigest create() {
    try {
      return MessageDigest.getInstance("SHA-256");
    } catch (NoSuchAlgorithmException e) {
      throw new AssertionError("every JDK has SHA-256", e);
    }
  }

  /// The digest as 32 bytes.
  public static byte[] of(byte[] bytes) {
    return create().digest(bytes);
  }

  /// The digest as 64 hexadecimal digits in lower case.
  public static String hex(byte[] bytes) {
    return HexFormat.of().formatHex(of(bytes));
  }
}
