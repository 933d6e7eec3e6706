package dev.skein.worker.volume.restic;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.proto.v1.BackupConsistency;
import dev.skein.worker.runtime.container.ContainerLab;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// A backup beside the prune of another one, with the real restic.
@Tag("root")
class ConcurrentPruneTest {
  /// The prune moves the tree that both snapshots share to another file. With the old index back in
  /// place, the next run of restic is in the position of one that had just read it.
  private static final String PRUNE =
      """
      cp -r 're po/index' old-index
      restic forget --prune --max-unused 0 "$(cat earlier)"
      mv 're po/index' new-index; mv old-index 're po/index'; rm -r cache/*
      """;

  private static final String CATCH_UP = "rm -r 're po/index'; mv new-index 're po/index'";

  @TempDir private Path directory;

  private void run(BackupLab lab, String script) {
    try {
      lab.run(directory, script);
    } catch (Exception e) {
      throw new IllegalStateException(e);
    }
  }

  @Test
  void aBackupSurvivesAPruneThatRepacksItsDraft() throws Exception {
    var containers = new ContainerLab();
    try {
      var lab = new BackupLab(containers.runtime(), directory);
      var shared = Files.createDirectory(lab.data("busy").resolve("shared"));
      Files.writeString(shared.resolve("file"), "kept");
      Files.writeString(
          directory.resolve("earlier"), lab.backUp(lab.stopped("busy")).getSnapshots(0).getId());
      Files.writeString(lab.data("busy").resolve("new"), "new");
      var hasPruned = new AtomicBoolean();
      lab.progress =
          now -> {
            if (now.getActivity().startsWith("copying the changed") && !hasPruned.getAndSet(true)) {
              run(lab, PRUNE);
            } else if (now.getActivity().startsWith("reading again")) {
              run(lab, CATCH_UP);
            }
          };

      var made = lab.backUp(lab.order(BackupConsistency.BACKUP_CONSISTENCY_FREEZE, "busy"));

      assertThat(hasPruned).isTrue();
      assertThat(lab.restore(made.getSnapshots(0)).resolve("shared/file")).hasContent("kept");
    } finally {
      containers.close();
    }
  }
}
