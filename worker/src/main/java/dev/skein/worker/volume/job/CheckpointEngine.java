package dev.skein.worker.volume.job;

import dev.skein.proto.v1.RecoverQuestion;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeProgress;
import java.io.IOException;
import java.nio.file.Path;
import java.util.function.Consumer;

/// Takes and reads the node's checkpoints. A failure ends the job, with its message. Thread-safe;
/// calls block, and throw soon after an interrupt with no task left frozen.
public interface CheckpointEngine {
  /// Takes the job's checkpoint unless it is complete, and returns its size.
  long take(VolumeJob job, Consumer<VolumeProgress> progress)
      throws IOException, InterruptedException;

  /// Copies the job's volumes from its checkpoint.
  ///
  /// @param staging has an empty `NAME/` for each volume
  void revert(VolumeJob job, Path staging, Consumer<VolumeProgress> progress)
      throws IOException, InterruptedException;

  /// Makes a new volume of one of a checkpoint's volumes.
  void recover(RecoverQuestion question) throws IOException, InterruptedException;
}
