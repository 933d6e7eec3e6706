package dev.skein.node.support;

import dev.skein.manager.problem.state.Problems;
import dev.skein.manager.service.state.ServiceStates;
import dev.skein.proto.v1.Condition;
import dev.skein.proto.v1.Diagnosis.Finding;
import dev.skein.proto.v1.Diagnosis.Severity;
import dev.skein.proto.v1.Problem;
import dev.skein.state.ClusterState;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/// Turns the list of problems into the doctor's findings. Pure.
final class ProblemFindings {
  /// The maximum number of problems that one check explains.
  private static final int SHOWN_MAX = 10;

  private ProblemFindings() {}

  static List<Finding> of(ClusterState state, List<Problem> problems) {
    var byCheck =
        problems.stream()
            .flatMap(problem -> finding(state, problem))
            .sorted(Comparator.comparing(Finding::getSeverity))
            .collect(
                Collectors.groupingBy(Finding::getCheck, LinkedHashMap::new, Collectors.toList()));
    var findings = new ArrayList<Finding>();
    for (var all : byCheck.values()) {
      all.stream().limit(SHOWN_MAX).forEach(findings::add);
      if (all.size() > SHOWN_MAX) {
        var more = "%d more problems. See \"skein alert ls\".".formatted(all.size() - SHOWN_MAX);
        findings.add(all.get(SHOWN_MAX).toBuilder().setDetail(more).build());
      }
    }
    return findings;
  }

  private static Stream<Finding> finding(ClusterState state, Problem problem) {
    var isFailing = problem.getCondition() == Condition.CONDITION_FAILING;
    return switch (problem.getType()) {
      // The doctor has checks of its own for these, which see more and need no leader.
      case PROBLEM_TYPE_QUORUM_LOST,
          PROBLEM_TYPE_QUORUM_WITHOUT_RESERVE,
          PROBLEM_TYPE_TWO_MANAGERS,
          PROBLEM_TYPE_MANAGER_UNREACHABLE,
          PROBLEM_TYPE_NODE_DOWN,
          PROBLEM_TYPE_NODE_CERTIFICATE,
          PROBLEM_TYPE_CLOCK_WRONG,
          PROBLEM_TYPE_RUNTIME_DOWN,
          PROBLEM_TYPE_UPGRADE_STOPPED,
          PROBLEM_TYPE_BACKUP_MISSING,
          PROBLEM_TYPE_IMAGE_COPIES ->
          Stream.empty();
      case PROBLEM_TYPE_REPLICAS_FAILING ->
          finding("services", problem, isFailing && hasVisitors(state, problem));
      case PROBLEM_TYPE_JOB_FAILED, PROBLEM_TYPE_JOB_STUCK -> finding("services", problem, false);
      // These outlast the trouble. Whatever is still wrong has a finding of its own.
      case PROBLEM_TYPE_MEMORY_KILLS, PROBLEM_TYPE_UPDATE_FAILED, PROBLEM_TYPE_DEPLOYMENT_FAILED ->
          finding("services", problem, Severity.SEVERITY_SKIPPED);
      // Most blocked connections are harmless probes.
      case PROBLEM_TYPE_TASK_BLOCKED -> finding("services", problem, Severity.SEVERITY_SKIPPED);
      case PROBLEM_TYPE_MANAGER_REPLACED ->
          finding("autopilot", problem, Severity.SEVERITY_SKIPPED);
      case PROBLEM_TYPE_FAILED_OVER -> finding("failovers", problem, Severity.SEVERITY_SKIPPED);
      case PROBLEM_TYPE_PROXY_DOWN,
          PROBLEM_TYPE_ROUTE_UNANSWERED,
          PROBLEM_TYPE_ROUTE_ERRORS,
          PROBLEM_TYPE_ROUTE_CERTIFICATE ->
          finding("routes", problem, isFailing);
      case PROBLEM_TYPE_BACKUP_FAILED ->
          finding(problem.getService().isEmpty() ? "backup" : "volume backups", problem, true);
      case PROBLEM_TYPE_PORT_RESERVED -> finding("reserved ports", problem, false);
      case PROBLEM_TYPE_REPOSITORY_FAILING -> finding("repositories", problem, true);
      case PROBLEM_TYPE_VOLUME_JOB_STUCK -> finding("volume jobs", problem, false);
      default -> finding(Problems.word(problem.getType()).replace('-', ' '), problem, isFailing);
    };
  }

  private static Stream<Finding> finding(String check, Problem problem, boolean fails) {
    return finding(
        check, problem, fails ? Severity.SEVERITY_UNSPECIFIED : Severity.SEVERITY_WARNING);
  }

  private static Stream<Finding> finding(String check, Problem problem, Severity severity) {
    var finding = Findings.failure(check, problem.getText()).toBuilder();
    return Stream.of(finding.setSeverity(severity).setProblemId(problem.getId()).build());
  }

  private static boolean hasVisitors(ClusterState state, Problem problem) {
    var service = state.serviceByName(problem.getService());
    return service != null && ServiceStates.hasVisitors(service);
  }
}
