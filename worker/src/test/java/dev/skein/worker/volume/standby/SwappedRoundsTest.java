package dev.skein.worker.volume.standby;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.host.process.IoRunnable;
import dev.skein.worker.volume.SwappedTree;
import java.io.ByteArrayOutputStream;
import java.io.FilterOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Standbys, checkpoints and moves all copy in rounds.
class SwappedRoundsTest {
  @TempDir Path directory;
  private RoundLab lab;
  private SwappedTree tree;

  @BeforeEach
  void fill() throws IOException {
    lab = new RoundLab(directory, directory);
    tree = SwappedTree.create(lab.data("db"), directory.resolve("outside"));
  }

  private Path checkpoint(RoundSender.Pause pause) throws Exception {
    var kept = Files.createDirectory(directory.resolve("kept"));
    new LocalRound(lab.volumes, RoundLab.NAMES, kept, InstantSource.system()).copy(pause, _ -> {});
    return kept.resolve("db/_data");
  }

  @Test
  void aSyncSendsNothingFromOutsideTheVolume() throws Exception {
    var sent = new ByteArrayOutputStream();
    lab.wire =
        out ->
            new FilterOutputStream(out) {
              @Override
              public void write(byte[] bytes, int from, int length) throws IOException {
                sent.write(bytes, from, length);
                out.write(bytes, from, length);
              }
            };
    for (var i = 0; i < 4; i++) {
      try (var swapper = tree.swap()) {
        lab.beforeFreeze = swapper::close;
        lab.round();
      }
    }
    lab.round();

    assertThat(sent.toString(ISO_8859_1)).contains("own").doesNotContain(SwappedTree.MARKER);
    tree.assertCopiedTo(lab.copied(""));
  }

  @Test
  void aCheckpointHasNothingFromOutsideTheVolume() throws Exception {
    try (var swapper = tree.swap()) {
      IoRunnable freeze = swapper::close;
      var kept =
          checkpoint(work -> {
            freeze.run();
            work.run(() -> {});
            return Duration.ZERO;
          });
      tree.assertNoMarkerIn(kept);
      tree.assertCopiedTo(kept);
    }
  }

  @Test
  void dataThatAnAdminHasLinkedIsCopied() throws Exception {
    Files.createSymbolicLink(tree.data(), Files.move(tree.data(), directory.resolve("disk")));
    lab.round();
    Files.writeString(lab.file("later"), "too");
    lab.round();

    tree.assertCopiedTo(lab.copied(""));
    assertThat(lab.copied("later")).hasContent("too");
    tree.assertCopiedTo(checkpoint(null));
  }
}
