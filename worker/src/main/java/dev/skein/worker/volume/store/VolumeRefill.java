package dev.skein.worker.volume.store;

import dev.skein.common.time.Times;
import dev.skein.host.file.LayerStack;
import dev.skein.host.file.PathHandle;
import dev.skein.proto.v1.Volume;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.function.Predicate;

/// Keeps a replica's anonymous volumes in step with its image until something writes to them.
/// Thread-safe; calls block.
///
/// @param image identifies the image's files
/// @param runs whether a container, by its id, runs or is starting
public record VolumeRefill(CopyUp copyUp, String image, Predicate<String> runs) {
  private static final String REPLACED = "_data.replaced";

  /// How a volume relates to the image.
  public enum Result {
    CURRENT,
    /// It was written, so it keeps the files of an earlier image.
    OUTDATED,
    /// It is unwritten, but a running task needs its files of an earlier image.
    IN_USE
  }

  /// Call this when the task starts, and not sooner: its predecessor may write until it has ended.
  public Result refill(String taskId, Volume volume, String target) throws IOException {
    var store = copyUp.store();
    return store.exclusively(
        volume.getName(),
        () -> {
          var record = FillRecord.read(volume);
          if (record != null && record.image().equals(image)) {
            return record.isOutdated() ? Result.OUTDATED : Result.CURRENT;
          }
          var isInUse =
              store.users(volume.getName()).stream()
                  .anyMatch(id -> !id.equals(taskId) && runs.test(id));
          var isUnwritten = FillRecord.isUnwritten(volume);
          if (isUnwritten && !isInUse && replace(taskId, volume, target)) {
            return Result.CURRENT;
          }
          var files = copyUp.readImageFiles(target);
          var differs =
              (record == null || record.content().isEmpty())
                  ? files.areHiddenBy(
                      Path.of(volume.getMountpoint()), Times.instant(volume.getCreatedAt()))
                  : !files.contents().isEmpty() && !files.digest().equals(record.content());
          if (isUnwritten && isInUse) {
            return differs ? Result.IN_USE : Result.CURRENT;
          }
          var known = record != null ? record : new FillRecord("", "", 0, "", false);
          var content = known.content().isEmpty() && !differs ? files.digest() : known.content();
          try (var home = store.roots().open(volume.getName())) {
            new FillRecord(image, content, known.entries(), known.fingerprint(), differs)
                .write(home);
          }
          return differs ? Result.OUTDATED : Result.CURRENT;
        });
  }

  /// Replaces the volume's files by the image's. Returns false if it was written meanwhile.
  private boolean replace(String taskId, Volume volume, String target) throws IOException {
    var data = Path.of(volume.getMountpoint());
    if (CopyUp.isEmpty(data) && new LayerStack(copyUp.layers()).find(target).isEmpty()) {
      return true;
    }
    try (var home = copyUp.store().roots().open(volume.getName())) {
      eraseLeftovers(home);
      try (var next = home.makeDirectory(CopyUp.NEXT)) {
        next.setAccess(-1, -1, 0755);
        var _ = copyUp.copy(taskId, target, next);
        var record = FillRecord.of(image, ImageFiles.read(next.path()).digest(), next.path());
        if (!FillRecord.isUnwritten(volume)) {
          return false;
        }
        // A crash between the renames leaves an empty volume, which is refilled if it has no
        // record.
        Files.deleteIfExists(home.path().resolve(FillRecord.FILE));
        home.move("_data", home, REPLACED);
        VolumeInventory.markFilled(home.path().resolve("_data"));
        home.move(CopyUp.NEXT, home, "_data");
        record.write(home);
        return true;
      } finally {
        eraseLeftovers(home);
      }
    }
  }

  private static void eraseLeftovers(PathHandle home) throws IOException {
    CopyUp.discard(home, CopyUp.NEXT);
    CopyUp.discard(home, REPLACED);
  }
}
