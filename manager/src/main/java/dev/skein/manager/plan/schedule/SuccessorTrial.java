package dev.skein.manager.plan.schedule;

import dev.skein.manager.node.NodeNames;
import dev.skein.manager.node.state.SickNodes;
import dev.skein.manager.plan.allocate.AddressPlanner;
import dev.skein.manager.service.state.Slot;
import dev.skein.manager.service.state.SlotData;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.manager.volume.state.VolumeLocator;
import dev.skein.model.node.NodeConditions;
import dev.skein.model.node.NodeStates;
import dev.skein.model.service.SharedNamespaces;
import dev.skein.model.task.TaskStates;
import dev.skein.model.volume.NodePaths;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.state.ClusterState;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Finds a node for the next task of a slot before that task exists, with the scheduler's rules.
/// Made for one state; owned by one thread.
public final class SuccessorTrial {
  /// Maximum successors that are tried together.
  static final int TOGETHER_MAX = 32;

  private final ClusterState state;
  private final TrialPlacement board;
  private final SharedVolumeAffinity affinity;
  private final Map<NodeReservations.Group, Map<Integer, VolumeLocator.Home>> homes =
      new HashMap<>();
  // Why no node has had room for a group. Until room is made, only a slot's own nodes can help.
  private final Map<NodeReservations.Group, String> exhausted = new HashMap<>();
  // The services whose stopping tasks [#bookFollowers] has examined.
  private final Set<String> booked = new HashSet<>();
  // The tasks that later trials see as gone. A sidecar leaves with its owner and for its own
  // update.
  private final Set<String> forgotten = new HashSet<>();
  private @Nullable Boolean trustsConditions;

  /// The result of a trial.
  public sealed interface Result {}

  /// The next task of a slot.
  ///
  /// @param gone the slot's tasks that end before the successor starts, oldest first
  public record Successor(Service service, Slot slot, long specVersion, List<Task> gone) {
    private Task task() {
      return Task.newBuilder()
          .setServiceId(service.getId())
          .setSlot(slot.number())
          .setNodeId(slot.nodeId())
          .setSpecVersion(specVersion)
          .build();
    }
  }

  /// A node that takes the successor once the tasks that it replaces have stopped.
  ///
  /// @param tasks the successor, and the tasks that will follow it because they join its namespaces
  public record Place(Successor successor, Node node, List<Task> tasks) implements Result {}

  /// No node takes the successor.
  ///
  /// @param reason worded like the reason of a pending task
  public record NoPlace(String reason) implements Result {}

  /// The nodes that a task may have, whatever their capacity.
  ///
  /// @param otherwise begins the reason if none of them takes it
  record Candidates(Collection<Node> nodes, String otherwise) {}

  public SuccessorTrial(ClusterState state) {
    this(state, new TrialPlacement(state));
  }

  /// @param board shows the moves that the caller has planned, and gets those of [#take]
  public SuccessorTrial(ClusterState state, TrialPlacement board) {
    this.state = state;
    this.board = board;
    this.affinity = new SharedVolumeAffinity(state);
  }

  /// Looks for a node for a successor. Changes nothing.
  public Result find(Successor successor) {
    bookFollowers(successor.service());
    var gone = leaving(successor);
    gone.forEach(board::forget);
    var result = search(successor);
    gone.forEach(board::restore);
    return result;
  }

  /// The tasks that free their capacity: the slot's own, and those that have joined them.
  private List<Task> leaving(Successor successor) {
    return Stream.concat(successor.gone().stream(), joiners(successor).stream())
        .filter(task -> !forgotten.contains(task.getId()))
        .toList();
  }

  private List<Task> joiners(Successor successor) {
    return successor.gone().stream()
        .filter(TaskStates::isPlaced)
        .flatMap(old -> NamespaceAffinity.joiners(state, successor.service(), old).stream())
        .toList();
  }

  /// A task that has joined a stopping task still runs, but is about to follow that one's
  /// successor.
  private void bookFollowers(Service service) {
    if (!booked.add(service.getId())) {
      return;
    }
    for (var old : state.tasksOfService(service.getId())) {
      var joiners =
          ClusterOccupancy.isStopping(old)
              ? NamespaceAffinity.joiners(state, service, old)
              : List.<Task>of();
      var next = joiners.isEmpty() ? null : state.node(NamespaceAffinity.nextNodeOf(state, old));
      if (next != null) {
        joiners.forEach(joiner -> board.add(joiner, next.getId()));
        joiners.forEach(joiner -> board.remove(joiner, joiner.getNodeId()));
      }
    }
  }

