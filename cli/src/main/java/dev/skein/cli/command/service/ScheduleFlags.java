package dev.skein.cli.command.service;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import dev.skein.cli.format.Human;
import dev.skein.cli.format.Json;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.PrettyFields;
import dev.skein.cli.framework.UsageException;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// The options for a job's schedule, and its display.
final class ScheduleFlags {
  private static final Flag SCHEDULE =
      Flag.string(
          "schedule",
          "cron",
          "When a job runs: five cron fields, or six with the second first, or @daily and the"
              + " like");
  private static final Flag TIMEZONE =
      Flag.string(
          "schedule-timezone",
          "zone",
          "Time zone of the schedule, for example Europe/Berlin; UTC by default");
  private static final Flag CONCURRENCY =
      Flag.choice("concurrency", "Policy for overlapping runs", "forbid", "allow", "replace")
          .byDefault("forbid");

  private ScheduleFlags() {}

  static List<Flag> create() {
    return List.of(SCHEDULE, TIMEZONE, CONCURRENCY);
  }

  static List<Flag> update() {
    return List.of(
        SCHEDULE,
        TIMEZONE,
        CONCURRENCY,
        Flag.bool("schedule-rm", "Remove the schedule; the job then runs when forced"));
  }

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
    text(spec, "Expression", arguments, "schedule");
    text(spec, "Timezone", arguments, "schedule-timezone");
    text(spec, "Concurrency", arguments, "concurrency");
  }

  private static void text(JsonObject spec, String field, Arguments arguments, String flag) {
    if (arguments.has(flag) && !flag.equals("schedule") && Json.at(spec, "Schedule") == null) {
      throw new UsageException(
          "--" + flag + " is of a job's schedule: give it one with --schedule");
    }
    arguments.copy(flag, spec, "Schedule." + field);
  }

  /// The time until a scheduled job's next run, as text; null without a schedule.
  static @Nullable String next(JsonElement service, Instant now) {
    if (Json.at(service, "Spec.Schedule") == null) {
      return null;
    }
    Instant next = Human.instant(Json.text(service, "JobStatus.NextExecution"));
    if (next == null) {
      return "suspended";
    }
    return next.isAfter(now) ? "next in " + Human.words(now, next) : "next now";
  }

  /// Adds a schedule's details to `sheet`.
  static void show(JsonObject service, PrettyFields sheet) {
    if (Json.at(service, "Spec.Schedule") == null) {
      return;
    }
    sheet.heading("Schedule");
    sheet.inner("Expression", Json.text(service, "Spec.Schedule.Expression"));
    String zone = Json.text(service, "Spec.Schedule.Timezone");
    sheet.inner("Time Zone", zone.isEmpty() ? "UTC" : zone);
    String concurrency = Json.text(service, "Spec.Schedule.Concurrency");
    sheet.inner("Concurrency", concurrency.isEmpty() ? "forbid" : concurrency);
    String next = Json.text(service, "JobStatus.NextExecution");
    sheet.inner("Next Run", next.isEmpty() ? "none: suspended" : next);
    String last = Json.text(service, "JobStatus.LastExecution");
    sheet.inner("Last Run", last.isEmpty() ? "none yet" : last);
    String skipped = Json.text(service, "JobStatus.Skipped");
    if (!skipped.isEmpty()) {
      sheet.inner(
          "Skipped Runs", skipped + ", the last at " + Json.text(service, "JobStatus.SkippedAt"));
    }
  }
}
