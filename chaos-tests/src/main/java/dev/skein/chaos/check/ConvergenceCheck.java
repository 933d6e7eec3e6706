package dev.skein.chaos.check;

import java.util.ArrayList;
import java.util.Map;

/// Checks that each service runs the desired number of tasks, and no others. Callers repeat the
/// check until it holds or time runs out.
public final class ConvergenceCheck {
  /// This check's name in verdicts.
  public static final String CHECK = "converged";

  private ConvergenceCheck() {}

  /// Checks one snapshot.
  public static Verdict check(ClusterSnapshot snapshot) {
    var wrong = new ArrayList<String>();
    var running = 0L;
    for (var service : snapshot.services()) {
      var tasks =
          snapshot.tasks().stream().filter(task -> task.service().equals(service.id())).toList();
      var good = tasks.stream().filter(task -> task.isWanted() && task.runs()).count();
      running += good;
      if (good != service.desired()) {
        wrong.add("%s: %d of %d run".formatted(service.name(), good, service.desired()));
      }
      for (var task : tasks) {
        // Ignore ended tasks that are still wanted: their replacements are counted.
        if (task.runs() != task.isWanted() && (task.runs() || !task.hasEnded())) {
          wrong.add(
              "%s: task %s of %s on %s is %s and shall be %s"
                  .formatted(
                      service.name(),
                      task.id(),
                      task.place(),
                      task.node(),
                      task.state(),
                      task.desired()));
        }
      }
    }
    return wrong.isEmpty()
        ? new Verdict.Held(
            CHECK, Map.of("services", (long) snapshot.services().size(), "tasks", running))
        : new Verdict.Violated(CHECK, "what runs is not what is wanted", wrong);
  }
}
