package dev.skein.manager.capacity.pack;

import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.proto.v1.Task;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// A unit of placement: a replica, or the replicas that share volumes.
final class PlacementUnit {
  final String name;
  final List<Task> tasks;
  final LoadProfile load;

  /// The bin where the unit runs. Null if the unit only needs room: a replica that waits or that
  /// autoscaling will add, or a run of a job.
  final @Nullable Bin home;

  /// The unit's planned bin, and its tasks with the generic resources that they would hold there.
  @Nullable Bin bin;

  List<Task> held;

  /// The volumes that move with the unit, and their size as far as it is known.
  @Nullable VolumeGroup group;

  long bytes;
  boolean isSizeKnown = true;

  /// Whether the unit is one VM that can migrate. Such a VM goes only to compatible nodes.
  boolean isLive;

  /// The reason why a rearrangement can't move the unit.
  @Nullable String obstacle;

  /// Whether the unit's rules allow no other node even today, so that it needs no spare room.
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
