package dev.skein.manager.stack.query;

import static dev.skein.proto.v1.DeploymentState.DEPLOYMENT_STATE_FAILED;
import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_DEPLOYMENT_FAILED;
import static dev.skein.proto.v1.StackServiceState.STACK_SERVICE_STATE_FAILED;
import static dev.skein.proto.v1.StackServiceState.STACK_SERVICE_STATE_STARTING;

import dev.skein.common.text.UserText;
import dev.skein.common.time.Times;
import dev.skein.manager.problem.state.Observation;
import dev.skein.manager.problem.state.Problems;
import dev.skein.manager.stack.StackViews;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.model.stack.CommitText;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.Stack;
import dev.skein.proto.v1.StackRevision;
import dev.skein.proto.v1.StackServiceStatus;
import dev.skein.state.Kinds;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;

/// Finds the stacks whose last deployment has failed, also if it was rolled back. Pure.
public final class StackProblems {
  private static final int SUBJECT_CHARACTERS_MAX = 72;
  private static final int MESSAGE_CHARACTERS_MAX = 100;

  private StackProblems() {}

  public static List<Problem> of(Observation seen) {
    return seen.state().objects(Kinds.STACK).values().stream()
        .flatMap(stack -> of(stack, seen.now()))
        .toList();
  }

  private static Stream<Problem> of(Stack stack, Instant now) {
    var name = stack.getSpec().getName();
    var latest = Stacks.latest(stack);
    var repair = "Read \"skein stack logs %s\", and deploy again".formatted(name);
    if (latest.getState() == DEPLOYMENT_STATE_FAILED) {
      var orBack =
          StackViews.rollbackRevision(stack) > 0
              ? ", or run \"skein stack rollback " + name + "\"."
              : ".";
      var cause = cause(name, latest, "failed");
      return Stream.of(
          Problems.failing(PROBLEM_TYPE_DEPLOYMENT_FAILED, "stack", name, cause, repair + orBack)
              .setService(failedService(latest))
              .build());
    }
    if (now.isAfter(Times.instant(latest.getCreatedAt()).plus(Problems.UNDONE_SHOWN))) {
      return Stream.empty();
    }
    return stack.getRevisionsList().stream()
        .filter(each -> each.getRollbackRevision() == latest.getNumber())
        .map(undone ->
            Problems.degraded(
                    PROBLEM_TYPE_DEPLOYMENT_FAILED,
                    "stack",
                    name,
                    cause(name, undone, "failed and is rolled back"),
                    repair + ".")
                .setService(failedService(undone))
                .build());
  }

  private static String cause(String stack, StackRevision revision, String outcome) {
    return "Revision %d of stack %s%s %s: %s."
        .formatted(revision.getNumber(), stack, origin(revision), outcome, revision.getMessage());
  }

  /// Names the commit and the message briefly, so that the cause has room for the failure.
  private static String origin(StackRevision revision) {
    var text = "";
    if (revision.hasCommit()) {
      var subject = UserText.shortened(revision.getCommit().getSubject(), SUBJECT_CHARACTERS_MAX);
      var commit = revision.getCommit().toBuilder().setSubject(subject).build();
      text = " from commit " + CommitText.withSubject(commit);
    }
    var message = UserText.shortened(revision.getUserMessage(), MESSAGE_CHARACTERS_MAX);
    return message.isEmpty() ? text : text + " with the message \"" + message + "\"";
  }

  /// Returns the service that has failed, or else one that was still starting at the timeout.
  private static String failedService(StackRevision revision) {
    return Stream.of(STACK_SERVICE_STATE_FAILED, STACK_SERVICE_STATE_STARTING)
        .flatMap(state -> revision.getServicesList().stream().filter(it -> it.getState() == state))
        .sorted(Comparator.comparing(it -> it.getMessage().isEmpty()))
        .map(StackServiceStatus::getName)
        .findFirst()
        .orElse("");
  }
}
