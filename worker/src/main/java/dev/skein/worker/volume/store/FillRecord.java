package dev.skein.worker.volume.store;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.Gson;
import com.google.gson.JsonParseException;
import dev.skein.common.crypto.Sha256;
import dev.skein.common.time.Times;
import dev.skein.host.file.FileStatus;
import dev.skein.host.file.PathHandle;
import dev.skein.host.file.PathNames;
import dev.skein.host.file.TreeWalk;
import dev.skein.proto.v1.Volume;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.time.Duration;
import java.time.Instant;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// What an image has put into a replica's anonymous volume. The record lies beside the volume's
/// files, and proves that nothing has written to them since.
///
/// @param image identifies the files of the image that last mounted the volume
/// @param content the digest of the files that the volume got; "" if unknown
/// @param entries how many files, links and directories it got
/// @param fingerprint their inodes and change times, which no program can set; "" if unknown
/// @param isOutdated whether `image` has other files at the mount's target than the volume got
record FillRecord(
    String image, String content, int entries, String fingerprint, boolean isOutdated) {
  static final String FILE = "fill.json";
  private static final int BYTES_MAX = 4096;

  /// The time between the mark of a copy and the rename that ends it.
  private static final Duration RENAME_DELAY_MAX = Duration.ofSeconds(1);

  /// Describes a copy of an image's files that no task can see yet.
  static FillRecord of(String image, String content, Path copy) throws IOException {
    var entries = list(copy, Integer.MAX_VALUE);
    return entries == null
        ? new FillRecord(image, content, 0, "", false)
        : new FillRecord(image, content, entries.size(), fingerprint(copy, entries), false);
  }

  /// Returns the volume's record, or null if it has no valid one.
  static @Nullable FillRecord read(Volume volume) {
    try {
      var bytes =
          PathHandle.read(Path.of(volume.getMountpoint(), "..").normalize(), FILE, BYTES_MAX);
      var record = new Gson().fromJson(new String(bytes, UTF_8), FillRecord.class);
      return record != null
              && record.image != null
              && record.content != null
              && record.fingerprint != null
          ? record
          : null;
    } catch (IOException | JsonParseException _) {
      return null;
    }
  }

  void write(PathHandle home) throws IOException {
    VolumeStore.writeMark(home.path().resolve(FILE), new Gson().toJson(this));
  }

  /// Whether the volume is certainly as an image left it, so that deleting it loses nothing. Any
  /// change counts, also of a mode or owner. A moved or restored volume has other inodes.
  static boolean isUnwritten(Volume volume) throws IOException {
    var data = Path.of(volume.getMountpoint());
    if (volume.getOptionsCount() > 0 || !Files.isDirectory(data, LinkOption.NOFOLLOW_LINKS)) {
      return false;
    }
    var record = read(volume);
    if (record == null) {
      return CopyUp.isEmpty(data) || isUnchangedSinceCopy(volume);
    }
    var entries = list(data, record.entries);
    return entries != null && fingerprint(data, entries).equals(record.fingerprint);
  }

  /// Judges a volume that was filled without a record, as by release 0.9.0, by the time of its
  /// copy. That release renewed the mark when it adopted a volume, which leaves the top older.
  private static boolean isUnchangedSinceCopy(Volume volume) throws IOException {
    var data = Path.of(volume.getMountpoint());
    var created = Times.instant(volume.getCreatedAt());
    var filled = VolumeInventory.filledAt(data);
    FileStatus top;
    try (var root = PathHandle.open(data)) {
      top = FileStatus.of(root);
    }
    if (changedAt(top).isBefore(filled)
        || changedAt(top).isAfter(filled.plus(RENAME_DELAY_MAX))
        || top.mtime().isAfter(created)) {
      return false;
    }
    var entries = list(data, Integer.MAX_VALUE);
    return entries != null
        && entries.values().stream()
            .noneMatch(file -> changedAt(file).isAfter(filled) || file.mtime().isAfter(created));
  }

  private static Instant changedAt(FileStatus file) {
    return Instant.EPOCH.plusNanos(file.ctimeNanos());
  }

  /// Returns the entries below a directory, or null if one is unreadable or there are too many.
  private static @Nullable SortedMap<String, FileStatus> list(Path top, int limit)
      throws IOException {
    var entries = new TreeMap<String, FileStatus>();
    try (var root = PathHandle.openRaw(top)) {
      var visitor =
          new TreeWalk.Visitor() {
            @Override
            public boolean visit(String path, BasicFileAttributes attributes) {
              try (var file = root.descend(PathNames.of(path))) {
                entries.put(path, FileStatus.of(file));
                return entries.size() <= limit;
              } catch (IOException _) {
                return false;
              }
            }

            @Override
            public boolean miss(String path) {
              return false;
            }
          };
      return TreeWalk.walk(top, visitor) ? entries : null;
    }
  }

  private static String fingerprint(Path top, SortedMap<String, FileStatus> entries)
      throws IOException {
    var text = new StringBuilder();
    try (var root = PathHandle.open(top)) {
      // The rename that puts a copy in place changes the ctime of its top.
      append(text, FileStatus.of(root));
    }
    entries.forEach((path, file) ->
        append(text.append('\0').append(path).append('\0').append(file.ctimeNanos()), file));
    return Sha256.hex(text.toString().getBytes(ISO_8859_1));
  }

  private static void append(StringBuilder text, FileStatus file) {
    text.append(
        " %d %o %d %d %d %s"
            .formatted(
                file.inode(), file.mode(), file.uid(), file.gid(), file.size(), file.mtime()));
  }
}
