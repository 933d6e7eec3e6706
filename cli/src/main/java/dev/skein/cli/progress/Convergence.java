package dev.skein.cli.progress;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import dev.skein.cli.format.Json;
import dev.skein.cli.value.ProcessRuntime;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// Judges a service's progress from successive answers of the daemon.
///
/// Rules and wording are Docker's, with two exceptions: a rollback that the user did not request is
/// a failure, and process services are watched for one second by default.
final class Convergence {
  /// How long a service must stay as wanted by default, in nanoseconds.
  static final long MONITOR_NANOS = 5_000_000_000L;

  /// The default for process services, which start at once or not at all.
  static final long MONITOR_PROCESS_NANOS = 1_000_000_000L;

  private static final List<String> STATES =
      List.of(
          "new",
          "allocated",
          "pending",
          "assigned",
          "accepted",
          "preparing",
          "ready",
          "starting",
          "running");
  private static final Set<String> STOPPED =
      Set.of("complete", "shutdown", "failed", "rejected", "remove", "orphaned");

  private final boolean rollbackAsked;
  private boolean rollback;
  private boolean asWanted;
  private long asWantedSince;

  /// @param rollbackAsked whether the user requested a rollback, which is then no failure
  Convergence(boolean rollbackAsked) {
    this.rollbackAsked = rollbackAsked;
  }

  /// A slot, or a node of a global service.
  ///
  /// @param state its task's state; empty without a task
  /// @param stage the task's progress, 0-9
  /// @param problem why the task doesn't run, or empty
  record Slot(String state, int stage, String problem) {
    boolean running() {
      return stage == STATES.size();
    }

    boolean ended() {
      return STOPPED.contains(state);
    }
  }

  /// The service's progress at one moment.
  ///
  /// @param overall the progress of the whole service, in lines
  /// @param running number of running tasks
  /// @param wanted number of tasks that should run
  /// @param rollback whether an update is being rolled back
  /// @param slots in order
  /// @param stableInNanos remaining time for which it must stay as wanted; negative if it isn't
  /// @param outcome null while it continues
  record Progress(
      List<String> overall,
      int running,
      int wanted,
      boolean rollback,
      List<Slot> slots,
      long stableInNanos,
      @Nullable Outcome outcome) {

    Progress with(@Nullable Outcome end) {
      return new Progress(overall, running, wanted, rollback, slots, stableInNanos, end);
    }

    /// Whether there may be nothing left to wait for although tasks are missing: each task that
    /// doesn't run has ended, or no node may run any.
    boolean mayBeSettled() {
      return outcome == null
          && stableInNanos < 0
          && (running < wanted || slots.isEmpty())
          && slots.stream().allMatch(slot -> slot.running() || slot.ended());
    }
  }

  /// The end of the wait.
  ///
  /// @param failure the failure, or null for success
  /// @param note explains a success other than a service that stays as wanted; else empty
  record Outcome(@Nullable String failure, String note) {
    Outcome(@Nullable String failure) {
      this(failure, "");
    }
  }

  /// Computes the present progress.
  ///
  /// @param service the service as inspected
  /// @param tasks its tasks with the current spec
  /// @param down ids of the nodes that are down
  /// @param explanation the daemon's explanation of a global service; else null
  /// @param nowNanos monotonic time
  Progress progress(
      JsonObject service,
      Iterable<JsonElement> tasks,
      Set<String> down,
      @Nullable JsonObject explanation,
      long nowNanos) {
    boolean global = explanation != null;
    int wanted =
        (int)
            (global
                ? Json.number(explanation, "WantedTasks", 0)
                : Json.number(service, "Spec.Mode.Replicated.Replicas", 1));
    Map<String, JsonObject> bySlot = currentTasks(tasks, global);
    Map<String, JsonObject> failed = lastFailures(tasks, global);
    List<Slot> slots = new ArrayList<>();
    int running = 0;
    for (Map.Entry<String, JsonObject> entry : bySlot.entrySet()) {
      JsonObject task = entry.getValue();
      Slot slot = slot(task, failed.get(entry.getKey()), down);
      if (global && (isDown(task, down) || Json.text(task, "NodeID").isEmpty())) {
        continue;
      }
      slots.add(slot);
      running += slot.running() ? 1 : 0;
    }
    while (slots.size() < wanted) {
      slots.add(new Slot("", 0, ""));
    }
    Outcome end = updateEnd(service);
    List<String> overall =
        List.of(
            "overall progress: "
                + (rollback ? "rolling back update: " : "")
                + running
                + " out of "
                + wanted
                + " tasks");
    if (end != null) {
      return new Progress(overall, running, wanted, rollback, slots, -1, end);
    }
    if (running != wanted || (global && wanted == 0)) {
      asWanted = false;
      return new Progress(overall, running, wanted, rollback, slots, -1, null);
    }
    if (!asWanted) {
      asWanted = true;
      asWantedSince = nowNanos;
    }
    long period = wanted == 0 ? 0 : monitorNanos(service);
    long left = period - (nowNanos - asWantedSince);
    // All tasks may run before the rollback is marked complete.
    boolean over = left <= 0 && !updateState(service).equals("rollback_started");
    Outcome outcome = over ? new Outcome(rolledBack(service)) : null;
    return new Progress(overall, running, wanted, rollback, slots, Math.max(0, left), outcome);
  }

