package dev.skein.worker.volume.job;

import dev.skein.proto.v1.ForgetQuestion;
import dev.skein.proto.v1.ForgetSeriesQuestion;
import dev.skein.proto.v1.RepositoryAccess;
import dev.skein.proto.v1.SnapshotQuestion;
import dev.skein.proto.v1.VolumeAnswer;
import dev.skein.proto.v1.VolumeOrder;
import dev.skein.proto.v1.VolumeProgress;
import dev.skein.proto.v1.VolumeReport;
import java.io.IOException;
import java.nio.file.Path;
import java.util.function.Consumer;

/// Writes volumes to a repository and reads them from it. A failure ends the job, with its message.
/// Thread-safe; calls block. After an interrupt they throw as soon as their programs have ended and
/// no task is frozen.
public interface BackupEngine {
  /// Backs up the job's volumes. With the consistency `stop` it is called twice: in COPYING while
  /// the tasks run, and in FINISHING when the volumes are sealed. If that call reports `copied`, a
  /// third one makes the upload.
  ///
  /// @param volumes the directory that has `NAME/_data/` for each volume
  /// @return a report with only the results: `bytes`, `snapshots`, `restic_id` and `warning`
  VolumeReport backUp(VolumeOrder order, Path volumes, Consumer<VolumeProgress> progress)
      throws IOException, InterruptedException;

  /// Applies the retention after a backup, when the tasks run again. A failure is only the report's
  /// `warning`.
  VolumeReport tidy(VolumeOrder order, Consumer<VolumeProgress> progress)
      throws InterruptedException;

  /// Makes `NAME/_data/` from each of the job's snapshots, and perhaps `NAME/volume` and
  /// `NAME/seed`.
  ///
  /// @param staging has an empty `NAME/` for each volume
  /// @return as [#backUp]
  VolumeReport restore(VolumeOrder order, Path staging, Consumer<VolumeProgress> progress)
      throws IOException, InterruptedException;

  /// Throws if the repository is damaged. Takes no lock.
  void check(RepositoryAccess repository) throws IOException, InterruptedException;

  /// Removes a snapshot. The next backup frees its space.
  void forget(ForgetQuestion question) throws IOException, InterruptedException;

  /// Works like [#forget] for several snapshots, and also removes the drafts of each series that
  /// has no other backup.
  void forgetSeries(ForgetSeriesQuestion question) throws IOException, InterruptedException;

  /// Lists snapshots, and fills in the answer's `snapshots` and `restic_id`.
  VolumeAnswer snapshots(SnapshotQuestion question) throws IOException, InterruptedException;
}
