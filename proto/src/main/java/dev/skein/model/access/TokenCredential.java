package dev.skein.model.access;

import static java.nio.charset.StandardCharsets.US_ASCII;

import com.google.protobuf.ByteString;
import dev.skein.common.crypto.Sha256;
import dev.skein.proto.v1.Token;
import java.security.MessageDigest;
import java.security.SecureRandom;
import java.util.HexFormat;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// What the holder of a token, link or session shows: `skein_ID_SECRET`.
///
/// @param id of the [Token]; no secret
/// @param secret 256 random bits, as 64 hexadecimal digits
public record TokenCredential(String id, String secret) {
  /// Lets people and scanners for leaked secrets recognise a token.
  public static final String PREFIX = "skein_";

  private static final int SECRET_BYTES = 32;
  private static final Pattern TEXT =
      Pattern.compile(PREFIX + "([0-9a-z]{25})_([0-9a-f]{64})(?:\\.[!-~]*)?");

  /// With a new secret.
  public static TokenCredential create(String id, SecureRandom random) {
    var bytes = new byte[SECRET_BYTES];
    random.nextBytes(bytes);
    return new TokenCredential(id, HexFormat.of().formatHex(bytes));
  }

  /// Null if the text is malformed. What follows a dot is meant for the client, and is ignored.
  public static @Nullable TokenCredential parse(String text) {
    var parts = TEXT.matcher(text.strip());
    return parts.matches() ? new TokenCredential(parts.group(1), parts.group(2)) : null;
  }

  /// For a text in which somebody may have pasted a token in place of its id.
  public static String withoutSecrets(String text) {
    return TEXT.matcher(text).replaceAll("$1");
  }

  public String text() {
    return PREFIX + id + "_" + secret;
  }

  /// What the managers store.
  public ByteString hash() {
    return ByteString.copyFrom(Sha256.of(secret.getBytes(US_ASCII)));
  }

  /// Whether this is the token's secret. Its duration tells nothing about the hash.
  public boolean fits(Token token) {
    return MessageDigest.isEqual(hash().toByteArray(), token.getHash().toByteArray());
  }

  /// Without the secret.
  @Override
  public String toString() {
    return PREFIX + id;
  }
}
