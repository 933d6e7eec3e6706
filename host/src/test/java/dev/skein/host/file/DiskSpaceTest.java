package dev.skein.host.file;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.assertj.core.data.Percentage;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DiskSpaceTest {
  @Test
  void theBytesAreThoseThatJavaTells(@TempDir Path directory) throws IOException {
    var space = DiskSpace.of(directory);
    var store = Files.getFileStore(directory);

    // Other tests write meanwhile.
    assertThat(space.bytes().free())
        .isCloseTo(store.getUsableSpace(), Percentage.withPercentage(20));
    assertThat(space.inodes().free()).isPositive();
    assertThatThrownBy(() -> DiskSpace.of(directory.resolve("none"))).hasMessageContaining("none");
  }
}
