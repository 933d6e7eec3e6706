package dev.skein.manager.singleton.state;

import dev.skein.manager.volume.state.VolumeStandbys;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Task;
import dev.skein.state.ClusterState;
import org.jspecify.annotations.Nullable;

/// Finds the tasks that count as running, but are frozen because a lease has expired. Pure.
public final class FencedTasks {
  private FencedTasks() {}

  public static boolean isFenced(ClusterState state, Task task) {
    return cause(state, task) != null;
  }

  /// Returns the end of a sentence after `because`, or null if the task is not fenced.
  public static @Nullable String cause(ClusterState state, Task task) {
    if (task.getLeaseWithheld() && TaskStates.isRunning(task)) {
      return LeaseHolders.isIncomplete(state.clusterOrEmpty())
          ? "it " + LeaseHolders.AFTER_RESTORE
          : "it %s, and its node has not renewed its lease with the leader"
              .formatted(LeaseHolders.whyLeased(state.service(task.getServiceId()), task));
    }
    return VolumeStandbys.isFenced(state, task) ? "the lease of its standby has run out" : null;
  }
}
