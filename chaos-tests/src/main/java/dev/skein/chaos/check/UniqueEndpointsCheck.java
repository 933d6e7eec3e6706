package dev.skein.chaos.check;

import dev.skein.chaos.check.ClusterSnapshot.TaskView;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Checks that no two running, wanted tasks shared an address or a host port in any snapshot. Used
/// by one thread.
public final class UniqueEndpointsCheck {
  /// This check's name in verdicts.
  public static final String CHECK = "endpoints-unique";

  private Verdict.@Nullable Violated violation;
  private long glimpses;
  private long endpoints;

  /// Checks one snapshot.
  public void observe(ClusterSnapshot snapshot) {
    glimpses++;
    Map<String, TaskView> holders = new HashMap<>();
    for (var task : snapshot.tasks()) {
      if (!task.isWanted() || !task.runs()) {
        continue;
      }
      for (var endpoint : task.endpoints()) {
        endpoints++;
        var other = holders.put(endpoint, task);
        if (other != null && violation == null) {
          violation =
              new Verdict.Violated(
                  CHECK, endpoint + " is two tasks'", List.of(other.toString(), task.toString()));
        }
      }
    }
  }

  /// The verdict so far.
  public Verdict verdict() {
    if (violation != null) {
      return violation;
    }
    if (endpoints == 0) {
      return new Verdict.Undecided(
          CHECK,
          glimpses == 0 ? "nobody looked" : "none of the tasks that were seen had an endpoint");
    }
    return new Verdict.Held(CHECK, Map.of("glimpses", glimpses, "endpoints", endpoints));
  }
}
