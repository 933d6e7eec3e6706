package dev.skein.manager.plan.schedule;

import dev.skein.manager.plan.DirtyKeys;
import dev.skein.manager.plan.TaskFactory;
import dev.skein.manager.service.state.DisruptionBudget;
import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.manager.volume.state.VolumeStandbys;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.ObjectChange;
import java.time.Instant;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Runs the scheduler on copies of a state in which one node is down, to find the replicas for
/// which the other nodes lack capacity. Made for one state; owned by one thread.
public final class NodeLossTrial {
  private final ClusterState state;
  private final Instant now;
  private final SchedulePlanner scheduler = new SchedulePlanner();
  // How the scheduler's last copy differs from the state; null before the first trial.
  private @Nullable List<ObjectChange<?>> lastChanges;

  public NodeLossTrial(ClusterState state, Instant now) {
    this.state = state;
    this.now = now;
  }

  /// Returns the node's running replicas that would not fit elsewhere, each with the reason.
  public Map<Task, String> strandedBy(Node lost) {
    var down = lost.toBuilder();
    down.getStatusBuilder().setState(NodeState.NODE_STATE_DOWN);
    var changes = new ArrayList<Change>(List.of(ChangeSets.update(down.build())));
    var successors = new LinkedHashMap<Task, Task>();
    for (var task : state.tasksOfNode(lost.getId())) {
      if (task.getSlot() > 0 && DisruptionBudget.isAvailable(task, state)) {
        var successor = successor(task);
        successors.put(task, successor);
        changes.add(ChangeSets.desire(task.getId(), TaskState.TASK_STATE_SHUTDOWN));
        changes.add(ChangeSets.create(successor));
      }
    }
    var applied = state.apply(state.index() + 1, List.of(ChangeSets.of(now, changes)));
    var copy = applied.state();
    var dirty = lastChanges == null ? DirtyKeys.everythingIn(copy) : new DirtyKeys();
    if (lastChanges != null) {
      lastChanges.forEach(dirty::mark);
    }
    applied.changes().forEach(dirty::mark);
    lastChanges = applied.changes();
    var _ = scheduler.plan(copy, dirty, now);
    var stranded = new LinkedHashMap<Task, String>();
    successors.forEach((task, successor) -> {
      var reason = shortage(copy, task, successor);
      if (reason != null) {
        stranded.put(task, reason);
      }
    });
    return stranded;
  }

  private Task successor(Task task) {
    return Task.newBuilder()
        .setId("after-" + task.getId())
        .setServiceId(task.getServiceId())
        .setSlot(task.getSlot())
        .setSpecVersion(task.getSpecVersion())
        .setDesiredState(TaskState.TASK_STATE_RUNNING)
        .setStatus(TaskFactory.pending(now))
        .build();
  }

  /// Returns null unless more capacity is what the successor lacks. A replica that is pinned to the
  /// lost node, or that finds a sibling in its way on every other node, has another problem.
  private @Nullable String shortage(ClusterState copy, Task lost, Task successor) {
    var occupancy = scheduler.occupancy();
    if (occupancy.isPlanned(successor)) {
      return null;
    }
    var asked = occupancy.requirementsOf(successor, copy);
    var refusals = new FilterCounts(asked.runtime());
    var lacksCapacity = false;
    for (var node : candidates(copy, lost, asked)) {
      if (asked.refusalOf(node) != null || !asked.hasGenericResources(node)) {
        continue;
      }
      var refusal = occupancy.refusalOf(node, successor, asked);
      if (refusal == null || refusal == NodeFilter.STARTING) {
        return null;
      }
      refusals.add(refusal);
      var siblings = occupancy.copiesOn(node.getId(), successor.getServiceId());
      lacksCapacity |=
          (siblings == 0 || asked.hostPorts().isEmpty())
              && (asked.maxReplicasPerNode() == 0 || siblings < asked.maxReplicasPerNode());
    }
    return lacksCapacity ? refusals.text(FilterCounts.NO_NODE) : null;
  }

  /// A replica with data can only follow its standby.
  private List<Node> candidates(ClusterState copy, Task lost, NodeRequirements asked) {
    if (!asked.homes(copy, lost.getServiceId()).containsKey(lost.getSlot())) {
      return List.copyOf(copy.nodes().values());
    }
    var volumes = VolumeGroup.volumesOf(state, lost, lost.getNodeId());
    var standby = VolumeStandbys.refuge(state, lost.getNodeId(), volumes);
    var node = standby == null ? null : copy.node(standby.getTargetNodeId());
    return node == null ? List.of() : List.of(node);
  }
}
