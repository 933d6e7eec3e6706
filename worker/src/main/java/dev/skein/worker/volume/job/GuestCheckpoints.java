package dev.skein.worker.volume.job;

import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeProgress;
import dev.skein.worker.volume.store.CheckpointStore;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.function.Consumer;

/// Takes and reads the checkpoints of guests' disks. [CheckpointStore#has] tells which checkpoints
/// the node has, and [CheckpointStore#onGone] that one has gone. A failure ends the job with its
/// message. Thread-safe; calls block, and throw soon after an interrupt with no guest left paused.
public interface GuestCheckpoints {
  /// Returns whether all of the job's volumes are disks that [#take] can keep, of a guest that runs
  /// or not. Otherwise the volumes are copied as files, while all their users are frozen.
  boolean covers(VolumeJob job) throws IOException;

  /// Keeps one instant of the job's volumes, and returns that instant. After a crash it is called
  /// again with the same job and an emptied directory. It must leave the disk its reserve. The
  /// caller adds the volumes' descriptions, and syncs the directory.
  ///
  /// @param directory has an empty `NAME/_data` for each volume
  Instant take(VolumeJob job, Path directory, Consumer<VolumeProgress> progress)
      throws IOException, InterruptedException;

  /// Makes the files of one volume as they were at a checkpoint's instant. It must leave the disk
  /// its reserve. The checkpoint stays, and the caller syncs the files.
  ///
  /// @param kept the volume's `_data` that [#take] has filled
  /// @param data an empty directory on the same file system
  void extract(Path kept, Path data, Consumer<VolumeProgress> progress)
      throws IOException, InterruptedException;
}
