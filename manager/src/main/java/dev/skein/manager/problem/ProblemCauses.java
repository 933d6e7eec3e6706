package dev.skein.manager.problem;

import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_GUEST_SILENT;
import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_JOB_FAILED;
import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_NODE_DOWN;
import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_REPLICAS_FAILING;
import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_ROUTE_UNANSWERED;
import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_UPDATE_FAILED;

import dev.skein.manager.problem.state.Problems;
import dev.skein.proto.v1.Condition;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.ProblemType;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Links each problem to the problem from which it follows. Pure.
final class ProblemCauses {
  private final Map<String, Problem> byId = new LinkedHashMap<>();
  private final Map<List<?>, Problem> byService = new HashMap<>();

  private ProblemCauses(List<Problem> problems) {
    for (var problem : problems) {
      byId.putIfAbsent(problem.getId(), problem);
      if (!problem.getService().isEmpty()) {
        byService.putIfAbsent(List.of(problem.getType(), problem.getService()), problem);
      }
    }
  }

  /// Returns each id's first problem, with the causes first and the worst first. Afterwards
  /// `caused_by` names a listed problem that has no cause itself, so a finder may name a cause
  /// without knowing whether it exists.
  static List<Problem> linked(List<Problem> problems) {
    var causes = new ProblemCauses(problems);
    var linked = causes.byId.values().stream().map(causes::withRoot).toList();
    var roots = new HashSet<String>();
    linked.forEach(each -> roots.add(each.getCausedBy()));
    return linked.stream().sorted(order(roots)).toList();
  }

  private static Comparator<Problem> order(Set<String> roots) {
    return Comparator.comparing((Problem each) -> !each.getCausedBy().isEmpty())
        .thenComparing(each -> !roots.contains(each.getId()))
        .thenComparing(each -> each.getCondition() != Condition.CONDITION_FAILING)
        .thenComparingInt(Problem::getTypeValue)
        .thenComparing(Problem::getName);
  }

  private Problem withRoot(Problem problem) {
    var visited = new HashSet<>(Set.of(problem.getId()));
    var root = "";
    for (var cause = cause(problem); cause != null; cause = cause(cause)) {
      root = cause.getId();
      if (!visited.add(root)) {
        // Problems that name each other all count as causes.
        return problem.toBuilder().clearCausedBy().build();
      }
    }
    return problem.toBuilder().setCausedBy(root).build();
  }

  private @Nullable Problem cause(Problem problem) {
    var named = byId.get(problem.getCausedBy());
    if (named != null) {
      return named;
    }
    return switch (problem.getType()) {
      case PROBLEM_TYPE_NODE_DOWN -> null;
      case PROBLEM_TYPE_UPDATE_FAILED, PROBLEM_TYPE_ROUTE_UNANSWERED, PROBLEM_TYPE_PORT_REFUSES ->
          ofService(problem, PROBLEM_TYPE_REPLICAS_FAILING, PROBLEM_TYPE_GUEST_SILENT);
      case PROBLEM_TYPE_ROUTE_ERRORS ->
          ofService(
              problem,
              PROBLEM_TYPE_REPLICAS_FAILING,
              PROBLEM_TYPE_GUEST_SILENT,
              PROBLEM_TYPE_ROUTE_UNANSWERED);
      case PROBLEM_TYPE_DEPLOYMENT_FAILED ->
          ofService(
              problem,
              PROBLEM_TYPE_REPLICAS_FAILING,
              PROBLEM_TYPE_GUEST_SILENT,
              PROBLEM_TYPE_JOB_FAILED,
              PROBLEM_TYPE_ROUTE_UNANSWERED,
              PROBLEM_TYPE_UPDATE_FAILED);
      default ->
          problem.getKind().equals("node")
              ? byId.get(Problems.id(PROBLEM_TYPE_NODE_DOWN, problem.getName()))
              : null;
    };
  }

  /// Returns the problem of the same service that has the first of these types.
  private @Nullable Problem ofService(Problem problem, ProblemType... types) {
    return Stream.of(types)
        .map(type -> byService.get(List.of(type, problem.getService())))
        .filter(Objects::nonNull)
        .findFirst()
        .orElse(null);
  }
}