  /// Looks for nodes for successors that each need what another's predecessor has, as when two
  /// services swap their host ports. Changes nothing.
  ///
  /// @return the places of those that fit if they all replace their predecessors at once
  public List<Place> findTogether(List<Successor> successors) {
    var left = successors.stream().limit(TOGETHER_MAX).toList();
    while (left.size() > 1) {
      var gone = left.stream().flatMap(each -> leaving(each).stream()).distinct().toList();
      gone.forEach(board::forget);
      exhausted.clear();
      var places = new ArrayList<Place>();
      var assigned = new ArrayList<Map.Entry<Task, Node>>();
      for (var successor : left) {
        if (search(successor) instanceof Place place) {
          places.add(place);
          for (var task : place.tasks()) {
            assigned.add(Map.entry(board.assign(task, place.node()), place.node()));
          }
        }
      }
      assigned.forEach(each -> board.remove(each.getKey(), each.getValue().getId()));
      gone.forEach(board::restore);
      exhausted.clear();
      if (places.size() == left.size()) {
        return places;
      }
      left = places.stream().map(Place::successor).toList();
    }
    return List.of();
  }

  /// Makes later trials see the successor in place of the tasks that it replaces.
  public void take(Place place) {
    leaving(place.successor()).forEach(this::forget);
    place.tasks().forEach(task -> board.assign(task, place.node()));
  }

  /// Makes later trials see a task as gone.
  public void forget(Task task) {
    if (!forgotten.add(task.getId())) {
      return;
    }
    board.forget(task);
    if (!task.getNodeId().isEmpty()) {
      exhausted.clear();
    }
  }

  private Result search(Successor successor) {
    var task = successor.task();
    var lack = AddressPlanner.lackInNewNetworks(state, successor.service(), task);
    if (lack != null) {
      return new NoPlace(lack);
    }
    var wait = waitForData(successor);
    if (wait != null) {
      return new NoPlace(wait);
    }
    var tasks = Stream.concat(Stream.of(task), joiners(successor).stream()).toList();
    return search(successor, candidates(successor.service(), task), tasks);
  }

  /// A replica does not leave its local data for a node's passing trouble.
  private @Nullable String waitForData(Successor successor) {
    if (successor.gone().isEmpty()) {
      return null;
    }
    var last = successor.gone().getLast();
    var next = SlotData.passOn(successor.service(), last, successor.task().toBuilder());
    var node = state.node(next.getDataNodeId());
    if (node == null
        || NodeStates.isDown(node)
        || !board.requirementsOf(next.build()).constraintsHold(node)) {
      return null;
    }
    var trouble =
        !NodeStates.isReady(node)
            ? "is reconnecting"
            : TaskStates.isRunning(last) && failsStarts(node) ? "can't start tasks" : null;
    return trouble == null
        ? null
        : "node %s, which has its local data, %s".formatted(NodeNames.of(node), trouble);
  }

  private Result search(Successor successor, Candidates candidates, List<Task> tasks) {
    var isFree = candidates.nodes().size() == state.nodes().size();
    var isRunning = successor.slot().tasks(state).stream().anyMatch(TaskStates::isRunning);
    for (var old : successor.gone().reversed()) {
      var node = state.node(old.getNodeId().isEmpty() ? old.getHeldNodeId() : old.getNodeId());
      if (node != null
          && !TaskStates.isTerminal(old.getStatus().getState())
          && (isFree || candidates.nodes().contains(node))
          && refusalOf(sheltering(node, old), tasks, isRunning) == null) {
        return new Place(successor, node, tasks);
      }
    }
    var group = ClusterOccupancy.group(tasks.getFirst());
    var isTypical = isFree && tasks.size() == 1;
    var known = isTypical ? exhausted.get(group) : null;
    if (known != null) {
      return new NoPlace(known);
    }
    var refusals = new FilterCounts(board.requirementsOf(tasks.getFirst()).runtime());
    Node unhealthy = null;
    for (var node : candidates.nodes()) {
      var refusal = refusalOf(node, tasks, isRunning);
      if (refusal != null) {
        refusals.add(refusal);
      } else if (NodeConditions.isSick(node)) {
        unhealthy = node;
      } else {
        return new Place(successor, node, tasks);
      }
    }
    if (unhealthy != null) {
      return new Place(successor, unhealthy, tasks);
    }
    var reason =
        refusals.text(
            tasks.size() == 1 ? candidates.otherwise() : "no node suits both it and its sidecars");
    if (isTypical) {
      exhausted.put(group, reason);
    }
    return new NoPlace(reason);
  }

