package dev.skein.manager.plan.schedule;

import dev.skein.manager.service.state.HeldCapacity;
import dev.skein.manager.service.state.Slot;
import dev.skein.manager.service.state.SlotFailures;
import dev.skein.manager.volume.state.Replicas;
import dev.skein.model.node.NodeConditions;
import dev.skein.model.task.TaskStates;
import dev.skein.model.vm.Vms;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Task;
import dev.skein.state.ClusterState;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/// Chooses nodes for the tasks of one group, and uses the nodes that a task should avoid only if no
/// other node takes it. In the order in which they are given up, a task avoids:
///
/// 1. all nodes but the one with its local data, or the one on which its companions are to fit too,
/// 2. nodes that a later service of its stack's deployment needs,
/// 3. nodes on which its slot has failed repeatedly, the oldest failure first,
/// 4. unhealthy nodes, and ephemeral ones if its data would pin it there.
///
/// Each of these steps is a [SpreadTree], which consecutive tasks share where they can. Lives for
/// one round.
final class NodeChooser {
  private final NodeReservations.Group group;
  private final ClusterState state;
  private final ClusterOccupancy occupancy;
  private final Instant now;
  private final Function<Predicate<Node>, SpreadTree> trees;
  private final Predicate<Node> unfit;
  private final boolean hasCompanions;
  private final Predicate<Node> needed;
  private final List<Predicate<Node>> commonSteps;
  private List<Predicate<Node>> steps;
  private int step;
  private SpreadTree tree;
  // The slots that are in a crash loop, by the id of their node.
  private @Nullable Map<String, Set<Slot>> crashLoops;
  private @Nullable Boolean isPinned;

  /// @param avoidsUnhealthy false if most nodes are unhealthy
  /// @param hasCompanions whether tasks of other services have to run on the same node
  /// @param needed tests whether one more task would take what a later service needs
  /// @param trees makes a tree without the nodes that a predicate accepts
  NodeChooser(
      NodeReservations.Group group,
      ClusterState state,
      ClusterOccupancy occupancy,
      boolean avoidsUnhealthy,
      boolean hasCompanions,
      Predicate<Node> needed,
      Function<Predicate<Node>, SpreadTree> trees,
      Instant now) {
    this.group = group;
    this.state = state;
    this.occupancy = occupancy;
    this.now = now;
    this.trees = trees;
    this.unfit =
        node ->
            (avoidsUnhealthy && NodeConditions.isSick(node))
                || (node.getSpec().getEphemeral() && isPinned());
    this.hasCompanions = hasCompanions;
    this.needed = needed;
    this.commonSteps = List.of(unfit.or(needed), unfit, _ -> false);
    this.steps = commonSteps;
    this.tree = trees.apply(commonSteps.getFirst());
  }

  /// Finds the best node for a task; false if it has to wait.
  ///
  /// @param assign must take the task's room on the node in the [ClusterOccupancy]
  boolean place(Task task, Consumer<Node> assign) {
    var held = heldNode(task);
    var own = stepsOf(task);
    // A tree does not return to a node that it has dropped, as it does when another task asks for
    // the capacity that is held for this one.
    if (!own.equals(steps)
        || (held != null && (step > 0 || (tree.hasDropped() && fits(task, held))))) {
      steps = own;
      useStep(0);
    }
    while (!tree.place(task, assign)) {
      var awaitsHeld = held != null && !steps.get(step).test(held);
      if (awaitsHeld || !tree.hasAvoided() || tree.refusals().has(NodeFilter.STARTING)) {
        return false;
      }
      useStep(step + 1);
    }
    return true;
  }

  /// Why the nodes have refused the task that [#place] could not place.
  FilterCounts refusals() {
    return tree.refusals();
  }

  private boolean isPinned() {
    if (isPinned == null) {
      var service = state.service(group.serviceId());
      // A bind mount or a default disk pins its replica only from its start.
      isPinned =
          service != null
              && !service.getSpec().getVolumeRoaming()
              && (Vms.keepsDisks(service) || Replicas.traits(state, service).hasDataOnNode());
    }
    return isPinned;
  }

  private void useStep(int number) {
    step = number;
    tree = trees.apply(steps.get(number));
  }

  /// The node that holds capacity for the task, if that node still accepts such tasks.
  private @Nullable Node heldNode(Task task) {
    var node = HeldCapacity.isHeldFor(task) ? state.node(task.getHeldNodeId()) : null;
    return node != null && occupancy.requirementsOf(group, state).refusalOf(node) == null
        ? node
        : null;
  }

  private boolean fits(Task task, Node node) {
    return occupancy.refusalOf(node, task, occupancy.requirementsOf(group, state)) == null;
  }

  private List<Predicate<Node>> stepsOf(Task task) {
    var failed = SlotFailures.avoided(task, now);
    var keepsHeld =
        task.getDataNodeId().isEmpty() && hasCompanions && !failed.contains(task.getHeldNodeId());
    var first = keepsHeld ? task.getHeldNodeId() : task.getDataNodeId();
    if (first.isEmpty() && failed.isEmpty()) {
      return commonSteps;
    }
    var own = new ArrayList<Predicate<Node>>();
    if (!first.isEmpty()) {
      own.add(node -> !node.getId().equals(first));
    }
    for (var forgiven = 0; forgiven <= failed.size() && !failed.isEmpty(); forgiven++) {
      var rest = failed.subList(forgiven, failed.size());
      var avoided = unfit.or(node -> rest.contains(node.getId()) || failsOthers(node, task));
      if (forgiven == 0) {
        own.add(avoided.or(needed));
      }
      own.add(avoided);
    }
    own.addAll(commonSteps);
    return own;
  }

  /// Replicas that all fail, as when their database is down, would gain nothing by changing places,
  /// and would lose their spread.
  private boolean failsOthers(Node node, Task task) {
    if (crashLoops == null) {
      crashLoops = new HashMap<>();
      for (var other : state.tasksOfService(group.serviceId())) {
        var nodeId = TaskStates.wantsToRun(other) ? SlotFailures.failingOn(other, now) : null;
        if (nodeId != null && (other.getNodeId().isEmpty() || other.getNodeId().equals(nodeId))) {
          crashLoops.computeIfAbsent(nodeId, _ -> new HashSet<>()).add(Slot.of(other));
        }
      }
    }
    return crashLoops.getOrDefault(node.getId(), Set.of()).stream()
        .anyMatch(slot -> !slot.equals(Slot.of(task)));
  }
}
