package dev.skein.manager.stack;

import dev.skein.common.time.Times;
import dev.skein.manager.problem.state.Observation;
import dev.skein.manager.problem.state.Problems;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.ProblemType;
import dev.skein.proto.v1.Service;
import java.time.Duration;
import java.util.List;

/// Finds the stops and starts of stacks that wait for long. Pure.
public final class StopStartProblems {
  /// As long as the command waits by default.
  private static final Duration PATIENCE = Duration.ofMinutes(10);

  private StopStartProblems() {}

  public static List<Problem> of(Observation seen) {
    return seen.state().services().values().stream()
        .filter(Service::hasOrder)
        .filter(it -> Times.instant(it.getOrder().getSince()).plus(PATIENCE).isBefore(seen.now()))
        .<Problem>mapMulti((service, found) -> {
          if (service.getStopped() && !StopStartSteps.isDown(seen.state(), service)) {
            found.accept(notEnded(service));
          } else if (service.getStopped() && service.getOrder().getStart()) {
            found.accept(notStarted(service));
          }
        })
        .toList();
  }

  private static Problem notEnded(Service service) {
    var name = service.getSpec().getName();
    var cause =
        "The stop of stack %s waits for the tasks of service %s to end."
            .formatted(service.getOrder().getStack(), name);
    var repair = "\"skein service ps %s\" shows their nodes and errors.".formatted(name);
    return problem(name, cause, repair);
  }

  private static Problem notStarted(Service service) {
    var name = service.getSpec().getName();
    var stack = service.getOrder().getStack();
    var cause =
        "Service %s is still stopped, because the start of stack %s waits for other services."
            .formatted(name, stack);
    var repair =
        "\"skein stack start %s\" shows what it waits for, and \"skein service start %s\" does not wait."
            .formatted(stack, name);
    return problem(name, cause, repair);
  }

  private static Problem problem(String name, String cause, String repair) {
    return Problems.failing(
            ProblemType.PROBLEM_TYPE_REPLICAS_FAILING, "service", name, cause, repair)
        .setService(name)
        .build();
  }
}