  /// How long the service must stay as wanted, in nanoseconds.
  static long monitorNanos(JsonObject service) {
    long named = Json.number(service, "Spec.UpdateConfig.Monitor", -1);
    if (named >= 0) {
      return named;
    }
    return ProcessRuntime.is(Json.object(service, "Spec.TaskTemplate"))
        ? MONITOR_PROCESS_NANOS
        : MONITOR_NANOS;
  }

  /// The outcome once the missing tasks have ended and won't be replaced; null while something may
  /// still change.
  ///
  /// @param explanation the daemon's explanation of the service
  static @Nullable Outcome settled(Progress progress, JsonObject explanation) {
    if (!Json.flag(explanation, "Settled") || Json.flag(explanation, "AsDesired")) {
      return null;
    }
    String failure = reason(explanation, false);
    if (progress.wanted() == 0) {
      return new Outcome(null, "no node may run it now: " + failure);
    }
    String count = progress.wanted() - progress.running() + " out of " + progress.wanted();
    return failure.isEmpty()
        ? new Outcome(null, count + " tasks have completed: " + reason(explanation, true))
        : new Outcome("service failed: " + count + " tasks ended for good: " + failure);
  }

  /// The daemon's sentence about the first task that is not as desired, or empty.
  ///
  /// @param completed whether to look for a completed task, or for one that isn't
  static String reason(JsonObject explanation, boolean completed) {
    for (JsonElement slot : Json.array(explanation, "Slots")) {
      if (Json.text(slot, "State").equals("complete") == completed) {
        return Json.text(slot, "Sentence");
      }
    }
    return "";
  }

  static boolean isGlobal(JsonObject service) {
    return Json.at(service, "Spec.Mode.Global") != null;
  }

  /// Whether a task should stop.
  static boolean isStopped(JsonObject task) {
    String desired = Json.text(task, "DesiredState");
    // A job's running task has completion as its goal.
    return STOPPED.contains(desired) && !desired.equals("complete");
  }

  // An update that was rolled back has failed. That uses up the previous spec, which a change of a
  // rollback's options does not.
  private @Nullable String rolledBack(JsonObject service) {
    return !rollbackAsked
            && updateState(service).equals("rollback_completed")
            && !service.has("PreviousSpec")
        ? "service rolled back: " + Json.text(service, "UpdateStatus.Message")
        : null;
  }

  private static String updateState(JsonObject service) {
    return Json.text(service, "UpdateStatus.State");
  }

  private @Nullable Outcome updateEnd(JsonObject service) {
    String message = Json.text(service, "UpdateStatus.Message");
    switch (updateState(service)) {
      case "paused" -> {
        return new Outcome("service update paused: " + message);
      }
      case "canary" -> {
        return new Outcome(null, message);
      }
      case "rollback_started" -> rollback = true;
      case "rollback_paused" -> {
        return new Outcome("service rollback paused: " + message);
      }
      default -> {}
    }
    return null;
  }

  // Each slot's furthest task that should run, and the newest of equals. Failed tasks rank last.
  private static Map<String, JsonObject> currentTasks(Iterable<JsonElement> tasks, boolean global) {
    Map<String, JsonObject> bySlot =
        new TreeMap<>(Comparator.comparingInt(String::length).thenComparing(key -> key));
    for (JsonElement element : tasks) {
      JsonObject task = element.getAsJsonObject();
      if (isStopped(task)) {
        continue;
      }
      String key = Json.text(task, global ? "NodeID" : "Slot");
      JsonObject known = bySlot.get(key);
      if (known == null
          || stage(task) > stage(known)
          || (stage(task) == stage(known)
              && Json.text(task, "CreatedAt").compareTo(Json.text(known, "CreatedAt")) > 0)) {
        bySlot.put(key, task);
      }
    }
    return bySlot;
  }

  // A slot with repeated failures always has a fresh task: the last failure has the reason.
  private static Map<String, JsonObject> lastFailures(Iterable<JsonElement> tasks, boolean global) {
    Map<String, JsonObject> failures = new HashMap<>();
    for (JsonElement element : tasks) {
      JsonObject task = element.getAsJsonObject();
      String state = Json.text(task, "Status.State");
      if (state.equals("failed") || state.equals("rejected")) {
        failures.merge(
            Json.text(task, global ? "NodeID" : "Slot"),
            task,
            (a, b) -> Json.text(a, "CreatedAt").compareTo(Json.text(b, "CreatedAt")) >= 0 ? a : b);
      }
    }
    return failures;
  }

  static int stage(JsonObject task) {
    return STATES.indexOf(Json.text(task, "Status.State")) + 1;
  }

  private static boolean isDown(JsonObject task, Set<String> down) {
    return down.contains(Json.text(task, "NodeID"));
  }

  static Slot slot(JsonObject task, @Nullable JsonObject failed, Set<String> down) {
    String state = Json.text(task, "Status.State");
    if (isDown(task, down)) {
      return new Slot(state, 0, "its node is down");
    }
    int stage = stage(task);
    String problem = Json.text(task, "Status.Err");
    if (problem.isEmpty() && stage < STATES.size()) {
      problem = Json.text(failed, "Status.Err");
    }
    return new Slot(state, stage, problem);
  }
}
