package dev.skein.worker.volume.restic;

import dev.skein.host.file.FileStatus;
import dev.skein.host.file.PathHandle;
import dev.skein.worker.volume.copy.LocalVolumeCopy;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.OffsetDateTime;
import java.util.List;
import java.util.Objects;

/// Makes an empty sparse file for each file of a snapshot, with its size and mtime. With that
/// snapshot as the parent, restic takes the contents from the repository and does not read them. A
/// file that gets no placeholder is copied.
final class PlaceholderFiles {
  /// The free space is checked after so many entries.
  private static final int BATCH = 1000;

  private PlaceholderFiles() {}

  /// @param volume the directory of which the snapshot was made
  static void make(Restic restic, String snapshot, Path volume, LocalVolumeCopy copy)
      throws IOException, InterruptedException {
    var arguments = List.of("ls", "--json", "--no-lock", snapshot);
    var failure = restic.run(Path.of("/"), arguments, lines -> make(lines, volume, copy), _ -> {});
    if (!failure.output().isEmpty()) {
      throw new LocalVolumeCopy.Impossible(failure.output());
    }
  }

  /// Makes the placeholders, and returns the reason of a failure, or "".
  private static String make(BufferedReader output, Path volume, LocalVolumeCopy copy) {
    try (var data = PathHandle.open(volume.resolve("_data"))) {
      var count = 0L;
      for (var entries = ResticFileEntry.all(output).iterator(); entries.hasNext(); ) {
        if (count++ % BATCH == 0) {
          copy.requireRoom(0);
          copy.requireInodes(BATCH);
        }
        var entry = entries.next();
        if ("file".equals(entry.type())
            && entry.path().startsWith("/_data/")
            && isPlain(data, entry)) {
          var file = copy.directory().resolve(entry.path().substring(1));
          Files.createDirectories(Objects.requireNonNull(file.getParent()));
          try (var sparse = new RandomAccessFile(file.toFile(), "rw")) {
            sparse.setLength(entry.size());
          }
          Files.setLastModifiedTime(
              file, FileTime.from(OffsetDateTime.parse(entry.mtime()).toInstant()));
        }
      }
      return "";
    } catch (IOException e) {
      output.lines().forEach(_ -> {});
      return String.valueOf(e.getMessage());
    }
  }

  /// Rsync would join the placeholders of hard links, and restic would then read their zeros.
  private static boolean isPlain(PathHandle data, ResticFileEntry entry) {
    // Path.of rejects a name for which the daemon's locale allows no placeholder.
    try (var file =
        data.openRegular(Path.of(entry.path().substring("/_data/".length())).toString())) {
      return FileStatus.of(file).links() == 1;
    } catch (IOException | IllegalArgumentException gone) {
      return false;
    }
  }
}
