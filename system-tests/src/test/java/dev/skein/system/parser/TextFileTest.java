package dev.skein.system.parser;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_16LE;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.common.file.TextFile;
import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class TextFileTest {
  @TempDir Path directory;

  @ParameterizedTest
  @ValueSource(strings = {"UTF-8", "UTF-16LE", "UTF-16BE", "UTF-32LE", "UTF-32BE"})
  void aByteOrderMarkNamesTheEncodingAndIsNoPartOfTheText(String encoding) throws IOException {
    assertThat(read("\uFEFFcafé\r\n😀\rend\n".getBytes(Charset.forName(encoding))))
        .isEqualTo("café\n😀\nend\n");
  }

  @Test
  void joinedFilesLoseAllTheirMarks() throws IOException {
    assertThat(read("\uFEFFA=1\r\n\uFEFFB=2\r\n".getBytes(UTF_8))).isEqualTo("A=1\nB=2\n");
  }

  @Test
  void anotherEncodingIsRefusedWithItsLine() {
    assertThatThrownBy(() -> read("a\r\n\r\né\r\n".getBytes(ISO_8859_1)))
        .hasMessageEndingWith("file: line 3 is not UTF-8: save it as UTF-8");
    assertThatThrownBy(() -> read("a: b".getBytes(UTF_16LE)))
        .hasMessageEndingWith("file has null characters: save it as UTF-8");
  }

  @Test
  void binaryContentStaysAsItIs() {
    var bytes = new byte[] {(byte) 0xff, (byte) 0xfe, 1};
    assertThat(TextFile.unmarked(bytes)).isEqualTo(bytes);
  }

  @Test
  void aFileHasALimit() throws IOException {
    var longest = "x".repeat(TextFile.BYTES_MAX);
    assertThat(read(longest.getBytes(ISO_8859_1))).hasSameSizeAs(longest);
    assertThatThrownBy(() -> TextFile.read(Path.of("/dev/zero")))
        .hasMessage("/dev/zero is longer than 1048576 bytes");
    assertThatThrownBy(() -> TextFile.read(directory)).hasMessageStartingWith(directory + ": ");
  }

  private String read(byte[] content) throws IOException {
    return TextFile.read(Files.write(directory.resolve("file"), content));
  }
}
