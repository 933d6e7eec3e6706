package dev.skein.manager.node.query;

import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_CLOCK_WRONG;
import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_RUNTIME_DOWN;

import dev.skein.manager.node.NodeNames;
import dev.skein.manager.plan.RecordedWait;
import dev.skein.manager.problem.state.Observation;
import dev.skein.manager.problem.state.ProblemRecords;
import dev.skein.manager.problem.state.Problems;
import dev.skein.model.container.ContainerSettingRules;
import dev.skein.model.node.ClockSkew;
import dev.skein.model.node.NodeStates;
import dev.skein.model.service.Defaults;
import dev.skein.model.service.RuntimeKind;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Capability;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeOutlook;
import dev.skein.proto.v1.NodeStats;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.Task;
import dev.skein.state.ClusterState;
import dev.skein.state.SpecRevisions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;

/// Finds the problems of the nodes' hosts: disks that fill, wrong clocks, and a containerd that
/// does not answer.
public final class HostProblems {
  private HostProblems() {}

  public static List<Problem> of(Observation seen) {
    var nodes =
        seen.state().nodes().values().stream().filter(node -> !NodeStates.isDown(node)).toList();
    Function<Node, NodeOutlook> outlooks =
        node ->
            seen.stats().getOrDefault(node.getId(), NodeStats.getDefaultInstance()).getOutlook();
    var problems = new ArrayList<Problem>();
    for (var node : nodes) {
      var outlook = outlooks.apply(node);
      if (outlook.getDisksCount() > 0) {
        problems.add(DiskProblem.of(seen.state(), node, outlook.getDisksList()));
      }
      containerd(seen.state(), node, outlook).ifPresent(problems::add);
      if (NodeStates.isRestarting(node)) {
        // It reports nothing now, which is no recovery.
        ProblemRecords.reported(seen.state()).stream()
            .filter(
                each -> each.getKind().equals("node") && each.getName().equals(NodeNames.of(node)))
            .forEach(problems::add);
      }
    }
    var timed = nodes.stream().filter(node -> outlooks.apply(node).hasClockAheadMillis()).toList();
    problems.addAll(
        clocks(timed, outlooks.andThen(it -> Duration.ofMillis(it.getClockAheadMillis()))));
    return problems;
  }

  private static Optional<Problem> containerd(ClusterState state, Node node, NodeOutlook outlook) {
    var reason = lack(node, RuntimeKind.CONTAINER);
    // A node that has lost its address gives that reason for all its runtimes.
    if (reason.isEmpty() || reason.equals(lack(node, RuntimeKind.PROCESS))) {
      return Optional.empty();
    }
    var hasTasks =
        state.tasksOfNode(node.getId()).stream()
            .anyMatch(task -> TaskStates.isPlaced(task) && needsContainerd(state, task));
    var isNeeded =
        outlook.getUsedContainerd()
            && NodeStates.isActive(node)
            && state.tasks().values().stream()
                .anyMatch(task -> TaskStates.isLive(task) && needsContainerd(state, task));
    if (!hasTasks && !isNeeded) {
      return Optional.empty();
    }
    var name = NodeNames.of(node);
    var cause = "Node %s can't start or stop containers: %s.".formatted(name, reason);
    var command =
        reason.equals(ContainerSettingRules.APPARMOR_MISSING)
            ? "Install the package apparmor"
            : "Run \"systemctl restart containerd\"";
    var repair = "%s on %s; containers keep running.".formatted(command, name);
    return Optional.of(
        Problems.failing(PROBLEM_TYPE_RUNTIME_DOWN, "node", name, cause, repair).build());
  }

  /// Why a runtime is not available; empty if it is.
  private static String lack(Node node, RuntimeKind runtime) {
    return node.getDescription().getCapabilitiesList().stream()
        .filter(each -> each.getName().equals(runtime.id()) && !each.getAvailable())
        .map(Capability::getReason)
        .findAny()
        .orElse("");
  }

  private static boolean needsContainerd(ClusterState state, Task task) {
    var revision = SpecRevisions.of(state, task);
    return revision != null
        && !Defaults.runtime(revision.getTask()).equals(RuntimeKind.PROCESS.id());
  }

  /// Compares each clock with the managers', as the doctor does. If most nodes differ from the
  /// managers in the same direction, the managers' clocks are the cause.
  private static List<Problem> clocks(List<Node> nodes, Function<Node, Duration> aheadOfLeader) {
    var managers = nodes.stream().filter(Node::hasManagerStatus).toList();
    if (managers.isEmpty()) {
      return List.of();
    }
    Function<Node, Duration> ahead =
        node ->
            ClockSkew.median(
                managers.stream()
                    .map(aheadOfLeader)
                    .map(aheadOfLeader.apply(node)::minus)
                    .toList());
    var wrong = nodes.stream().filter(node -> ClockSkew.isWrong(ahead.apply(node))).toList();
    var behind = wrong.stream().filter(node -> ahead.apply(node).isNegative()).count();
    var problems = new ArrayList<Problem>();
    if (2 * Math.max(behind, wrong.size() - behind) > nodes.size()) {
      var theirs = ClockSkew.median(wrong.stream().map(ahead).toList()).negated();
      managers.stream()
          .filter(manager -> !wrong.contains(manager))
          .forEach(manager -> problems.add(clock(manager, theirs, "most other nodes'").build()));
    }
    var cause = problems.isEmpty() ? "" : problems.getFirst().getId();
    for (var node : wrong) {
      problems.add(clock(node, ahead.apply(node), "the managers'").setCausedBy(cause).build());
    }
    return problems;
  }

  private static Problem.Builder clock(Node node, Duration ahead, String others) {
    var name = NodeNames.of(node);
    var cause = "The clock of node %s is %s %s.".formatted(name, ClockSkew.text(ahead), others);
    var repair = "Run \"timedatectl set-ntp true\" on all nodes.";
    return ahead.abs().compareTo(RecordedWait.AHEAD_MAX) > 0
        ? Problems.failing(PROBLEM_TYPE_CLOCK_WRONG, "node", name, cause, repair)
        : Problems.degraded(PROBLEM_TYPE_CLOCK_WRONG, "node", name, cause, repair);
  }
}
