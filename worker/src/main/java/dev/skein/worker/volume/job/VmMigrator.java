package dev.skein.worker.volume.job;

import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeOrder;
import dev.skein.proto.v1.VolumeProgress;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;

/// Takes the [JobStep]s of a migration that concern the VM, and follows [MigrationState].
/// Thread-safe; calls block. Before the switch, each failure ends the job.
public interface VmMigrator {
  /// See [JobStep#SERVE]. Closing the result is [MigrationState.Event#INTERRUPTED].
  ///
  /// @param volumes the directory that has `NAME/` for each volume
  VolumeCopier.Serving serve(VolumeOrder order, Path volumes)
      throws IOException, InterruptedException;

  /// See [JobStep#MIRROR].
  void mirror(VolumeJob job, Consumer<VolumeProgress> progress)
      throws IOException, InterruptedException;

  /// See [JobStep#HAND_OVER].
  void handOver(VolumeJob job, Consumer<VolumeProgress> progress)
      throws IOException, InterruptedException;

  /// See [JobStep#LEAVE].
  void leave(VolumeJob job) throws IOException, InterruptedException;

  /// See [JobStep#RECEIVE].
  ///
  /// @param order has the source's port
  /// @param staging has `NAME/` for each volume
  void receive(VolumeOrder order, Path staging, Consumer<VolumeProgress> progress)
      throws IOException, InterruptedException;

  /// See [JobStep#AWAIT_GUEST]. Returns the task's ports on this node.
  List<PortConfig> awaitGuest(VolumeJob job) throws IOException, InterruptedException;

  /// See [JobStep#CONTINUE].
  void continueGuest(VolumeJob job);

  /// See [JobStep#MOVE_IN]. Returns for how long the guest was paused; zero if that is unknown.
  Duration moveIn(VolumeJob job) throws IOException, InterruptedException;

  /// See [JobStep#UNDO].
  void undo(VolumeJob job) throws IOException;

  /// Treats all other jobs as [MigrationState.Event#UNORDERED]. Does not block.
  void retain(Set<String> jobIds);
}
