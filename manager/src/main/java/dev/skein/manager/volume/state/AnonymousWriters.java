package dev.skein.manager.volume.state;

import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Feature;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.Workload;
import dev.skein.state.ClusterState;
import dev.skein.state.SpecRevisions;
import java.util.List;

/// Decides whether a task may overlap with its successor, given the anonymous volumes that it may
/// write to. No spec shows whether it will, so an overlap is allowed until its node reports data.
/// Pure.
public final class AnonymousWriters {
  private AnonymousWriters() {}

  /// Whether a first write during an overlap of two tasks would matter to the service.
  public static boolean isWatched(ClusterState state, Service service) {
    return FeatureLevels.level(state.cluster()) >= Feature.FEATURE_SAFE_DEFAULTS_VALUE
        && VolumeLocator.handsOn(state, service)
        && service.getSpec().getWorkload() != Workload.WORKLOAD_STATELESS;
  }

  /// Whether the task has data in an anonymous volume, and no user has accepted a second writer.
  public static boolean mustStopFirst(ClusterState state, Service service, Task task) {
    return hasData(state, service, task) && !StartFirstWriters.acceptsOverlap(state, service);
  }

  /// Whether a successor that didn't wait for the writer to stop lacks the writer's data, or shares
  /// it without consent.
  public static boolean isUnsafeOverlap(
      ClusterState state, Service service, Task writer, Task successor) {
    if (successor.getNodeId().isEmpty() || successor.getNodeId().equals(writer.getNodeId())) {
      return mustStopFirst(state, service, writer);
    }
    if (!hasData(state, service, writer)) {
      return false;
    }
    var revision = SpecRevisions.template(service, successor.getSpecVersion());
    var home = VolumeLocator.of(state, service, revision).get(successor.getSlot());
    return home != null && home.node().getId().equals(writer.getNodeId());
  }

  private static boolean hasData(ClusterState state, Service service, Task task) {
    var node = state.node(task.getNodeId());
    List<String> written =
        node == null || TaskStates.isTerminal(task.getStatus().getState())
            ? task.getStatus().getWrittenVolumesList()
            : node.getDescription().getVolumes().getWithDataList();
    return !VolumeLocator.anonymous(service, task.getSlot(), written).isEmpty()
        && isWatched(state, service);
  }
}
