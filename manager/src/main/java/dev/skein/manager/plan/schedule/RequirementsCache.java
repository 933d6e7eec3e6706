package dev.skein.manager.plan.schedule;

import dev.skein.manager.service.state.DisruptionBudget;
import dev.skein.manager.service.state.TaskChangeRules;
import dev.skein.manager.volume.state.VolumeLocator;
import dev.skein.model.service.Defaults;
import dev.skein.model.service.Mode;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.RestartPolicy;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.SpecRevision;
import dev.skein.proto.v1.Task;
import dev.skein.state.ClusterState;
import dev.skein.state.SpecRevisions;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// A service with the requirements of its revisions, each computed at most once. Lives for one
/// planning call; owned by its thread.
public final class RequirementsCache {
  private final Service service;
  private final SpecRevision current;
  private final Map<Long, NodeRequirements> requirements = new HashMap<>();
  private final Map<Long, Boolean> sameContent = new HashMap<>();
  private final Map<Long, Map<Integer, VolumeLocator.Home>> homes = new HashMap<>();

  public RequirementsCache(Service service) {
    this.service = service;
    this.current = SpecRevisions.current(service);
  }

  public Service service() {
    return service;
  }

  /// The revision that applies to the task: the current one if it has the same content, so that a
  /// new restart policy applies at once, or if the service no longer has the task's own.
  public SpecRevision of(Task task) {
    var own = isSameContent(task) ? null : SpecRevisions.find(service, task.getSpecVersion());
    return own == null ? current : own;
  }

  /// The restart policy that applies to the task, with its defaults.
  public RestartPolicy restartPolicyOf(Task task) {
    return Defaults.restartPolicy(service.getSpec(), of(task).getTask().getRestartPolicy());
  }

  /// Whether the service still has the revision that the task runs.
  public boolean has(Task task) {
    return SpecRevisions.has(service, task);
  }

  /// The requirements of the current revision.
  public NodeRequirements currentRequirements() {
    return requirementsOf(current);
  }

  /// The task's requirements on its node: those of the current revision if it has the same content.
  public NodeRequirements requirementsOf(Task task) {
    return isSameContent(task) ? currentRequirements() : requirementsOf(of(task));
  }

  private NodeRequirements requirementsOf(SpecRevision revision) {
    return requirements.computeIfAbsent(
        revision.getVersion(), _ -> NodeRequirements.of(service, revision));
  }

  /// Whether the task runs what the service now asks for, on a node where it may run. A revision
  /// that only changes the placement replaces only the tasks that may not stay on their nodes.
  ///
  /// @param node the task's node, or null
  public boolean isUpToDate(Task task, @Nullable Node node) {
    if (SpecRevisions.isCurrent(service, task)) {
      return true;
    }
    // A task that only has to leave a drained node is not out of date.
    return isSameContent(task) && (node == null || currentRequirements().constraintsHold(node));
  }

  /// Whether the task has to leave its node, because the node is drained or no longer satisfies a
  /// constraint of the task's revision. If a newer revision only changes the placement, its update
  /// moves the task; a global service's task can't be moved.
  public boolean evicts(Task task, Node node) {
    if (NodeRequirements.isDrained(node)) {
      return true;
    }
    var isMovedByUpdate =
        !SpecRevisions.isCurrent(service, task)
            && isSameContent(task)
            && !Mode.of(service.getSpec()).isPerNode();
    return !isMovedByUpdate && requirementsOf(task).evicts(node);
  }

  /// Whether the task stays on a node that its constraints exclude, because its data is there.
  public boolean staysWithData(ClusterState state, Task task, Node node) {
    if (NodeRequirements.isDrained(node) || requirementsOf(task).constraintsHold(node)) {
      return false;
    }
    var revision = of(task);
    var home =
        homes
            .computeIfAbsent(
                revision.getVersion(), _ -> VolumeLocator.of(state, service, revision.getTask()))
            .get(task.getSlot());
    return home != null && home.node().getId().equals(node.getId());
  }

  /// Whether an update stops the task even if no node can take a successor: a global service no
  /// longer wants a task on the node, or the node has changed so that the task's own constraints
  /// exclude it too.
  public boolean isExcluded(Task task, Node node) {
    return !currentRequirements().constraintsHold(node)
        && (task.getSlot() == 0 || failsOwnConstraints(task, node));
  }

  /// Whether only the current revision's constraints allow the task on the node.
  public boolean needsCurrentRevision(Task task, Node node) {
    return !SpecRevisions.isCurrent(service, task)
        && isUpToDate(task, node)
        && failsOwnConstraints(task, node);
  }

  private boolean failsOwnConstraints(Task task, Node node) {
    var own = SpecRevisions.find(service, task.getSpecVersion());
    return own != null && !requirementsOf(own).constraintsHold(node);
  }

  /// Whether the older of two tasks stays: it runs what the service asks for again, and its
  /// replacement does not.
  public boolean staysFor(Task predecessor, Task successor, ClusterState state) {
    return DisruptionBudget.isAvailable(predecessor, state)
        && isUpToDate(predecessor, state.node(predecessor.getNodeId()))
        && !isUpToDate(successor, state.node(successor.getNodeId()));
  }

  private boolean isSameContent(Task task) {
    return SpecRevisions.isCurrent(service, task)
        || sameContent.computeIfAbsent(task.getSpecVersion(), this::isSameContent);
  }

  /// A revision that the service no longer knows counts as different.
  private boolean isSameContent(long specVersion) {
    var revision = SpecRevisions.find(service, specVersion);
    return revision != null && TaskChangeRules.isSame(revision, current);
  }
}
