package dev.skein.cli.compose.convert;

import dev.skein.cli.compose.model.ComposeKey;
import dev.skein.cli.compose.model.ComposeProject;
import dev.skein.model.service.ManualJobs;
import dev.skein.proto.v1.ScheduleConcurrency;
import dev.skein.proto.v1.ServiceSpec;

/// Maps the `triggers` of a top-level job to a schedule. A job without one is a manual job.
final class JobTriggers {
  private JobTriggers() {}

  static boolean isJob(ComposeKey service) {
    return ComposeProject.isJob(service.value());
  }

  /// @param spec already has what `x-skein.schedule` says, such as a timeout
  static void map(ComposeKey job, ServiceSpec.Builder spec) {
    var triggers = job.get(ComposeProject.TRIGGERS);
    var schedules = triggers.get("schedule").items();
    var schedule = spec.getScheduleBuilder();
    if (!schedule.getExpression().isEmpty()) {
      job.at(SkeinKeys.KEY + ".schedule").error("write a job's schedule under triggers");
    }
    if (triggers.get("manual").isFalse()) {
      schedule.setScheduledOnly(true);
    }
    if (schedules.isEmpty()) {
      schedule.setExpression(ManualJobs.EXPRESSION);
      if (schedule.getScheduledOnly()) {
        triggers.warn("the job never runs: add a schedule, or write `manual: true`");
      }
      return;
    }
    if (schedules.size() > 1) {
      schedules
          .get(1)
          .error(
              "a job has one schedule: join them, as in \"0 3,15 * * *\", or write a second job."
                  + " To replace an inherited one, write `schedule: !override`");
    }
    var given = schedules.getFirst();
    schedule
        .setExpression(given.get("cron").text())
        .setTimezone(given.get("timezone").textOr(schedule.getTimezone()));
    given
        .get("concurrency")
        .choice(ScheduleConcurrency.values())
        .ifPresent(schedule::setConcurrency);
    if (given.get("missed_fires").isSet()) {
      schedule.setSkipMissed(given.get("missed_fires").text().equals("skip"));
    }
  }

  /// Only `stack run` of a manual job runs the jobs that it depends on. Anything else would start
  /// as if they had run.
  static void checkDependencies(ComposeKey service, ComposeKey services) {
    if (isJob(service) && service.at("triggers.schedule").items().isEmpty()) {
      return;
    }
    for (var dependency : service.get("depends_on").entries()) {
      if (isJob(services.get(dependency.name()))) {
        dependency.error(
            isJob(service)
                ? "a scheduled run starts no other job: run both commands in one job"
                : "a deployment does not run jobs, so a service can't wait for one: make it a step"
                    + " of pre_start, or a service awaited with service_completed_successfully");
      }
    }
  }
}
