package dev.skein.host.process;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class KernelTextTest {
  @TempDir Path directory;

  @Test
  void aLabelCountsOnlyAtTheStartOfALine() {
    var text = new KernelText("cancelled_write_bytes: 1\nwrite_bytes:   2 kB\nlast 3");

    assertThat(text.after("write_bytes:")).hasValue(2);
    assertThat(text.after("last ")).hasValue(3);
    assertThat(text.after("")).isEmpty();
  }

  @Test
  void generatedTablesOfAnySizeAreReadBack() throws IOException {
    for (var seed = 0; seed < 50; seed++) {
      var random = new Random(seed);
      var rows = new long[random.nextInt(400)][];
      var written = new StringBuilder();
      for (var i = 0; i < rows.length; i++) {
        rows[i] = random.longs(random.nextInt(9)).toArray();
        written.append(" ".repeat(random.nextInt(3))).append("row").append(i).append(':');
        for (var number : rows[i]) {
          written.append(number).append(" ".repeat(1 + random.nextInt(3)));
        }
        written.append('\n');
      }
      var text = KernelText.read(Files.writeString(directory.resolve("t"), written).toString());
      for (var i = 0; i < rows.length; i++, text.nextLine()) {
        var column = random.nextInt(10);
        assertThat(text.word(0)).isEqualTo("row" + i);
        assertThat(text.number(column)).isEqualTo(column < rows[i].length ? rows[i][column] : 0);
      }
      assertThat(text.hasMore()).isFalse();
    }
  }

  @Test
  void onlyAMissingFileIsEmpty() throws IOException {
    assertThat(KernelText.contents(directory + "/missing")).isEmpty();
    assertThatIOException().isThrownBy(() -> KernelText.read(directory.toString()));
  }
}
