package dev.skein.cli.progress;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import dev.skein.cli.format.Json;
import dev.skein.cli.progress.Convergence.Outcome;
import dev.skein.cli.progress.Convergence.Progress;
import dev.skein.cli.progress.Convergence.Slot;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;

/// Reports the progress and the end of a job's run, as the managers see them. The wording is
/// Docker's.
final class JobProgress {
  private JobProgress() {}

  static boolean isJob(JsonObject service) {
    return Json.at(service, "Spec.Mode.ReplicatedJob") != null
        || Json.at(service, "Spec.Mode.GlobalJob") != null;
  }

  /// The number of the job's present run, from 0.
  static long run(JsonObject service) {
    return Json.number(service, "JobStatus.JobIteration.Index", 0);
  }

  /// Computes the present progress.
  ///
  /// @param runBefore the present run before the command that waits; of a scheduled job, only the
  ///     next one is waited for
  /// @param service the job as inspected
  /// @param tasks its tasks
  /// @param down ids of the nodes that are down
  /// @param explanation the daemon's explanation of the job
  static Progress progress(
      long runBefore,
      JsonObject service,
      Iterable<JsonElement> tasks,
      Set<String> down,
      JsonObject explanation) {
    boolean scheduled = Json.at(service, "Spec.Schedule") != null;
    if (scheduled && run(service) <= runBefore) {
      String next = Json.text(service, "JobStatus.NextExecution");
      return nothingToWaitFor(
          next.isEmpty()
              ? "job suspended: no task shall complete"
              : "job scheduled: the next run is due at " + next);
    }
    if (Json.text(service, "JobStatus.Waiting").equals("true")) {
      return nothingToWaitFor("no run goes on: the job runs when it is updated or forced to");
    }
    long run = scheduled ? runBefore + 1 : run(service);
    boolean present = run == run(service);
    List<Slot> slots = active(service, run, tasks, down);
    int total = (int) Json.number(explanation, "WantedTasks", 0);
    int completed =
        present ? (int) Json.number(explanation, "AchievedTasks", 0) : completed(run, tasks);
    int concurrent = (int) Json.number(service, "Spec.Mode.ReplicatedJob.MaxConcurrent", total);
    List<String> overall =
        List.of(
            "job progress: " + completed + " out of " + total + " complete",
            "active tasks: "
                + slots.size()
                + " out of "
                + Math.max(0, Math.min(concurrent, total - completed))
                + " tasks");
    Outcome outcome = null;
    if (present && Json.flag(explanation, "Settled")) {
      outcome = outcome(completed, total, Convergence.reason(explanation, false));
    } else if (!present && slots.isEmpty()) {
      // The managers explain only the present run, and may have removed this one's tasks.
      outcome =
          completed >= total
              ? new Outcome(null, "job complete: the schedule has begun the next run")
              : new Outcome("the schedule has begun the next run before this one was seen to end");
    }
    return new Progress(overall, slots.size(), total, false, slots, -1, outcome);
  }

  private static Progress nothingToWaitFor(String note) {
    return new Progress(List.of(), 0, 0, false, List.of(), -1, new Outcome(null, note));
  }

  private static Outcome outcome(int completed, int total, String reason) {
    if (total == 0 && !reason.isEmpty()) {
      return new Outcome(null, "no node may run it now: " + reason);
    }
    if (completed < total) {
      return new Outcome(
          "job failed: %d of %d tasks did not complete: %s"
              .formatted(total - completed, total, reason));
    }
    return new Outcome(null, reason.isEmpty() ? "job complete" : "job complete: " + reason);
  }

  private static int completed(long run, Iterable<JsonElement> tasks) {
    int completed = 0;
    for (JsonElement task : tasks) {
      if (isOf(run, task) && Json.text(task, "Status.State").equals("complete")) {
        completed++;
      }
    }
    return completed;
  }

  private static boolean isOf(long run, JsonElement task) {
    return Json.number(task, "JobIteration.Index", 0) == run;
  }

  /// A run's unfinished tasks; for a global job, only those on nodes that are up.
  private static List<Slot> active(
      JsonObject service, long run, Iterable<JsonElement> tasks, Set<String> down) {
    boolean global = Json.at(service, "Spec.Mode.GlobalJob") != null;
    List<Slot> active = new ArrayList<>();
    for (JsonElement element : tasks) {
      JsonObject task = element.getAsJsonObject();
      Slot slot = Convergence.slot(task, null, down);
      String node = Json.text(task, "NodeID");
      if (isOf(run, task)
          && !slot.ended()
          && !Convergence.isStopped(task)
          && !(global && (node.isEmpty() || down.contains(node)))) {
        active.add(slot);
      }
    }
    return active;
  }
}
