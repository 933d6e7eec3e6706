package dev.skein.system.parser;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.common.crypto.PemKeyReader;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.math.BigInteger;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.security.PrivateKey;
import java.security.interfaces.ECPrivateKey;
import java.util.Base64;
import java.util.HexFormat;
import java.util.Optional;
import net.jqwik.api.Arbitrary;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.constraints.LongRange;

class KeyFilePropertyTest extends ParserProperties {
  @Override
  Arbitrary<String> wellFormed() {
    return Texts.number(1, Long.MAX_VALUE).map(secret -> pem(Long.parseLong(secret)));
  }

  /// A key on the curve P-256, without its public part.
  private static String pem(long secret) {
    var der = "30310201010420%064xa00a06082a8648ce3d030107".formatted(secret);
    return "-----BEGIN EC %1$s-----\n%2$s\n-----END EC %1$s-----\n"
        .formatted(
            "PRIVATE KEY", Base64.getMimeEncoder().encodeToString(HexFormat.of().parseHex(der)));
  }

  @Override
  boolean check(String input) {
    return read(input).isPresent();
  }

  @Property
  void aKeyKeepsItsSecret(@ForAll @LongRange(min = 1) long secret) {
    assertThat(((ECPrivateKey) read(pem(secret)).orElseThrow()).getS())
        .isEqualTo(BigInteger.valueOf(secret));
  }

  private static Optional<PrivateKey> read(String text) {
    try {
      var file = Files.createTempFile("skein-key", ".pem");
      try {
        Files.write(file, text.getBytes(StandardCharsets.UTF_8));
        return Bounded.parse(() -> PemKeyReader.privateKey(file), IOException.class);
      } finally {
        Files.delete(file);
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
