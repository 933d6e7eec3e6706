package dev.skein.host.file;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class FileTreeTest {
  @TempDir private Path top;

  @ParameterizedTest
  @ValueSource(strings = {"tree", "tree/deep/with space"})
  @Tag("programs")
  void deletingSparesWhatIsMountedInside(String place) throws Exception {
    var others = Files.createDirectory(top.resolve("others"));
    var file = Files.writeString(others.resolve("file"), "kept");
    var point = Files.createDirectories(top.resolve(place)).toString();
    var tree = Files.createSymbolicLink(top.resolve("link"), top).resolve("tree");
    assumeTrue(run("mount", "--bind", others.toString(), point) == 0, "needs the right to mount");
    try {
      assertThatThrownBy(() -> FileTree.delete(tree)).hasMessageContaining("unmount " + point);
    } finally {
      assertThat(run("umount", "--lazy", point)).isZero();
    }
    FileTree.delete(tree);
    assertThat(tree).doesNotExist();
    assertThat(file).hasContent("kept");
  }

  @Test
  void anInterruptedThreadStillTidiesUp() throws Exception {
    var tree = Files.createDirectory(top.resolve("tree"));
    Thread.currentThread().interrupt();
    try {
      FileTree.delete(tree);
    } finally {
      assertThat(Thread.interrupted()).isTrue();
    }
    assertThat(tree).doesNotExist();
  }

  private static int run(String... command) throws Exception {
    return new ProcessBuilder(command).start().waitFor();
  }
}
