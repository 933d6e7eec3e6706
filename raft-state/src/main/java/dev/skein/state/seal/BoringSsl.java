package dev.skein.state.seal;

import java.security.Provider;
import java.security.Security;
import java.util.Optional;
import org.conscrypt.Conscrypt;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Conscrypt: BoringSSL behind Java's interfaces, on platforms it has a library for. It is fast
/// from the first call. Java's own cryptography is slow until C2 has compiled it: a byte of AES-GCM
/// takes 35 ns instead of 1, and a signature milliseconds.
///
/// Not for TLS with a shared context: its clients resume sessions across connections, which skips
/// the trust manager and shows the first connection's certificate.
public final class BoringSsl {
  private static final Logger LOG = LoggerFactory.getLogger(BoringSsl.class);
  private static final Optional<Provider> PROVIDER = find();

  private BoringSsl() {}

  /// Conscrypt's provider, not registered with [Security]; without a library, Java's provider of
  /// this name.
  public static Provider orJavas(String name) {
    return PROVIDER.orElseGet(() -> Security.getProvider(name));
  }

  /// Makes BoringSSL this process's first choice for AES-GCM, SHA-256 and ECDSA. Java's TLS then
  /// keeps its own handshake, but signs it and encrypts records natively. Does nothing without a
  /// library.
  public static void install() {
    PROVIDER.ifPresent(conscrypt -> Security.insertProviderAt(new BulkAlgorithms(conscrypt), 1));
  }

  /// The algorithms that process large amounts of data, and the costly part of a handshake.
  private static final class BulkAlgorithms extends Provider {
    BulkAlgorithms(Provider conscrypt) {
      super("BoringSSL", "1", "Conscrypt's AES-GCM, SHA-256 and ECDSA");
      offer(conscrypt.getService("Cipher", "AES/GCM/NoPadding"));
      offer(conscrypt.getService("MessageDigest", "SHA-256"));
      offer(conscrypt.getService("Signature", "SHA256withECDSA"));
    }

    private void offer(Service service) {
      put(service.getType() + "." + service.getAlgorithm(), service.getClassName());
    }
  }

  private static Optional<Provider> find() {
    try {
      Conscrypt.checkAvailability();
      return Optional.of(Conscrypt.newProvider());
    } catch (UnsatisfiedLinkError noLibrary) {
      LOG.info("Java's own cryptography is used: {}", noLibrary.toString());
      return Optional.empty();
    }
  }
}
