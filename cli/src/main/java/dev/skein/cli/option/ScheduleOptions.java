package dev.skein.cli.option;

import static dev.skein.cli.option.OptionType.DURATION;
import static dev.skein.cli.option.OptionType.SWITCH;
import static dev.skein.cli.option.OptionType.TEXT;
import static dev.skein.cli.option.OptionType.choice;
import static dev.skein.cli.option.ServiceOption.row;
import static dev.skein.cli.option.SpecPart.SCHEDULE;

import dev.skein.proto.v1.ScheduleConcurrency;

/// The rows of [ServiceOptions] for a job's schedule.
public final class ScheduleOptions {
  public static final OptionGroup ROWS =
      new OptionGroup(
          row(SCHEDULE, "Expression", TEXT.named("cron"), "x-skein.schedule.cron", "Expression")
              .flag(
                  "schedule",
                  "Run as a cron job: five cron fields, six with seconds first, or a shortcut"
                      + " such as @daily")
              .shownIfAbsent(""),
          row(SCHEDULE, "Timezone", TEXT.named("zone"), "x-skein.schedule.timezone", "Time Zone")
              .flag(
                  "schedule-timezone",
                  "Time zone of the schedule, for example Europe/Berlin; UTC by default")
              .shownIfAbsent("UTC"),
          row(
                  SCHEDULE,
                  "Concurrency",
                  choice(ScheduleConcurrency::values, "forbid", "queue", "allow", "replace"),
                  "x-skein.schedule.concurrency",
                  "Concurrency")
              .flag("concurrency", "Policy for overlapping runs")
              .byDefault("forbid")
              .shownIfAbsent("forbid"),
          row(SCHEDULE, "Timeout", DURATION, "x-skein.schedule.timeout", "Timeout")
              .flag("schedule-timeout", "Stop a run that lasts longer than this; 0 for no limit"),
          row(SCHEDULE, "SkipMissed", SWITCH, "x-skein.schedule.skip_missed", "Skip Missed"),
          row(
              SCHEDULE,
              "ScheduledOnly",
              SWITCH,
              "x-skein.schedule.scheduled_only",
              "Scheduled Only"));

  private ScheduleOptions() {}
}
