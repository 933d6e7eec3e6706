package dev.skein.state.seal;

import dev.skein.common.crypto.Sha256;
import java.security.SecureRandom;
import java.util.Base64;
import java.util.Map;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// The key that an operator enters to unlock a manager.
///
/// @param text as in Docker: `SWMKEY-1-` and 32 bytes in base64
public record UnlockKey(String text) {
  private static final String PREFIX = "SWMKEY-1-";
  private static final Pattern FORM =
      Pattern.compile(PREFIX + "[A-Za-z0-9+/]{42}[AEIMQUYcgkosw048]");

  /// @throws IllegalArgumentException if the text is malformed; the message omits it
  public UnlockKey {
    if (!FORM.matcher(text).matches()) {
      throw new IllegalArgumentException(
          "invalid key string: it is " + PREFIX + " and 43 more characters");
    }
  }

  public static UnlockKey generate(SecureRandom random) {
    byte[] key = new byte[Keyring.KEY_BYTES];
    random.nextBytes(key);
    return new UnlockKey(PREFIX + Base64.getEncoder().withoutPadding().encodeToString(key));
  }

  /// The key in a field of a message; null if that is empty.
  public static @Nullable UnlockKey of(String field) {
    return field.isEmpty() ? null : new UnlockKey(field);
  }

  /// Identifies a key without revealing it; empty for none.
  public static String digest(@Nullable UnlockKey key) {
    return key == null ? "" : Sha256.hex(key.bytes());
  }

  /// Seals and opens records under this key.
  public Sealer sealer(SecureRandom random) {
    return new Sealer(Keyring.of(1, Map.of(1, bytes())), random);
  }

  private byte[] bytes() {
    return Base64.getDecoder().decode(text.substring(PREFIX.length()));
  }

  @Override
  public String toString() {
    return "UnlockKey";
  }
}
