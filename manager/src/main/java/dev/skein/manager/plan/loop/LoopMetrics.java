package dev.skein.manager.plan.loop;

import dev.skein.metrics.LatencyHistogram;
import dev.skein.metrics.Metrics;
import dev.skein.proto.v1.ChangeSet;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.state.Commit;
import dev.skein.state.WatchEvent;
import java.time.Instant;
import java.util.List;
import java.util.function.LongSupplier;

/// Measures a manager's control loops, over all its terms. Thread-safe.
public final class LoopMetrics {
  private final LongSupplier nanoTime;
  private final LatencyHistogram rounds = new LatencyHistogram();
  private final LatencyHistogram placements = new LatencyHistogram();

  /// @param nanoTime a monotonic clock in nanoseconds
  public LoopMetrics(LongSupplier nanoTime) {
    this.nanoTime = nanoTime;
  }

  /// Runs and times a round.
  List<ChangeSet> round(ControlCore core, Instant now) {
    var began = nanoTime.getAsLong();
    var sets = core.plan(now);
    rounds.addNanos(nanoTime.getAsLong() - began);
    return sets;
  }

  /// Counts the placements of a commit. Plans would not do: some are never committed.
  void observe(WatchEvent event) {
    if (event instanceof Commit commit) {
      for (var change : commit.changes()) {
        if (change.after() instanceof Task task
            && isAssigned(task)
            && !(change.before() instanceof Task before && isAssigned(before))) {
          placements.add(task.getCreatedAt(), task.getUpdatedAt());
        }
      }
    }
  }

  private static boolean isAssigned(Task task) {
    return task.getStatus().getState() == TaskState.TASK_STATE_ASSIGNED;
  }

  /// Reports rounds and placements.
  public void report(Metrics metrics) {
    metrics.histogram(
        "skein_planner_round_duration_seconds",
        "Duration of a scheduling and orchestration pass.",
        rounds);
    metrics.histogram(
        "skein_placement_delay_seconds", "Time from task creation to node assignment.", placements);
  }
}
