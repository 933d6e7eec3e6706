package dev.skein.manager.vm.query;

import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_GUEST_SILENT;

import dev.skein.manager.problem.state.Observation;
import dev.skein.manager.problem.state.Problems;
import dev.skein.manager.service.query.ServiceCondition;
import dev.skein.manager.vm.state.GuestSilence;
import dev.skein.proto.v1.Problem;
import java.util.ArrayList;
import java.util.List;

/// Finds the services that have a silent guest. Pure.
public final class GuestProblems {
  private GuestProblems() {}

  public static List<Problem> of(Observation seen) {
    var found = new ArrayList<Problem>();
    for (var service : seen.state().services().values()) {
      var silent = GuestSilence.all(seen.state(), service);
      if (!silent.isEmpty()) {
        var name = service.getSpec().getName();
        var first = silent.getFirst();
        var count =
            silent.size() == 1 ? "" : " In all, %d guests are silent.".formatted(silent.size());
        found.add(
            Problems.degraded(
                    PROBLEM_TYPE_GUEST_SILENT,
                    "service",
                    name,
                    first.sentence() + count,
                    first.repair())
                .setService(name)
                .setCondition(new ServiceCondition(seen.state(), service, seen.now()).condition)
                .build());
      }
    }
    return found;
  }
}
