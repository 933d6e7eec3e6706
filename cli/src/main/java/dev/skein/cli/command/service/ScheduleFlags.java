package dev.skein.cli.command.service;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import dev.skein.cli.format.HumanUnits;
import dev.skein.cli.format.Json;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.PrettyFields;
import dev.skein.cli.framework.UsageException;
import dev.skein.cli.option.ScheduleOptions;
import dev.skein.model.service.ManualJobs;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// The rules that span the flags of a job's schedule, and the schedule's display.
final class ScheduleFlags {
  static final Flag REMOVE =
      Flag.bool("schedule-rm", "Remove the schedule; use --force to run the job manually");

  private ScheduleFlags() {}

  /// Applies the options to a service's spec.
  static void apply(JsonObject spec, Arguments arguments) {
    if (arguments.is("schedule-rm")) {
      if (arguments.has("schedule")) {
        throw new UsageException("--schedule and --schedule-rm do not go together");
      }
      if (spec.remove("Schedule") == null) {
        arguments.warn("--schedule-rm removes nothing: the service has no schedule");
      }
    }
    List<String> given = ScheduleOptions.ROWS.given(arguments);
    if (!given.isEmpty() && !arguments.has("schedule") && Json.at(spec, "Schedule") == null) {
      throw new UsageException(
          "--" + given.getFirst() + " is of a job's schedule: give it one with --schedule");
    }
    ScheduleOptions.ROWS.edit(spec, arguments);
  }

  /// The time until a scheduled job's next run, as text; null without a schedule.
  static @Nullable String next(JsonElement service, Instant now) {
    if (Json.at(service, "Spec.Schedule") == null) {
      return null;
    }
    Instant next = HumanUnits.instant(Json.text(service, "JobStatus.NextExecution"));
    if (next == null) {
      return isManual(service) ? "manual" : "suspended";
    }
    return next.isAfter(now) ? "next in " + HumanUnits.words(now, next) : "next now";
  }

  private static boolean isManual(JsonElement service) {
    return Json.text(service, "Spec.Schedule.Expression").equals(ManualJobs.EXPRESSION);
  }

  /// Adds a schedule's details to `sheet`.
  static void show(JsonObject service, PrettyFields sheet) {
    if (Json.at(service, "Spec.Schedule") == null) {
      return;
    }
    sheet.heading("Schedule");
    ScheduleOptions.ROWS.show(Json.object(service, "Spec"), sheet);
    String next = Json.text(service, "JobStatus.NextExecution");
    sheet.inner(
        "Next Run", next.isEmpty() ? (isManual(service) ? "on request" : "none: suspended") : next);
    String last = Json.text(service, "JobStatus.LastExecution");
    sheet.inner("Last Run", last.isEmpty() ? "none yet" : last);
    sheet.innerIf("Timed Out", Json.text(service, "JobStatus.TimedOut.At"));
    String skipped = Json.text(service, "JobStatus.Skipped");
    if (!skipped.isEmpty()) {
      sheet.inner(
          "Skipped Runs", skipped + ", the last at " + Json.text(service, "JobStatus.SkippedAt"));
    }
  }
}
