package dev.skein.host.file;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import dev.skein.common.file.AtomicFile;
import dev.skein.common.file.DurableFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Tests [AtomicFile] and [DurableFile].
class FileReplacementTest {
  private static final byte[] NEW = "new".getBytes(UTF_8);

  @Test
  void aReaderOfTheOldFileKeepsItsContent(@TempDir Path directory) throws IOException {
    var file = Files.writeString(directory.resolve("file"), "old");
    try (var reader = Files.newInputStream(file)) {
      AtomicFile.write(file, ".next", NEW);
      assertThat(reader).hasContent("old");
    }
    assertThat(file).hasContent("new");
    assertThat(directory.toFile().list()).containsExactly("file");
  }

  @Test
  void aPrivateFileGetsItsDirectory(@TempDir Path directory) throws IOException {
    var file = directory.resolve("a/b/file");
    AtomicFile.writePrivate(file, ".", NEW);
    assertThat(file).hasContent("new");
    assertThat(mode(file)).isEqualTo("rw-------");
  }

  @Test
  void aFailedPrivateWriteLeavesNoTemporaryFile(@TempDir Path directory) throws IOException {
    var taken = Files.createDirectory(directory.resolve("taken"));
    assertThatIOException().isThrownBy(() -> AtomicFile.writePrivate(taken, ".", NEW));
    assertThat(directory.toFile().list()).containsExactly("taken");
  }

  @Test
  void aDurableWriteIsPrivateEvenAfterAnInterruptedWrite(@TempDir Path directory)
      throws IOException {
    var file = Files.writeString(directory.resolve("file"), "old");
    Files.writeString(directory.resolve("file.tmp"), "half of another content");
    DurableFile.write(file, NEW);
    assertThat(file).hasContent("new");
    assertThat(mode(file)).isEqualTo("rw-------");
    assertThat(directory.toFile().list()).containsExactly("file");
  }

  private static String mode(Path file) throws IOException {
    return PosixFilePermissions.toString(Files.getPosixFilePermissions(file));
  }
}
