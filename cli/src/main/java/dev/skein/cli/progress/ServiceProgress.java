package dev.skein.cli.progress;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import dev.skein.cli.client.ApiException;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.Query;
import dev.skein.cli.client.UnreachableException;
import dev.skein.cli.format.Json;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.progress.Convergence.Outcome;
import dev.skein.cli.progress.Convergence.Progress;
import java.io.IOException;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/// Polls a service until it has converged.
public final class ServiceProgress {
  // Poll quickly at first: a process service on a small cluster is ready before Docker's client
  // would look again.
  private static final long[] WAITS_MS = {20, 20, 30, 30, 50, 50, 100, 100};
  private static final long WAIT_MS = 200;
  private static final long MS_NANOS = 1_000_000;
  private static final long SECOND_NANOS = 1_000_000_000;

  /// Maximum time without an answer from the managers.
  private static final long SILENCE_NANOS_MAX = 30 * SECOND_NANOS;

  private static final List<String> ESSENCE =
      List.of("Slot", "NodeID", "DesiredState", "CreatedAt", "JobIteration");

  private ServiceProgress() {}

  /// Follows a service until it has converged and stayed stable, its update has failed, or `^C`.
  ///
  /// @param quiet whether to print only failures
  /// @return the exit code
  public static int follow(
      CommandContext context, EngineClient client, String serviceId, boolean quiet)
      throws IOException {
    // Creating or scaling a scheduled job begins no run.
    return follow(context, client, serviceId, Long.MAX_VALUE, quiet, false);
  }

  /// As the shorter form, after an update, which may have begun a run of a scheduled job.
  ///
  /// @param before the service as it was before the update
  /// @param rollbackAsked whether the user requested a rollback
  public static int follow(
      CommandContext context,
      EngineClient client,
      JsonObject before,
      boolean quiet,
      boolean rollbackAsked)
      throws IOException {
    String serviceId = Json.text(before, "ID");
    return follow(context, client, serviceId, JobProgress.run(before), quiet, rollbackAsked);
  }

  private static int follow(
      CommandContext context,
      EngineClient client,
      String serviceId,
      long runBefore,
      boolean quiet,
      boolean rollbackAsked)
      throws IOException {
    PrintStream out =
        quiet
            ? new PrintStream(OutputStream.nullOutputStream(), false, StandardCharsets.UTF_8)
            : context.out();
    ProgressView view = new ProgressView(out, context.terminal() && !quiet, context.columns());
    Convergence convergence = new Convergence(rollbackAsked);
    context.interrupts().arm();
    long answeredAt = context.nanoTime();
    for (int round = 0; ; round++) {
      long begun = context.nanoTime();
      Progress progress;
      try {
        progress = progress(context, client, convergence, serviceId, runBefore);
        answeredAt = context.nanoTime();
      } catch (ApiException | UnreachableException e) {
        // The managers are electing a leader, or the daemon restarts: the service's tasks continue.
        boolean brief = context.nanoTime() - answeredAt < SILENCE_NANOS_MAX;
        if (!brief || (e instanceof ApiException refusal && refusal.status() != 503)) {
          throw e;
        }
        if (context.interrupts().await(WAIT_MS * MS_NANOS)) {
          return inBackground(context, serviceId);
        }
        continue;
      }
      Outcome outcome = progress.outcome();
      view.show(progress, verification(progress, serviceId));
      if (outcome != null) {
        String failure = outcome.failure();
        if (failure == null) {
          return ExitCode.SUCCESS;
        }
        context.out().flush();
        context.printError(failure);
        return ExitCode.FAILURE;
      }
      long waitMs = round < WAITS_MS.length ? WAITS_MS[round] : WAIT_MS;
      // Listing 100,000 tasks takes seconds: pause for as long, to spare the daemon.
      long waitNanos = Math.max(waitMs * MS_NANOS, context.nanoTime() - begun);
      if (progress.stableInNanos() >= 0) {
        // Look again as soon as the monitoring period is over.
        waitNanos = Math.min(WAIT_MS * MS_NANOS, Math.max(MS_NANOS, progress.stableInNanos()));
      }
      if (context.interrupts().await(waitNanos)) {
        return inBackground(context, serviceId);
      }
    }
  }

