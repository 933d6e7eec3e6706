package dev.skein.cli.command.capacity;

import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.RequestTarget;
import dev.skein.cli.format.HumanUnits;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.progress.Poller;
import dev.skein.common.text.UserText;
import dev.skein.model.task.TaskStates;
import dev.skein.model.volume.NodePaths;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.Consolidation;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeAvailability;
import dev.skein.proto.v1.PlannedNode;
import dev.skein.proto.v1.Rearrangement;
import dev.skein.proto.v1.RearrangementState;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.VolumeClaim;
import java.io.IOException;
import java.io.PrintStream;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/// Follows a consolidation node by node. The plan says which nodes are to be emptied, but only
/// their tasks and volumes say which are empty.
final class ConsolidationProgress {
  private static final long WAIT_NANOS = 1_000_000_000;

  /// The rounds that the last tasks get to stop, and the managers to elect a leader.
  private static final int PATIENCE = 30;

  private final CommandContext context;
  private final EngineClient client;
  private final Consolidation plan;
  private final PrintStream out;

  /// The work that remains on each node in words, by the node's id; "" for an empty node.
  private final Map<String, String> left = new HashMap<>();

  /// The ids of the nodes that run tasks of global services.
  private final Set<String> withGlobalTasks = new HashSet<>();

  ConsolidationProgress(
      CommandContext context, EngineClient client, Consolidation plan, PrintStream out) {
    this.context = context;
    this.client = client;
    this.plan = plan;
    this.out = out;
  }

  static Rearrangement rearrangement(EngineClient client) throws IOException {
    return client.get("/swarm", Cluster.getDefaultInstance()).getRearrangement();
  }

  static boolean isPaused(Node node) {
    return node.getSpec().getAvailability() == NodeAvailability.NODE_AVAILABILITY_PAUSE;
  }

  static String staysPaused(String node) {
    return "%s stays paused. To use it again: skein node update --availability active %1$s"
        .formatted(UserText.oneLine(node));
  }

  int follow() throws IOException {
    if (plan.getMovesCount() > 0) {
      say("\nMoving node by node. To stop: skein swarm consolidate --stop");
    }
    var poller = Poller.armed(context, WAIT_NANOS, this::progress).toleratingOutages(PATIENCE);
    int sinceEnd = 0;
    while (poller.next()) {
      var now = poller.answer();
      if (!now.getId().equals(plan.getId())) {
        say("Another rearrangement was begun since.");
        return ExitCode.FAILURE;
      }
      boolean isDone = now.getState() == RearrangementState.REARRANGEMENT_STATE_COMPLETED;
      boolean areEmpty = left.values().stream().allMatch(String::isEmpty);
      if (now.getState() == RearrangementState.REARRANGEMENT_STATE_STOPPED
          || (isDone && (areEmpty || sinceEnd++ == PATIENCE))) {
        say(HumanUnits.capital(UserText.oneLine(now.getMessage())) + ".");
        conclude(emptied(now));
        return isDone && areEmpty ? ExitCode.SUCCESS : ExitCode.FAILURE;
      }
    }
    say("Operation continuing in background. To stop it: skein swarm consolidate --stop");
    return ExitCode.SUCCESS;
  }

  private Rearrangement progress() throws IOException {
    var now = rearrangement(client);
    if (now.getId().equals(plan.getId())) {
      look(emptied(now));
    }
    return now;
  }

  private List<PlannedNode> emptied(Rearrangement now) {
    var ids = now.getEmptiedNodeIdsList();
    return plan.getNodesList().stream().filter(node -> ids.contains(node.getId())).toList();
  }

  private void look(List<PlannedNode> nodes) throws IOException {
    if (nodes.isEmpty()) {
      return;
    }
    var found = new HashMap<String, String>();
    for (var node : client.list("/nodes", Node.getDefaultInstance())) {
      for (var claim : node.getVolumeClaimsList()) {
        if (isToMove(node.getId(), claim)) {
          found.put(node.getId(), "the " + NodePaths.describe(claim.getVolume()));
        }
      }
    }
    var replicas = new HashMap<String, Integer>();
    var ids = nodes.stream().map(PlannedNode::getId).toList();
    client.each(
        RequestTarget.of("/tasks").filters(Map.of("node", ids)).toString(),
        Task.getDefaultInstance(),
        task -> {
          if (TaskStates.isTerminal(task.getStatus().getState())) {
            return;
          }
          if (task.getSlot() > 0) {
            replicas.merge(task.getNodeId(), 1, Integer::sum);
          } else {
            withGlobalTasks.add(task.getNodeId());
          }
        });
    replicas.forEach((id, count) -> found.put(id, HumanUnits.count(count, "replica")));
    for (var node : nodes) {
      String has = found.getOrDefault(node.getId(), "");
      if (!has.equals(left.put(node.getId(), has))) {
        say(UserText.oneLine(node.getName() + (has.isEmpty() ? " is empty" : " has " + has)));
      }
    }
  }

  /// A claim has a volume's name as the mount has it, which may be with placeholders.
  private boolean isToMove(String nodeId, VolumeClaim claim) {
    if (!claim.getVolume().contains("{{")) {
      return movedVolumes(nodeId).contains(claim.getVolume());
    }
    var replicas =
        claim.getSlotsList().stream().map(slot -> claim.getService() + "." + slot).toList();
    return plan.getMovesList().stream()
        .filter(move -> move.getMove().getFromNodeId().equals(nodeId))
        .anyMatch(
            move -> move.getMove().getVolumesCount() > 0 && replicas.contains(move.getReplica()));
  }

  private List<String> movedVolumes(String nodeId) {
    return plan.getMovesList().stream()
        .filter(move -> move.getMove().getFromNodeId().equals(nodeId))
        .flatMap(move -> move.getMove().getVolumesList().stream())
        .distinct()
        .toList();
  }

  private void conclude(List<PlannedNode> nodes) {
    var empty = new ArrayList<String>();
    for (var node : nodes) {
      String has = left.getOrDefault(node.getId(), "");
      if (has.isEmpty()) {
        empty.add(node.getName() + notes(node));
      } else {
        say(
            UserText.oneLine("Keep " + node.getName() + " on: it has " + has + ". ")
                + staysPaused(node.getName()));
      }
    }
    say(
        empty.isEmpty()
            ? "No machine may be switched off."
            : "These machines may be switched off:");
    empty.forEach(line -> say("  " + UserText.oneLine(line)));
  }

  private String notes(PlannedNode node) {
    var notes = new ArrayList<String>();
    if (!node.getReason().isEmpty()) {
      notes.add(node.getReason());
    }
    if (withGlobalTasks.contains(node.getId())) {
      notes.add("drain it first, which stops its tasks of global services");
    }
    if (!movedVolumes(node.getId()).isEmpty()) {
      notes.add("it keeps old copies of the moved volumes, which \"volume ls --cluster\" lists");
    }
    return notes.isEmpty() ? "" : ": " + String.join("; ", notes);
  }

  private void say(String line) {
    out.println(line);
    out.flush();
  }
}
