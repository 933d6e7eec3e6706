package dev.skein.manager.floating.query;

import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_FLOATING_ADDRESS;

import dev.skein.common.time.Times;
import dev.skein.manager.floating.state.ClusterFloating;
import dev.skein.manager.node.NodeNames;
import dev.skein.manager.problem.state.Observation;
import dev.skein.manager.problem.state.Problems;
import dev.skein.manager.service.state.JobRuns;
import dev.skein.model.node.NodeStates;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Problem;
import dev.skein.state.ClusterState;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

/// Finds out whether visitors can't reach the floating address. Pure.
public final class FloatingProblems {
  /// How long the job may take before that is a problem.
  private static final Duration JOB_PATIENCE = Duration.ofMinutes(1);

  private static final int REFUSALS_SHOWN = 3;

  private FloatingProblems() {}

  public static List<Problem> of(Observation seen) {
    var state = seen.state();
    var settings = ClusterFloating.settings(state);
    if (settings.getAddress().isEmpty()) {
      return List.of();
    }
    if (!ClusterFloating.isHeld(state)) {
      return problem(
          state,
          "No node holds the floating address %s.%s".formatted(settings.getAddress(), why(state)),
          "It needs a ready, active node that serves routes and can run its job: see \"skein node"
              + " ls\". Or choose another with \"skein swarm update --floating-address ADDRESS\".");
    }
    return settings.getJob().isEmpty() ? List.of() : ofJob(state, settings.getJob(), seen.now());
  }

  private static String why(ClusterState state) {
    return state.nodes().values().stream()
        .filter(node -> !NodeStates.isDown(node))
        .map(node -> Map.entry(NodeNames.of(node), ClusterFloating.report(state, node)))
        .filter(said -> !said.getValue().getRefusal().isEmpty())
        .map(said -> " Node %s can't: %s.".formatted(said.getKey(), said.getValue().getRefusal()))
        .sorted()
        .limit(REFUSALS_SHOWN)
        .collect(Collectors.joining());
  }

  private static List<Problem> ofJob(ClusterState state, String name, Instant now) {
    var job = ClusterFloating.job(state);
    if (job == null) {
      return problem(
          state,
          "Service %s can't be the job of the floating address: %s."
              .formatted(name, ClusterFloating.jobFault(state, name)),
          "Create or start the job, or name another with \"skein swarm update"
              + " --floating-address-job SERVICE\".");
    }
    var run =
        state.tasksOfService(job.getId()).stream()
            .filter(task -> JobRuns.isPresent(job, task))
            .toList();
    var hasFailed = run.stream().anyMatch(TaskStates::hasFailed);
    var due = Times.instant(job.getJobStatus().getLastExecution()).plus(JOB_PATIENCE);
    if (run.stream().anyMatch(JobRuns::isComplete) || (!hasFailed && now.isBefore(due))) {
      return List.of();
    }
    var outcome = hasFailed ? "failed" : "not completed";
    return problem(
        state,
        "Job %s has %s on node %s, so the floating address may lead elsewhere."
            .formatted(name, outcome, ClusterFloating.holder(state).getNodeName()),
        "Read \"skein service logs %1$s\", and repeat it with \"skein service update --force %1$s\"."
            .formatted(name));
  }

  private static List<Problem> problem(ClusterState state, String cause, String repair) {
    var address = ClusterFloating.settings(state).getAddress();
    return List.of(
        Problems.failing(PROBLEM_TYPE_FLOATING_ADDRESS, "cluster", address, cause, repair).build());
  }
}
