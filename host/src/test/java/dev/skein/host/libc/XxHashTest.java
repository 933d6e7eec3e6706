package dev.skein.host.libc;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.ValueLayout;
import java.util.HexFormat;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class XxHashTest {
  /// Stored indexes and other nodes have these checksums. They come from `XXH3_64bits_withSeed` of
  /// libxxhash 0.8.1, for a page whose byte `i` is `i % modulus`.
  @ParameterizedTest
  @CsvSource({
    "0, 1, 620797930ab0991a",
    "0, 251, 40a71c16bbe37322",
    "1, 1, e6abd1ff21b6a244",
    "1, 251, a3697cb181855760",
    "9e3779b97f4a7c15, 1, 2fda0b85423df2a8",
    "9e3779b97f4a7c15, 251, 33e73241a3afd70a"
  })
  void aPageHasTheChecksumOfLibxxhash(String seed, int modulus, String checksum)
      throws IOException {
    try (var arena = Arena.ofConfined()) {
      var page = arena.allocate(8 << 10);
      for (var i = 0; i < page.byteSize(); i++) {
        page.set(ValueLayout.JAVA_BYTE, i, (byte) (i % modulus));
      }
      assertThat(XxHash.load().of(page, HexFormat.fromHexDigitsToLong(seed)))
          .isEqualTo(HexFormat.fromHexDigitsToLong(checksum));
    }
  }
}