  private static int inBackground(CommandContext context, String serviceId) {
    context.println("Operation continuing in background.");
    context.println("Use `skein service ps " + serviceId + "` to check progress.");
    return ExitCode.SUCCESS;
  }

  /// Asks the managers for an explanation of every global service and job. For a replicated
  /// service, which may have 100,000 tasks, it does so only if the service may have settled.
  private static Progress progress(
      CommandContext context,
      EngineClient client,
      Convergence convergence,
      String serviceId,
      long runBefore)
      throws IOException {
    JsonObject service = client.object("/services", serviceId);
    boolean isJob = JobProgress.isJob(service);
    JsonArray tasks = tasks(client, serviceId, !isJob);
    Set<String> down = down(client);
    JsonObject explanation =
        isJob || Convergence.isGlobal(service) ? explain(client, serviceId) : null;
    if (explanation != null && !explanation.has("WantedTasks")) {
      Outcome unknown = new Outcome(null, "The leader runs an older program: see its tasks");
      return new Progress(List.of(), 0, 0, false, List.of(), -1, unknown);
    }
    if (isJob && explanation != null) {
      return JobProgress.progress(runBefore, service, tasks, down, explanation);
    }
    Progress progress = convergence.progress(service, tasks, down, explanation, context.nanoTime());
    if (!progress.mayBeSettled()) {
      return progress;
    }
    return progress.with(
        Convergence.settled(
            progress, explanation == null ? explain(client, serviceId) : explanation));
  }

  private static String verification(Progress progress, String serviceId) {
    Outcome outcome = progress.outcome();
    if (outcome != null) {
      if (!outcome.note().isEmpty()) {
        return outcome.note();
      }
      return outcome.failure() == null ? "Service " + serviceId + " converged" : "";
    }
    if (progress.stableInNanos() < 0) {
      return "";
    }
    long seconds = (progress.stableInNanos() + SECOND_NANOS - 1) / SECOND_NANOS;
    return "Waiting "
        + seconds
        + (seconds == 1 ? " second" : " seconds")
        + " to verify that tasks are stable...";
  }

  /// Fetches a service's tasks.
  ///
  /// @param upToDate whether to fetch only tasks with the current spec; jobs use the iteration
  ///     instead
  private static JsonArray tasks(EngineClient client, String serviceId, boolean upToDate)
      throws IOException {
    Map<String, List<String>> filters = new HashMap<>();
    filters.put("service", List.of(serviceId));
    if (upToDate) {
      filters.put("_up-to-date", List.of("true"));
    }
    JsonArray tasks = new JsonArray();
    client.each(
        Query.of("/tasks").filters(filters).toString(),
        task -> tasks.add(essence(task.getAsJsonObject())));
    return tasks;
  }

  /// Keeps only the fields needed for progress: a service may have 100,000 tasks.
  private static JsonObject essence(JsonObject task) {
    JsonObject essence = new JsonObject();
    for (String member : ESSENCE) {
      if (task.has(member)) {
        essence.add(member, task.get(member));
      }
    }
    JsonObject status = Json.make(essence, "Status");
    status.addProperty("State", Json.text(task, "Status.State"));
    status.addProperty("Err", Json.text(task, "Status.Err"));
    return essence;
  }

  private static JsonObject explain(EngineClient client, String serviceId) throws IOException {
    return client.object(Query.of("/skein/v1/services", serviceId).path("/explain").toString());
  }

  private static Set<String> down(EngineClient client) throws IOException {
    Set<String> down = new HashSet<>();
    for (JsonElement node : client.list("/nodes")) {
      if (Json.text(node, "Status.State").equals("down")) {
        down.add(Json.text(node, "ID"));
      }
    }
    return down;
  }
}
