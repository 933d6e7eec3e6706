package dev.skein.manager.capacity.pack;

import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.proto.v1.Task;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// What is placed as one: a replica, or the replicas that share volumes.
final class PlacementUnit {
  final String name;
  final List<Task> tasks;
  final LoadProfile load;

  /// Where it runs. Null for what only needs room: a replica that waits or that autoscaling will
  /// add, or a run of a job.
  final @Nullable Bin home;

  /// Where the plan has it, and its tasks with the generic resources that they would hold there.
  @Nullable Bin site;

  List<Task> held;

  /// The volumes that move with it, and their size as far as it is known.
  @Nullable VolumeGroup group;

  long bytes;
  boolean isSizeKnown = true;

  /// Whether it is one virtual machine that can migrate. It goes only to nodes that suit it.
  boolean isLive;

  /// Why a rearrangement can't move it.
  @Nullable String obstacle;

  /// Whether its rules allow it no other node even today, so that it needs no spare room.
  boolean isBound;

  PlacementUnit(String name, List<Task> tasks, LoadProfile load, @Nullable Bin home) {
    this.name = name;
    this.tasks = tasks;
    this.held = tasks;
    this.load = load;
    this.home = home;
  }

  /// Returns the first task, which is the only one unless replicas share volumes.
  Task task() {
    return tasks.getFirst();
  }
}
