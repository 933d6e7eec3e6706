package dev.skein.manager.stack;

import dev.skein.common.time.Times;
import dev.skein.manager.problem.state.Observation;
import dev.skein.manager.problem.state.Problems;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.ProblemType;
import dev.skein.proto.v1.Service;
import java.time.Duration;
import java.util.List;

/// Finds the starts of stacks that have left services stopped for long. Pure.
public final class StopStartProblems {
  /// As long as the command waits by default.
  private static final Duration PATIENCE = Duration.ofMinutes(10);

  private StopStartProblems() {}

  public static List<Problem> of(Observation seen) {
    return seen.state().services().values().stream()
        .filter(service -> service.getStopped() && service.getOrder().getStart())
        .filter(it -> Times.instant(it.getOrder().getSince()).plus(PATIENCE).isBefore(seen.now()))
        .map(StopStartProblems::problem)
        .toList();
  }

  private static Problem problem(Service service) {
    var name = service.getSpec().getName();
    var stack = service.getOrder().getStack();
    var cause =
        "Service %s is still stopped, because the start of stack %s waits for other services."
            .formatted(name, stack);
    var repair =
        "\"skein stack start %s\" shows what it waits for, and \"skein service start %s\" does not wait."
            .formatted(stack, name);
    return Problems.failing(
            ProblemType.PROBLEM_TYPE_REPLICAS_FAILING, "service", name, cause, repair)
        .setService(name)
        .build();
  }
}
