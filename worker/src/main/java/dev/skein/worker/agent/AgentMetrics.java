package dev.skein.worker.agent;

import dev.skein.metrics.LabeledCounter;
import dev.skein.metrics.LatencyHistogram;
import dev.skein.metrics.Metrics;
import dev.skein.model.task.TaskStates;
import dev.skein.worker.agent.task.WorkerTask;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.atomic.LongAdder;
import org.jspecify.annotations.Nullable;

/// Counts an agent's sessions and the steps of its tasks. The agent's thread counts; any thread may
/// report.
public final class AgentMetrics {
  private final LongAdder sessions = new LongAdder();
  private final LongAdder starts = new LongAdder();
  private final LabeledCounter ends =
      new LabeledCounter("state", "complete", "shutdown", "failed", "rejected");
  private final Map<String, LatencyHistogram> phases =
      Map.of(
          "prepare",
          new LatencyHistogram(),
          "start",
          new LatencyHistogram(),
          "health",
          new LatencyHistogram());

  /// When each starting task began its phase.
  private final Map<String, Long> sinceNanos = new HashMap<>();

  AgentMetrics() {}

  void sessionBegan() {
    sessions.increment();
  }

  /// Notes a task's step; `before` is null for a task that is new or was taken over.
  void moved(@Nullable WorkerTask before, WorkerTask task, long nowNanos) {
    var was = before == null ? "" : phase(before);
    var is = phase(task);
    if (!is.equals(was)) {
      var since = is.isEmpty() ? sinceNanos.remove(task.id()) : sinceNanos.put(task.id(), nowNanos);
      if (since != null && !TaskStates.isTerminal(task.state())) {
        Objects.requireNonNull(phases.get(was)).addNanos(nowNanos - since);
      }
    }
    if (before != null && before.state() != task.state()) {
      switch (task.state()) {
        case TASK_STATE_RUNNING -> starts.increment();
        case TASK_STATE_COMPLETE, TASK_STATE_SHUTDOWN, TASK_STATE_FAILED, TASK_STATE_REJECTED ->
            ends.add(Metrics.label(task.state()));
        default -> {}
      }
    }
  }

  void forgotten(String taskId) {
    sinceNanos.remove(taskId);
  }

  private static String phase(WorkerTask task) {
    return switch (task.state()) {
      case TASK_STATE_PREPARING -> "prepare";
      case TASK_STATE_STARTING -> task.isStarted() ? "health" : "start";
      default -> "";
    };
  }

  /// Reports the counts since the agent started.
  public void report(Metrics metrics) {
    metrics.counter(
        "skein_agent_sessions_total",
        "Sessions that a leader accepted from this node.",
        sessions.sum());
    metrics.counter(
        "skein_task_starts_total", "Tasks that reached the running state.", starts.sum());
    ends.report(metrics, "skein_task_ends_total", "Tasks that terminated.");
    phases.forEach((phase, latency) ->
        metrics.histogram(
            "skein_task_start_duration_seconds",
            "Duration of each completed task startup phase.",
            latency,
            "phase",
            phase));
  }
}
