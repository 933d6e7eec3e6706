package dev.skein.system.sim;

import static dev.skein.system.sim.CommitInvariants.require;

import dev.skein.manager.service.state.Slot;
import dev.skein.manager.service.state.SlotHistory;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.model.node.NodeStates;
import dev.skein.model.service.Defaults;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeAvailability;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.Workload;
import dev.skein.state.ClusterState;
import dev.skein.state.Commit;
import dev.skein.state.Kinds;
import dev.skein.state.ObjectChange;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;

/// A restart is no death: a node whose restart was confirmed does not go down, and a lost task is
/// never replaced on its own node while it still runs there.
final class RestartInvariant {
  /// The tasks that were given up with their nodes, by the ids of their successors.
  private final Map<String, Task> lost = new HashMap<>();

  /// The nodes that were drained since they were last ready. A drain ends the wait for a restart.
  private final Set<String> drained = new HashSet<>();

  private final Set<String> stoppedByHost = new HashSet<>();

  /// Notes that a host has stopped these tasks in its shutdown, of which the leader may not hear.
  void shutDown(Collection<String> tasks) {
    stoppedByHost.addAll(tasks);
  }

  /// @param isAwaited whether a node has nothing but a confirmed restart against it
  void check(Commit commit, Predicate<String> isAwaited) {
    for (var change : commit.changes()) {
      if (change.of(Kinds.NODE) instanceof ObjectChange<Node>(_, var _, var after)
          && after != null) {
        if (after.getSpec().getAvailability() == NodeAvailability.NODE_AVAILABILITY_DRAIN) {
          drained.add(after.getId());
        } else if (NodeStates.isReady(after)) {
          drained.remove(after.getId());
        }
        require(
            !NodeStates.isDown(after)
                || Defaults.restartTimeout(commit.after().cluster()).isZero()
                || drained.contains(after.getId())
                || !isAwaited.test(after.getId()),
            "node %s is down during its restart",
            after.getId());
      } else if (change.of(Kinds.TASK) instanceof ObjectChange<Task>(_, var before, var after)
          && after != null) {
        if (before == null) {
          noteLost(commit.before(), after);
        } else if (before.getNodeId().isEmpty() && !after.getNodeId().isEmpty()) {
          replacesNothingThatCouldGoOn(commit.before(), after);
        }
      }
    }
  }

  private void noteLost(ClusterState state, Task successor) {
    var filling = SlotHistory.of(state, Slot.of(successor)).filling();
    if (successor.getSlot() > 0
        && filling.size() == 1
        && TaskStates.isRunning(filling.getFirst())
        && SlotHistory.isLost(filling.getFirst(), state)
        && filling.getFirst().getSpecVersion() == successor.getSpecVersion()) {
      lost.put(successor.getId(), filling.getFirst());
    }
  }

  private void replacesNothingThatCouldGoOn(ClusterState state, Task placed) {
    var then = lost.remove(placed.getId());
    var old = then == null ? null : state.task(then.getId());
    require(
        old == null
            || stoppedByHost.contains(old.getId())
            // A share's sole writer loses its lease for good once another node could take over.
            || (old.getSingleton()
                && Demand.of(old, state).service().getSpec().getWorkload()
                    != Workload.WORKLOAD_SINGLETON)
            || !old.getNodeId().equals(placed.getNodeId())
            || (!TaskStates.isRunning(old)
                && old.getStatus().getState() != TaskState.TASK_STATE_SHUTDOWN)
            || old.getAttachmentsCount() < then.getAttachmentsCount()
            || state.objects(Kinds.VOLUME_JOB).values().stream()
                .anyMatch(job ->
                    job.getTaskId().equals(old.getId()) || VolumeJobs.concerns(state, job, old)),
        "task %s replaces %s on the same node, which could have gone on",
        placed.getId(),
        then == null ? null : then.getId());
  }
}
