package dev.skein.manager.service.replica;

import dev.skein.manager.service.state.ServiceStates;
import dev.skein.manager.volume.state.Replicas;
import dev.skein.model.node.NodeStates;
import dev.skein.model.replica.ReplicaTraits.Trait;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.HealthState;
import dev.skein.proto.v1.Task;
import dev.skein.state.ClusterState;

/// Finds the replicas that were given up with their daemon, but probably still run. They get
/// clients while their service has no other replica. Pure.
///
/// A replica that owns something, such as a volume, is never among them: its owner may be restoring
/// it elsewhere.
public final class UnattendedReplicas {
  private UnattendedReplicas() {}

  public static boolean isUnattended(ClusterState state, Task task) {
    var node = state.node(task.getNodeId());
    return node != null
        // A task stands by for a moment after its node's return.
        && (NodeStates.isDown(node) ? NodeStates.hostAnswers(node) : TaskStates.standsBy(task))
        && couldServe(state, task);
  }

  /// Whether an answer of the node's host would be of any use.
  public static boolean couldBeOn(ClusterState state, String nodeId) {
    for (var task : state.tasksOfNode(nodeId)) {
      if (couldServe(state, task)) {
        return true;
      }
    }
    return false;
  }

  private static boolean couldServe(ClusterState state, Task task) {
    var service = state.service(task.getServiceId());
    return service != null
        && TaskStates.isRunning(task)
        && (TaskStates.wantsToRun(task) || TaskStates.standsBy(task))
        && task.getStatus().getHealth().getStatus() != HealthState.HEALTH_STATE_UNHEALTHY
        && ServiceStates.getsTasks(service)
        // A sole writer that may not return stands by only while its successor has no node.
        && Replicas.traits(state, service, task).without(Trait.SOLE_WRITER).mayOverlap();
  }
}