  /// A drained node takes back a replica that has failed over to it.
  private Node sheltering(Node node, Task old) {
    return VolumeJobs.shelters(state, node, old) ? NodeStates.asActive(node) : node;
  }

  /// @param isRunning whether the slot has a running task to lose
  private @Nullable NodeFilter refusalOf(Node node, List<Task> tasks, boolean isRunning) {
    var refusal = board.refusalOf(node, tasks.subList(0, 1));
    if (refusal == null && tasks.size() > 1) {
      // The candidates suit the joiners' next constraints, which a deployment may be changing too.
      refusal = board.lackOfRoom(node, tasks);
    }
    if (refusal != null && refusal != NodeFilter.STARTING) {
      return refusal;
    }
    return isRunning && failsStarts(node) ? NodeFilter.UNHEALTHY : null;
  }

  /// If most nodes look unhealthy, or the only one does, the update may be the remedy.
  private boolean failsStarts(Node node) {
    if (trustsConditions == null) {
      trustsConditions = state.nodes().size() > 1 && !SickNodes.areMost(state);
    }
    return trustsConditions && NodeConditions.failsStarts(node);
  }

  /// Returns the nodes to which the scheduler would limit a task of the service.
  public Collection<Node> nodesFor(Service service, Task task) {
    return candidates(service, task).nodes();
  }

  /// Returns the nodes to which the scheduler would limit the next task of a replica.
  public Collection<Node> nodesForSuccessorOf(Service service, Task task) {
    board.forget(task);
    var nodes = nodesFor(service, task.toBuilder().clearNodeId().build());
    board.restore(task);
    return nodes;
  }

  private Candidates candidates(Service service, Task task) {
    var asked = board.requirementsOf(task);
    var home =
        homes
            .computeIfAbsent(ClusterOccupancy.group(task), _ -> asked.homes(state, service.getId()))
            .get(task.getSlot());
    if (home != null) {
      var volume = NodePaths.describe(home.volume(state, task.getSlot()));
      var violated = asked.violated(home.node());
      var detail =
          home.isMoving(state, task.getSlot())
              ? ", until its move ends"
              : violated.isEmpty() || VolumeJobs.isLost(state, home.node().getId())
                  ? ""
                  : " but violates the constraint '%s'; %s"
                      .formatted(violated, home.exclusionAdvice(state, task.getSlot()));
      return only(
          home.node().getId(),
          "it can run only on node %s, which has its %s%s"
              .formatted(NodeNames.of(home.node()), volume, detail));
    }
    if (!task.getNodeId().isEmpty()) {
      return only(task.getNodeId(), FilterCounts.NO_NODE);
    }
    var owners = SharedNamespaces.owners(asked.task().getContainerSpec().getNamespaceOwners());
    if (!owners.isEmpty()) {
      return besideOwners(service, task, asked, owners);
    }
    var shared = board.choice(affinity, service, task);
    return shared == null
        ? new Candidates(state.nodes().values(), FilterCounts.NO_NODE)
        : new Candidates(
            state.nodes().values().stream().filter(node -> !shared.excludes(node)).toList(),
            shared.otherwise());
  }

  private Candidates only(String nodeId, String otherwise) {
    var node = state.node(nodeId);
    return new Candidates(node == null ? List.of() : List.of(node), otherwise);
  }

  /// An owner on a node that does not suit the task moves to one that suits both.
  private Candidates besideOwners(
      Service service, Task task, NodeRequirements asked, List<String> owners) {
    var names = asked.task().getContainerSpec().getNamespaceOwners();
    var present = NamespaceAffinity.place(state, service, task, names, "", List.of()).node();
    var nodes = new ArrayList<>(state.nodes().values());
    for (var name : owners) {
      var owner = Stacks.sibling(state, service.getSpec(), name);
      if (owner != null) {
        nodes.retainAll(NamespaceAffinity.suitable(state, owner, task.getSlot()));
      }
    }
    if (present != null && asked.constraintsHold(present) && nodes.contains(present)) {
      nodes.retainAll(List.of(present));
    }
    return new Candidates(
        nodes,
        "no node suits both it and %s, whose namespaces it joins"
            .formatted(String.join(" and ", owners)));
  }
}
