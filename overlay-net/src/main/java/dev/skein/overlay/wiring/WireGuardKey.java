package dev.skein.overlay.wiring;

import com.google.protobuf.ByteString;
import dev.skein.host.net.Namespace;
import java.io.IOException;
import java.util.Base64;

/// A WireGuard key pair.
///
/// @param privateKey as `wg` writes it
public record WireGuardKey(String privateKey, ByteString publicKey) {

  public static final int BYTES = 32;

  /// The pair with a link's private key, or a new pair if the link has none.
  public static WireGuardKey of(Namespace host, String inherited) throws IOException {
    var key = inherited.endsWith("=") ? inherited : host.run("wg", "genkey").strip();
    var derived = Base64.getDecoder().decode(host.feed(key, "wg", "pubkey").strip());
    return new WireGuardKey(key, ByteString.copyFrom(derived));
  }

  /// A public key as `wg` writes it.
  public static String text(ByteString key) {
    return Base64.getEncoder().encodeToString(key.toByteArray());
  }

  @Override
  public String toString() {
    return text(publicKey);
  }
}
