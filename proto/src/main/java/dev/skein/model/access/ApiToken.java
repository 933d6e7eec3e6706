package dev.skein.model.access;

import static java.nio.charset.StandardCharsets.US_ASCII;

import dev.skein.common.text.UserText;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Base64;
import java.util.HexFormat;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.zip.CRC32;

/// An API token as people get it: all that a client needs to reach a cluster and to recognise it.
///
/// Its text is the credential, a dot, and in base64url the digest, the addresses and a checksum.
///
/// @param credential the only part that is sent; a secret
/// @param rootDigest SHA-256 of the root of the managers' certificates, in hex; empty if the text
///   is only a credential
/// @param addresses `HOST:PORT` of the API when the token was made, in the order to try
public record ApiToken(String credential, String rootDigest, List<String> addresses) {
  /// The subject of a manager's certificate. No route's certificate from the same root has it.
  public static final String MANAGER_SUBJECT = "CN=Skein manager";

  /// What a client names in its TLS hello, to get that certificate also through the API's route.
  public static final String SERVER_NAME = "managers.skein.invalid";

  private static final Pattern FORM =
      Pattern.compile("(skein_[0-9a-z]{25}_[0-9a-f]{64})(?:\\.([\\w-]{48,8192}))?");
  private static final int DIGEST_BYTES = 32;

  public ApiToken {
    addresses = List.copyOf(addresses);
  }

  /// Reads a token, also with white space or quotes around it.
  ///
  /// @throws IllegalArgumentException with a message that has no part of the text
  public static ApiToken parse(String written) {
    String text = UserText.pasted(written);
    if (text.matches("(?s)\".*\"|'.*'")) {
      text = UserText.pasted(text.substring(1, text.length() - 1));
    }
    if (!text.startsWith("skein_")) {
      throw new IllegalArgumentException("it holds no API token, which begins with skein_");
    }
    Matcher parts = FORM.matcher(text);
    if (parts.matches() && parts.group(2) == null) {
      return new ApiToken(text, "", List.of());
    }
    if (parts.matches() && parts.group(2).length() % 4 != 1) {
      byte[] bytes = Base64.getUrlDecoder().decode(parts.group(2));
      int length = bytes.length - DIGEST_BYTES - Integer.BYTES;
      String addresses = new String(bytes, DIGEST_BYTES, length, US_ASCII);
      ApiToken token =
          new ApiToken(
              parts.group(1),
              HexFormat.of().formatHex(bytes, 0, DIGEST_BYTES),
              addresses.isEmpty() ? List.of() : Arrays.asList(addresses.split(",", -1)));
      if (token.text().equals(text)) {
        return token;
      }
    }
    throw new IllegalArgumentException("the token is cut short or damaged: copy all of it again");
  }

  /// The whole token; a secret.
  public String text() {
    if (rootDigest.isEmpty()) {
      return credential;
    }
    byte[] places = String.join(",", addresses).getBytes(US_ASCII);
    ByteBuffer bytes = ByteBuffer.allocate(DIGEST_BYTES + places.length + Integer.BYTES);
    bytes.put(HexFormat.of().parseHex(rootDigest)).put(places);
    CRC32 checksum = new CRC32();
    checksum.update(credential.getBytes(US_ASCII));
    checksum.update(bytes.array(), 0, bytes.position());
    bytes.putInt((int) checksum.getValue());
    return credential + "." + Base64.getUrlEncoder().withoutPadding().encodeToString(bytes.array());
  }

  /// Without the credential.
  @Override
  public String toString() {
    return "token for " + addresses;
  }
}
