package dev.skein.chaos.gate;

import dev.skein.chaos.check.UniqueSlotsCheck;
import dev.skein.chaos.check.UniqueSlotsCheck.Overlap;
import dev.skein.chaos.gate.GatePlan.Step;
import dev.skein.chaos.lab.LabNode;
import dev.skein.chaos.lab.TestLab;
import dev.skein.chaos.workload.TaskMonitor;
import dev.skein.cli.format.Json;
import dev.skein.proto.v1.ProblemType;
import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/// Decides which nodes may keep replaced tasks during a row, and traces each overlap of a slot's
/// tasks to its row. Used by one thread.
final class SlotOverlaps {
  /// How long a replaced task may run on once its node is free to return. After a partition, TCP
  /// may pause for 15 s before it tries to connect again. The agent pauses for up to 4 s, and gives
  /// each of three managers up to 3 s. The task then has a grace period of 1 s. A new daemon has
  /// none of these pauses, and must start within the same time.
  static final Duration MAX = Duration.ofSeconds(30);

  /// A leader may keep its place under these faults, while any node loses its session.
  private static final Set<String> BAD_LINKS = Set.of("loss", "rate", "delay");

  private final TestLab lab;
  private final TaskMonitor monitor;
  private final long beginNanos;
  private final Map<String, String> hostnames = new HashMap<>();

  /// @param beginNanos the zero of the timeline
  SlotOverlaps(TestLab lab, TaskMonitor monitor, long beginNanos) throws IOException {
    this.lab = lab;
    this.monitor = monitor;
    this.beginNanos = beginNanos;
    for (var node : lab.list("/nodes")) {
      hostnames.put(Json.text(node, "ID"), Json.text(node, "Description.Hostname"));
    }
  }

  /// Whether the gate itself keeps a node from the leader, for as long as it awaits an alert.
  static boolean keepsAway(Step step, List<String> targets, String node, boolean isWorker) {
    var row = step.row();
    if (StandbyRows.includes(row)) {
      // The fault chooses further workers itself.
      return isWorker || targets.contains(node);
    }
    return step.checked()
        && row.expects() instanceof Expectation.Raises raises
        && raises.types().contains(ProblemType.PROBLEM_TYPE_NODE_DOWN)
        && (targets.contains(node)
            || node.equals(step.optionsAt(targets.getFirst()).get("peers"))
            || BAD_LINKS.contains(row.fault()));
  }

  /// Stops the clock for the replaced tasks of the nodes that a step keeps away.
  void excuse(Step step, List<LabNode> targets) {
    var names = targets.stream().map(LabNode::name).toList();
    var away = new HashMap<>(hostnames);
    away.values().removeIf(node -> !keepsAway(step, names, node, !lab.node(node).isManager()));
    monitor.checks().setAway(away.keySet());
  }

  /// Starts the clock for all nodes.
  void excuseNone() {
    monitor.checks().setAway(Set.of());
  }

  /// Writes the overlaps since the last call into the timeline. A violation breaks the row.
  void judge(Row row, Matrix matrix) {
    for (var overlap : monitor.checks().takeOverlaps()) {
      var service = monitor.serviceName(overlap.tasks().getFirst().service());
      var text = describe(overlap, service, hostnames, beginNanos);
      if (overlap.violates()) {
        matrix.problem(row, UniqueSlotsCheck.CHECK + ": " + text);
      } else {
        lab.note("   " + text);
      }
    }
  }

  static String describe(
      Overlap overlap, String service, Map<String, String> hostnames, long beginNanos) {
    var tasks =
        overlap.tasks().stream()
            .map(task ->
                "%s on %s (%s, desired %s)"
                    .formatted(
                        task.id(),
                        hostnames.getOrDefault(task.node(), task.node()),
                        task.state(),
                        task.desired()))
            .collect(Collectors.joining(" and "));
    return "%s.%d had %s from second %d to %d, of which %d ms count against the limit of %d"
        .formatted(
            service,
            overlap.tasks().getFirst().slot(),
            tasks,
            Duration.ofNanos(overlap.fromNanos() - beginNanos).toSeconds(),
            Duration.ofNanos(overlap.toNanos() - beginNanos).toSeconds(),
            overlap.counted().toMillis(),
            MAX.toMillis());
  }
}
