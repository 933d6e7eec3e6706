package dev.skein.worker.volume.restic;

import dev.skein.common.time.Times;
import dev.skein.model.volume.BackupSettings;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeReport;
import dev.skein.proto.v1.VolumeSnapshot;
import dev.skein.worker.volume.Frozen;
import dev.skein.worker.volume.ProgressWatch;
import dev.skein.worker.volume.copy.LocalVolumeCopy;
import dev.skein.worker.volume.freeze.VolumeFreezer;
import dev.skein.worker.volume.store.OutsideFiles;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// The steps of one backup job on an open repository.
record BackupRun(Restic restic, VolumeJob job, InstantSource clock) {
  /// This exceeds the 30 minutes after which restic takes a dead node's lock for stale.
  static final Duration LOCK_PATIENCE = Duration.ofMinutes(35);

  /// The patience for work that the next backup can do as well.
  static final Duration SHORT_LOCK_PATIENCE = Duration.ofMinutes(3);

  private static final int FREEZES_MAX = 3;
  private static final Logger LOG = LoggerFactory.getLogger(BackupRun.class);

  /// Chooses each volume's parent snapshot.
  List<BackupPasses> begin(Path volumes, OutsideFiles outside)
      throws IOException, InterruptedException {
    var known = list();
    var passes = new ArrayList<BackupPasses>();
    for (var wanted : job.getSnapshotsList()) {
      // [ExpiredCopySweeper] deletes the files that a crash leaves in the staging directory.
      var copy =
          new LocalVolumeCopy(
              volumes.resolve(".staging").resolve(job.getId()).resolve(".backup-" + passes.size()));
      passes.add(new BackupPasses(wanted, outside.directory(wanted.getVolume()), copy, known));
      var empty = outside.emptyPath(wanted.getVolume());
      if (empty.isPresent() && hadData(wanted, known)) {
        throw new IOException(
            "%s is empty and no running task uses it, but its last backup has data: mount its disk, or create any file in it if you have emptied it"
                .formatted(empty.get()));
      }
    }
    return passes;
  }

  private boolean hadData(VolumeSnapshot wanted, ResticSnapshots known)
      throws IOException, InterruptedException {
    var earlier = known.backups(ResticSnapshots.series(wanted));
    return !earlier.isEmpty() && ResticBackups.size(restic, earlier.getFirst(), "restore-size") > 0;
  }

  /// Makes drafts while the tasks run, and copies of all volumes or of none.
  void prepare(List<BackupPasses> passes) throws IOException, InterruptedException {
    try {
      for (var volume : passes) {
        restic.patiently(LOCK_PATIENCE, () -> volume.stage(restic, clock));
      }
    } catch (LocalVolumeCopy.Impossible e) {
      prepareInPlace(passes, e);
    }
  }

  private void prepareInPlace(List<BackupPasses> passes, LocalVolumeCopy.Impossible cause)
      throws IOException, InterruptedException {
    for (var volume : passes) {
      volume.giveUpCopy(cause);
    }
    for (var volume : passes) {
      restic.patiently(LOCK_PATIENCE, () -> volume.draft(restic, _ -> {}, clock));
    }
  }

  static boolean haveCopies(List<BackupPasses> passes) {
    return passes.stream().allMatch(BackupPasses::hasCopy);
  }

  /// Makes the backup of running tasks.
  VolumeReport.Builder freezing(
      List<BackupPasses> passes, VolumeFreezer users, OutsideFiles outside)
      throws IOException, InterruptedException {
    prepare(passes);
    for (var tries = 1; ; tries++) {
      try {
        if (!haveCopies(passes)) {
          return finish(
              passes,
              LOCK_PATIENCE,
              run ->
                  freeze(
                      passes,
                      users,
                      outside,
                      watch -> read(passes, run, _ -> watch.tick(), clock.instant())));
        }
        var time = clock.instant();
        freeze(
            passes,
            users,
            outside,
            watch -> updateCopies(passes, clock.instant(), _ -> watch.tick()));
        return upload(passes, time);
      } catch (LocalVolumeCopy.Impossible e) {
        prepareInPlace(passes, e);
      } catch (VolumeFreezer.TaskChangedException | VolumeFreezer.PauseTimeoutException e) {
        if (tries >= FREEZES_MAX) {
          var causes =
              Stream.concat(Stream.of(e.getMessage()), passes.getFirst().warning().stream());
          throw new IOException(
              "after %d tries: %s".formatted(tries, String.join("; ", causes.toList())), e);
        }
        LOG.info("backup {} tries again: {}", job.getId(), e.getMessage());
        prepare(passes);
      }
    }
  }

  private void freeze(
      List<BackupPasses> passes, VolumeFreezer users, OutsideFiles outside, Frozen work)
      throws IOException, InterruptedException {
    // The first sync shortens the second, which lets the next backup see all later writes.
    passes.getFirst().sync();
    restic.sayFrozen(true);
    try {
      users.whileFrozen(
          BackupSettings.pauseLimit(job.getBackup()),
          watch -> {
            outside.refresh();
            passes.getFirst().sync();
            work.run(watch);
          });
    } finally {
      restic.sayFrozen(false);
    }
  }

