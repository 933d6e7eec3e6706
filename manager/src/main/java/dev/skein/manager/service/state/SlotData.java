package dev.skein.manager.service.state;

import dev.skein.common.time.Times;
import dev.skein.model.replica.ReplicaTraits;
import dev.skein.model.replica.ReplicaTraits.Trait;
import dev.skein.model.task.TaskStates;
import dev.skein.model.volume.DataMount;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.state.ClusterState;
import dev.skein.state.SpecRevisions;
import java.time.Duration;

/// Follows a slot's local data that doesn't pin its replica, as in a roaming volume. The scheduler
/// prefers the node that has it. A volume claim is the lasting record; where there is none, each
/// task passes the node on. Pure.
public final class SlotData {
  /// A task that fails sooner than this is taken to have failed for lack of its data.
  private static final Duration FAILED_START = Duration.ofSeconds(10);

  private SlotData() {}

  /// Tells a successor where its predecessor has left data that the successor mounts too.
  public static Task.Builder passOn(Service service, Task predecessor, Task.Builder successor) {
    var next = DataMount.written(SpecRevisions.template(service, successor.getSpecVersion()));
    var keepsData =
        !next.isEmpty()
            && predecessor.getSlot() > 0
            && ReplicaTraits.of(service.getSpec()).has(Trait.LOCAL_DATA)
            && DataMount.written(SpecRevisions.template(service, predecessor.getSpecVersion()))
                .stream()
                .anyMatch(mount -> next.stream().anyMatch(mount::isSameAs));
    return keepsData ? successor.setDataNodeId(nodeOf(predecessor)) : successor;
  }

  /// Returns the id of the node on which the task or a predecessor has started last, or "". A start
  /// that fails at once doesn't count against an earlier node.
  public static String nodeOf(Task task) {
    var hasStarted = task.hasRunningSince() || task.getStatus().hasContainerStatus();
    return hasStarted && (task.getDataNodeId().isEmpty() || !hasFailedAtOnce(task))
        ? task.getNodeId()
        : task.getDataNodeId();
  }

  /// Returns the id of the node that gets the claims of a task that has started. A replica that
  /// doesn't roam starts only where its data is or where it has none yet, and even the shortest run
  /// may have written, so its claims never go back to an earlier node.
  public static String claimant(ClusterState state, Service service, Task task) {
    var nodeId = service.getSpec().getVolumeRoaming() ? nodeOf(task) : task.getNodeId();
    return state.node(nodeId) == null ? task.getNodeId() : nodeId;
  }

  private static boolean hasFailedAtOnce(Task task) {
    return TaskStates.hasFailed(task)
        && !SlotFailures.hasRunFor(task, FAILED_START, Times.instant(task.getUpdatedAt()));
  }
}
