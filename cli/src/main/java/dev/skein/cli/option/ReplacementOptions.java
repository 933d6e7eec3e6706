package dev.skein.cli.option;

import static dev.skein.cli.option.OptionType.COUNT;
import static dev.skein.cli.option.OptionType.DURATION;
import static dev.skein.cli.option.OptionType.POSITIVE_DURATION;
import static dev.skein.cli.option.OptionType.RATIO;
import static dev.skein.cli.option.OptionType.choice;
import static dev.skein.cli.option.ServiceOption.NONE;
import static dev.skein.cli.option.ServiceOption.row;
import static dev.skein.cli.option.SpecPart.RESTART;
import static dev.skein.cli.option.SpecPart.ROLLBACK;
import static dev.skein.cli.option.SpecPart.UPDATE;

import dev.skein.model.service.Defaults;
import dev.skein.proto.v1.FailureAction;
import dev.skein.proto.v1.RestartCondition;
import dev.skein.proto.v1.UpdateOrder;

/// The rows of [ServiceOptions] for restarts, updates and rollbacks, which replace tasks.
public final class ReplacementOptions {
  public static final OptionGroup RESTART_ROWS =
      new OptionGroup(
          row(
                  RESTART,
                  "Condition",
                  choice(RestartCondition::values, "none", "on-failure", "any"),
                  "deploy.restart_policy.condition",
                  "Condition")
              .flag("restart-condition", "When to restart a task")
              .byDefault("any")
              .exportedUnless("any"),
          row(RESTART, "Delay", DURATION, "deploy.restart_policy.delay", "Delay")
              .flag("restart-delay", "Delay before a restart")
              .byDefault("5s")
              .exportedUnless(Defaults.RESTART_DELAY.toNanos()),
          row(RESTART, "MaxAttempts", COUNT, "deploy.restart_policy.max_attempts", "Max attempts")
              .flag("restart-max-attempts", "Maximum restart attempts; unlimited by default"),
          row(RESTART, "Window", DURATION, "deploy.restart_policy.window", "Window")
              .flag("restart-window", "Reset the restart count after a task runs this long")
              .exportedUnless(0),
          row(RESTART, "MaxDelay", DURATION, "x-skein.restart_backoff", "Longest delay")
              .flag(
                  "restart-backoff",
                  "Double the delay after each consecutive restart, up to this maximum"));

  public static final OptionGroup UPDATE_ROWS =
      rollout(
          UPDATE,
          row(UPDATE, "Canary", COUNT, "x-skein.canary", "Canaries")
              .flag(
                  "update-canary",
                  "Update this many tasks, then wait for `skein service promote`; 0 to disable")
              .onlyForUpdate(),
          "pause",
          "continue",
          "rollback");

  public static final OptionGroup ROLLBACK_ROWS =
      rollout(ROLLBACK, row(ROLLBACK, "Canary", COUNT, NONE, "Canaries"), "pause", "continue");

  private ReplacementOptions() {}

  /// Returns the rows of an update or a rollback. The parameters are the parts that differ.
  private static OptionGroup rollout(SpecPart part, ServiceOption canary, String... actions) {
    boolean update = part == UPDATE;
    String name = update ? "update" : "rollback";
    String deadlineKey = "x-skein." + (update ? "" : "rollback_") + "progress_deadline";
    String key = "deploy." + name + "_config.";
    return new OptionGroup(
        row(part, "Parallelism", COUNT, key + "parallelism", "Parallelism")
            .flag(name + "-parallelism", "Maximum tasks replaced simultaneously; 0 for all")
            .byDefault("1")
            .exportedUnless(Defaults.UPDATE_PARALLELISM)
            .exportsZero()
            .shownIfAbsent("0"),
        row(part, "Delay", POSITIVE_DURATION, key + "delay", "Delay")
            .flag(name + "-delay", "Delay between task replacements")
            .byDefault("0s"),
        row(
                part,
                "FailureAction",
                choice(FailureAction::values, actions),
                key + "failure_action",
                "On failure")
            .flag(name + "-failure-action", "Action on failure")
            .byDefault(update ? "pause; rollback with a health check" : "pause"),
        row(part, "Monitor", POSITIVE_DURATION, key + "monitor", "Monitoring Period")
            .flag(
                name + "-monitor",
                "Time to monitor each new task for failure; the command also waits this"
                    + " long, or 1s for a process service if unset")
            .byDefault("5s")
            .exportedUnless(Defaults.UPDATE_MONITOR.toNanos()),
        row(part, "MaxFailureRatio", RATIO, key + "max_failure_ratio", "Max failure ratio")
            .flag(name + "-max-failure-ratio", "Fraction of tasks allowed to fail")
            .byDefault("0"),
        row(
                part,
                "Order",
                choice(UpdateOrder::values, "start-first", "stop-first"),
                key + "order",
                "Order")
            .flag(name + "-order", "Start the new task first, or stop the old task first")
            .byDefault("stop-first")
            .exportedUnless("stop-first"),
        row(part, "ProgressDeadline", DURATION, deadlineKey, "Progress deadline")
            .flag(name + "-progress-deadline", "Timeout for a new task to reach the running state")
            .byDefault("10m"),
        canary);
  }
}
