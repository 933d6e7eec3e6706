package dev.skein.manager.service.state;

import dev.skein.common.time.Times;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.NodeFailures;
import dev.skein.proto.v1.Task;
import dev.skein.state.ClusterState;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/// Records on which nodes a slot has failed, so that the scheduler tries other nodes. Each task
/// passes the record on to its successor, because the task history may be pruned. Pure.
public final class SlotFailures {
  /// After this many failures on a node, the slot avoids it. A deployment gives up after three.
  static final int REPEATED = 2;

  /// How long after the last failure on a node the slot forgets it.
  static final Duration MEMORY = Duration.ofHours(1);

  /// A task that has run for this long shows that its node works for the slot.
  static final Duration STABLE = Duration.ofMinutes(5);

  /// A task that has run for less than this may still be part of a crash loop.
  static final Duration UNPROVEN = Duration.ofSeconds(30);

  /// Maximum nodes in a record. The oldest is dropped first.
  static final int NODES_MAX = 16;

  private SlotFailures() {}

  /// Returns the record for the successor of a task that has ended on its own.
  public static List<NodeFailures> after(Task ended, Instant now) {
    var record = new ArrayList<>(elsewhere(ended, now));
    if (!hasRunFor(ended, STABLE, Times.instant(ended.getUpdatedAt()))) {
      var earlier =
          recent(ended, now).stream()
              .filter(entry -> entry.getNodeId().equals(ended.getNodeId()))
              .mapToInt(NodeFailures::getCount)
              .sum();
      record.add(
          NodeFailures.newBuilder()
              .setNodeId(ended.getNodeId())
              .setCount(Math.min(REPEATED, earlier + 1))
              .setLastAt(Times.timestamp(now))
              .build());
    }
    return List.copyOf(record.subList(Math.max(0, record.size() - NODES_MAX), record.size()));
  }

  /// Returns the record for the tasks of a new revision: the nodes that a replica has had to leave
  /// in order to run, and on which none runs now. Other failures may be the old revision's fault.
  public static List<NodeFailures> faultsOfNodes(Collection<Task> tasks, Instant now) {
    var byNode = new TreeMap<String, NodeFailures>();
    var running = tasks.stream().filter(TaskStates::isRunning).toList();
    for (var task : running) {
      // A task that was never restarted has its record from the update that created it.
      if (task.getRestarts() == 0 || hasRunFor(task, UNPROVEN, now)) {
        elsewhere(task, now).stream()
            .filter(entry -> entry.getCount() >= REPEATED)
            .forEach(entry -> byNode.put(entry.getNodeId(), entry));
      }
    }
    running.forEach(task -> byNode.remove(task.getNodeId()));
    return byNode.values().stream().limit(NODES_MAX).toList();
  }

  /// Removes recent failures on some nodes from the live tasks, and returns the changed tasks.
  ///
  /// @param after by node id, the time after which failures on the node no longer count
  public static List<Task> forgetting(ClusterState state, Map<String, Instant> after) {
    if (after.isEmpty()) {
      return List.of();
    }
    Predicate<NodeFailures> isForgotten =
        entry ->
            Times.instant(entry.getLastAt())
                .isAfter(after.getOrDefault(entry.getNodeId(), Instant.MAX));
    var changed = new ArrayList<Task>();
    for (var task : state.tasks().values()) {
      if (TaskStates.isLive(task) && task.getFailuresList().stream().anyMatch(isForgotten)) {
        var kept = task.getFailuresList().stream().filter(isForgotten.negate()).toList();
        changed.add(task.toBuilder().clearFailures().addAllFailures(kept).build());
      }
    }
    return changed;
  }

  /// Returns the task's record without its own node.
  private static List<NodeFailures> elsewhere(Task task, Instant now) {
    return recent(task, now).stream()
        .filter(entry -> !entry.getNodeId().equals(task.getNodeId()))
        .toList();
  }

  /// Returns the ids of the nodes that the task should avoid, the latest failure last.
  public static List<String> avoided(Task task, Instant now) {
    return recent(task, now).stream()
        .filter(entry -> entry.getCount() >= REPEATED)
        .map(NodeFailures::getNodeId)
        .toList();
  }

  /// Returns the ids of the nodes that a slot of the service avoids, or that [FailedMoves] bars.
  public static Set<String> nodesOf(ClusterState state, String serviceId, Instant now) {
    var nodeIds = new HashSet<String>();
    for (var task : state.tasksOfService(serviceId)) {
      if (TaskStates.wantsToRun(task)) {
        avoided(task, now).stream()
            .filter(id -> !id.equals(task.getNodeId()))
            .forEach(nodeIds::add);
      } else if (FailedMoves.barsNode(state, task, now)) {
        nodeIds.add(task.getNodeId());
      }
    }
    return nodeIds;
  }

  /// Returns the id of the node on which the task's slot has failed last, or null if the task has
  /// run well since.
  public static @Nullable String failingOn(Task task, Instant now) {
    var record = recent(task, now);
    return record.isEmpty() || (TaskStates.isRunning(task) && hasRunFor(task, UNPROVEN, now))
        ? null
        : record.getLast().getNodeId();
  }

  static boolean hasRunFor(Task task, Duration time, Instant until) {
    return task.hasRunningSince()
        && !Times.instant(task.getRunningSince()).plus(time).isAfter(until);
  }

  private static List<NodeFailures> recent(Task task, Instant now) {
    return task.getFailuresCount() == 0
        ? List.of()
        : task.getFailuresList().stream()
            .filter(entry -> Times.instant(entry.getLastAt()).plus(MEMORY).isAfter(now))
            .toList();
  }
}
