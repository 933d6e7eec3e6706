package dev.skein.cli.image;

import dev.skein.state.seal.BoringSsl;

/// The client's JVM hashes 100 MB in a second and encrypts even more slowly. BoringSSL is ten times
/// as fast, but takes as long to load as Java needs for 8 MB.
public final class NativeCrypto {
  private static final long WORTHWHILE_BYTES = 8 << 20;

  private NativeCrypto() {}

  /// Makes later digests and TLS connections use BoringSSL, for a stream of unknown length.
  public static void use() {
    BoringSsl.install();
  }

  /// Makes later digests and TLS connections use BoringSSL if that pays, and returns whether it
  /// does.
  public static boolean useFor(long bytes) {
    if (bytes < WORTHWHILE_BYTES) {
      return false;
    }
    use();
    return true;
  }
}
