package dev.skein.manager.access.read;

import com.google.protobuf.Message;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.ProblemType;
import dev.skein.state.Kinds;
import java.util.List;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Filters and redacts problems for a caller who is no admin. A type that is not named here is for
/// admins only, unless the problem concerns a service or a stack.
record ProblemScope(ReadScope scope) {
  List<Problem> shown(List<Problem> problems) {
    var seen = problems.stream().filter(this::sees).toList();
    var ids = seen.stream().map(Problem::getId).collect(Collectors.toSet());
    return seen.stream().map(each -> redacted(each, ids.contains(each.getCausedBy()))).toList();
  }

  private boolean sees(Problem problem) {
    if (problem.getKind().equals("stack")) {
      return scope.seesStack(problem.getName());
    }
    if (!problem.getService().isEmpty()) {
      return scope.sees(scope.state().serviceByName(problem.getService()));
    }
    return switch (problem.getType()) {
      // These name only nodes, which every user sees.
      case PROBLEM_TYPE_QUORUM_LOST,
          PROBLEM_TYPE_QUORUM_WITHOUT_RESERVE,
          PROBLEM_TYPE_TWO_MANAGERS,
          PROBLEM_TYPE_CLUSTER_COPY,
          PROBLEM_TYPE_NODE_DOWN,
          PROBLEM_TYPE_MANAGER_UNREACHABLE,
          PROBLEM_TYPE_PROMOTION_STUCK,
          PROBLEM_TYPE_NODE_MEMORY,
          PROBLEM_TYPE_NODE_CERTIFICATE,
          PROBLEM_TYPE_PROXY_DOWN ->
          scope.sees(Kinds.NODE, "", "");
      case PROBLEM_TYPE_DISK_FILLING,
          PROBLEM_TYPE_CLOCK_WRONG,
          PROBLEM_TYPE_RUNTIME_DOWN,
          PROBLEM_TYPE_LAN_DOWN,
          PROBLEM_TYPE_PORT_RESERVED,
          PROBLEM_TYPE_ENCRYPTION_FAILING,
          PROBLEM_TYPE_ENCRYPTION_UNDECIDED,
          PROBLEM_TYPE_PEERS_UNREACHED,
          PROBLEM_TYPE_NODE_SICK,
          PROBLEM_TYPE_NODE_COPIED,
          PROBLEM_TYPE_MANAGER_REPLACED,
          PROBLEM_TYPE_FLOATING_ADDRESS,
          PROBLEM_TYPE_IMAGES_ACCUMULATING,
          PROBLEM_TYPE_IMAGE_COPIES ->
          scope.seesAll();
      default -> false;
    };
  }

  private Problem redacted(Problem problem, boolean seesCause) {
    var shown = problem.toBuilder().setCausedBy(seesCause ? problem.getCausedBy() : "");
    var about = about(problem);
    var cause = scope.sentence(about == null ? problem : about, problem.getCause());
    if (problem.getType() == ProblemType.PROBLEM_TYPE_BACKUP_FAILED) {
      // The reason may quote a command's output, and only an admin can repair it.
      cause = cause.replaceFirst(": .*", ".");
      shown.setRepair(problem.getRepair().replaceFirst("\\. .*", "."));
    }
    if (problem.getType() == ProblemType.PROBLEM_TYPE_TASK_BLOCKED && !scope.seesAll()) {
      // The target may belong to another stack.
      cause = cause.replaceFirst(" of service \\S+$", " of a service.");
    }
    return shown.setCause(cause).setText(cause + " " + shown.getRepair()).build();
  }

  private @Nullable Message about(Problem problem) {
    return problem.getKind().equals("stack")
        ? scope.state().byName(Kinds.STACK, problem.getName())
        : scope.state().serviceByName(problem.getService());
  }
}
