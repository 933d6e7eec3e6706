package dev.skein.worker.volume.store;

import dev.skein.common.time.Times;
import dev.skein.host.file.ChecksummedFile;
import dev.skein.host.file.FileTree;
import dev.skein.model.volume.Mounts;
import dev.skein.model.volume.OldCopies;
import dev.skein.proto.v1.RetiredVolume;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Lists and deletes the copies that are no volumes: `.staging/JOB/NAME` and `.retired/JOB/NAME`.
/// The file `JOB/.kept` says that a job's copies are complete, and since and until when they stay.
/// Thread-safe; calls block.
public final class InactiveCopies {
  static final String RETIRED = OldCopies.RETIRED;
  static final String KEPT = ".kept";
  private static final String DELETED = ".deleted-";

  private final VolumeRoots roots;
  private final DurableChanges disk;

  InactiveCopies(Path main, DurableChanges disk) {
    roots = new VolumeRoots(main);
    this.disk = disk;
  }

  /// The retired copies, and the complete staged ones whose job is gone.
  ///
  /// @param ordered whether the node has an order for the job with this id
  public List<RetiredVolume> list(Predicate<String> ordered) throws IOException {
    var found = new ArrayList<RetiredVolume>();
    for (var directory : jobs()) {
      var job = String.valueOf(directory.getFileName());
      if (isRetired(directory) || (!ordered.test(job) && Files.exists(directory.resolve(KEPT)))) {
        for (var name : names(directory)) {
          found.add(
              times(directory).toBuilder()
                  .setId(id(directory.resolve(name)))
                  .setName(name)
                  .setPath(directory.resolve(name).toString())
                  .build());
        }
      }
    }
    return found;
  }

  /// Returns the jobs' directories in all roots.
  private List<Path> jobs() throws IOException {
    var found = new ArrayList<Path>();
    for (var root : roots.all()) {
      for (var area : List.of(root.resolve(RETIRED), root.resolve(VolumeGuard.STAGING))) {
        VolumeStore.entries(area).forEach(job -> found.add(area.resolve(job)));
      }
    }
    return found;
  }

  private static boolean isRetired(Path job) {
    return Objects.requireNonNull(job.getParent()).endsWith(RETIRED);
  }

  private String id(Path copy) {
    return OldCopies.id(roots.around(copy).relativize(copy).toString());
  }

  static List<String> names(Path directory) throws IOException {
    return VolumeStore.entries(directory).stream().filter(Mounts::isName).toList();
  }

  static RetiredVolume times(Path directory) {
    try {
      return RetiredVolume.parseFrom(ChecksummedFile.read(directory.resolve(KEPT)));
    } catch (IOException e) {
      // Without a date the copies stay.
      return RetiredVolume.getDefaultInstance();
    }
  }

  /// Deletes a copy that [#list] shows.
  public void discard(String id, Predicate<String> ordered) throws IOException {
    for (var copy : list(ordered)) {
      if (copy.getId().equals(id)) {
        delete(Path.of(copy.getPath()));
        return;
      }
    }
    throw new IOException("no such retired volume: " + id);
  }

  /// Makes an empty old copy for the files that a seed takes out of a volume.
  ///
  /// @return its `_data`
  Path forFiles(String volume, Instant now, Duration keep) throws IOException {
    var root = roots.of(volume);
    // The copy is made elsewhere, because a sweep deletes a job without copies.
    var job = Files.createTempDirectory(root.resolve(volume), "seed-");
    Files.createDirectories(job.resolve(volume).resolve("_data"));
    var times =
        RetiredVolume.newBuilder()
            .setRetiredAt(Times.timestamp(now))
            .setExpiresAt(Times.timestamp(now.plus(keep)));
    disk.write(job.resolve(KEPT), times.build().toByteArray());
    var listed = Files.createDirectories(root.resolve(RETIRED)).resolve(job.getFileName());
    disk.rename(job, listed);
    return listed.resolve(volume).resolve("_data");
  }

  /// Whether a directory of volumes may have copies to sweep.
  public static boolean wereEverIn(Path root) {
    return Stream.of(
            RETIRED,
            VolumeGuard.STAGING,
            StandbyDirectories.COPIES,
            StandbyDirectories.SPOOLS,
            CheckpointStore.AREA,
            VolumeRoots.DISKS)
        .anyMatch(area -> Files.exists(root.resolve(area)));
  }

  /// Returns the retired copies, the newest first.
  List<RetiredVolume> retired() throws IOException {
    return list(_ -> true).stream()
        .sorted(Comparator.comparing(RetiredVolume::getRetiredAt, Times::compare).reversed())
        .toList();
  }

  /// Keeps only the newest spare copy of each volume. A volume that was created anew is another.
  private void deleteOlderSpares(Predicate<String> gone) throws IOException {
    var seen = new HashSet<String>();
    for (var copy : retired()) {
      var path = Path.of(copy.getPath());
      var job = String.valueOf(Objects.requireNonNull(path.getParent()).getFileName());
      if (copy.getSpare()
          && !seen.add(copy.getName() + " " + StandbyDirectories.createdMillis(path))
          && gone.test(job)) {
        delete(path);
      }
    }
  }

  /// Deletes the expired copies, the incomplete ones, and the spare ones that a newer one replaces.
  ///
  /// @param gone whether it is certain that no order names the job. The copies of others stay
  /// @return when to call this again; null if no copy will expire
  public @Nullable Instant sweep(Instant now, Predicate<String> gone) throws IOException {
    for (var root : roots.all()) {
      for (var entry : VolumeStore.entries(root)) {
        if (entry.startsWith(DELETED)) {
          disk.erase(root.resolve(entry));
        }
      }
    }
    deleteOlderSpares(gone);
    Instant next = null;
    for (var directory : jobs()) {
      if (!gone.test(String.valueOf(directory.getFileName()))) {
        continue;
      }
      var times = times(directory);
      var end = times.hasExpiresAt() ? Times.instant(times.getExpiresAt()) : null;
      var isPartial = !isRetired(directory) && Files.notExists(directory.resolve(KEPT));
      if (isPartial || names(directory).isEmpty() || (end != null && !now.isBefore(end))) {
        delete(directory);
      } else {
        next = Times.earlier(next, end);
      }
    }
    return next;
  }

  /// Renames first, so that a crash leaves nothing that looks like a whole copy.
  void delete(Path path) throws IOException {
    if (Files.exists(path)) {
      FileTree.requireNoMount(path);
      var doomed = roots.around(path).resolve(DELETED + id(path));
      disk.erase(doomed);
      disk.rename(path, doomed);
      disk.erase(doomed);
    }
  }
}