  static void updateCopies(List<BackupPasses> passes, Instant now, ProgressWatch watch)
      throws IOException, InterruptedException {
    for (var volume : passes) {
      volume.updateCopy(now, false, watch);
    }
  }

  /// Makes the backup from the copies, or from volumes whose tasks may go on running.
  VolumeReport.Builder upload(List<BackupPasses> passes, Instant time)
      throws IOException, InterruptedException {
    return finish(passes, LOCK_PATIENCE, run -> read(passes, run, _ -> {}, time));
  }

  /// Makes the backup from volumes whose tasks are stopped.
  VolumeReport.Builder stopped(List<BackupPasses> passes, ProgressWatch watch)
      throws IOException, InterruptedException {
    return finish(passes, Duration.ZERO, run -> read(passes, run, watch, clock.instant()));
  }

  private interface Reading {
    void run(String tag) throws IOException, InterruptedException;
  }

  private VolumeReport.Builder finish(List<BackupPasses> passes, Duration patience, Reading reading)
      throws IOException, InterruptedException {
    var run = new AtomicReference<>("");
    restic.patiently(
        patience,
        () -> {
          run.set("run=" + job.getId() + "-" + clock.millis());
          try {
            reading.run(run.get());
          } catch (IOException e) {
            // A single snapshot is complete or missing, and a silent server would only delay the
            // end.
            if (passes.size() > 1 || !(e instanceof ResticProcess.Silent)) {
              annul(run.get());
            }
            throw e;
          }
        });
    var made = list().backups(run.get());
    if (made.size() != passes.size()) {
      throw new IOException("the new snapshots are not in the repository's list");
    }
    made.sort(Comparator.comparing(VolumeSnapshot::getVolume));
    var bytes = passes.stream().mapToLong(BackupPasses::bytes).sum();
    return VolumeReport.newBuilder().addAllSnapshots(made).setBytes(bytes);
  }

  private void read(List<BackupPasses> passes, String run, ProgressWatch watch, Instant time)
      throws IOException, InterruptedException {
    var tags = job.getOrigin().isEmpty() ? run : run + "," + ResticSnapshots.SCHEDULED;
    for (var volume : passes) {
      volume.finish(restic, watch, tags, time);
    }
  }

  /// Keeps the snapshots of a failed run from being taken for backups.
  private void annul(String run) throws InterruptedException {
    try {
      var made = list().backups(run).stream().map(VolumeSnapshot::getId).toList();
      if (!made.isEmpty()) {
        change(
            SHORT_LOCK_PATIENCE,
            "backup",
            List.of("/dev/null", "--force", "--tag=" + ResticSnapshots.VOID + "," + run));
        // Plain restic knows nothing of the mark.
        change(Duration.ZERO, "forget", made);
      }
    } catch (IOException e) {
      LOG.warn("cannot remove the failed snapshots with the tag {}: {}", run, e.getMessage());
    }
  }

  /// Forgets the drafts and the snapshots beyond the retention, and frees their space.
  void tidy() throws IOException, InterruptedException {
    restic.say("applying the retention", 0, 0);
    var config = job.getBackup();
    var keep =
        Stream.of(
                "--keep-last=" + config.getKeepLast(),
                "--keep-daily=" + config.getKeepDaily(),
                "--keep-weekly=" + config.getKeepWeekly(),
                "--keep-monthly=" + config.getKeepMonthly())
            .filter(flag -> !flag.endsWith("=0"))
            .toList();
    // This comes first, so that the retention does not count void snapshots.
    var own = list();
    // The mark of another volume's void run may go only together with that run.
    var known =
        own.voided().isEmpty()
            ? own
            : ResticSnapshots.read(
                restic, Stream.concat(series().stream(), own.voided().stream()).toList());
    var waste = known.waste(Times.instant(job.getSnapshots(0).getTime()));
    if (!waste.isEmpty()) {
      change(SHORT_LOCK_PATIENCE, "forget", waste);
    }
    for (var series : keep.isEmpty() ? List.<String>of() : series()) {
      var policy = new ArrayList<>(keep);
      policy.addAll(
          List.of(
              "--group-by=",
              "--tag="
                  + String.join(",", ResticSnapshots.BACKUP, ResticSnapshots.SCHEDULED, series)));
      // An older snapshot may have a later time, from a clock that was ahead.
      own.runOf(job.getSnapshots(0)).ifPresent(run -> policy.add("--keep-tag=" + run));
      if (job.hasRetentionSince()) {
        own.runsBefore(series, Times.instant(job.getRetentionSince()))
            .forEach(run -> policy.add("--keep-tag=" + run));
      }
      change(SHORT_LOCK_PATIENCE, "forget", policy);
    }
    if (!waste.isEmpty() || !keep.isEmpty()) {
      change(SHORT_LOCK_PATIENCE, "prune", List.of());
    }
  }

  private void change(Duration patience, String command, List<String> arguments)
      throws IOException, InterruptedException {
    var all = Stream.concat(Stream.of(command), arguments.stream()).toList();
    restic.patiently(patience, () -> restic.text(all));
  }

  private ResticSnapshots list() throws IOException, InterruptedException {
    return ResticSnapshots.read(restic, series());
  }

  private List<String> series() {
    return job.getSnapshotsList().stream().map(ResticSnapshots::series).toList();
  }
}
