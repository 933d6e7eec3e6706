package dev.skein.cli.option;

import static dev.skein.cli.option.OptionType.COUNT;
import static dev.skein.cli.option.OptionType.DURATION;
import static dev.skein.cli.option.ServiceOption.NONE;
import static dev.skein.cli.option.ServiceOption.row;
import static dev.skein.cli.option.SpecPart.AUTOSCALE;

import dev.skein.cli.framework.Flag;

/// The rows of [ServiceOptions] for autoscaling.
public final class AutoscaleOptions {
  private static final OptionType LOAD =
      OptionType.single(OptionType.Kind.DOUBLE, "decimal", AutoscaleOptions::load);

  private static final OptionType PERCENT =
      OptionType.single(
          OptionType.Kind.DOUBLE, "percent", text -> load(text.replaceFirst("%\\z", "")));

  /// These flags belong to `service autoscale`.
  public static final OptionGroup ROWS =
      new OptionGroup(
          row(AUTOSCALE, "Min", COUNT, "x-skein.autoscale.min", NONE)
              .flag("min", "Minimum number of tasks")
              .byDefault("1")
              .exportsZero(),
          row(AUTOSCALE, "Max", COUNT, "x-skein.autoscale.max", NONE)
              .flag("max", "Maximum number of tasks"),
          row(AUTOSCALE, "TargetCPU", PERCENT, "x-skein.autoscale.target_cpu", NONE)
              .flag(
                  "target-cpu",
                  "Target CPU usage per task, relative to its reservation (if unset, its limit"
                      + " or one CPU)"),
          row(AUTOSCALE, "TargetConnections", LOAD, "x-skein.autoscale.target_connections", NONE)
              .flag(
                  "target-connections",
                  "Target open connections per task (active requests for routes)"),
          row(AUTOSCALE, "TargetRPS", LOAD, "x-skein.autoscale.target_rps", NONE)
              .flag(
                  "target-rps",
                  "Target requests per second per task; ports without app=http count new"
                      + " connections instead"),
          row(AUTOSCALE, "ScaleDownDelay", DURATION, "x-skein.autoscale.scale_down_delay", NONE)
              .flag("scale-down-delay", "How long load must stay low before scaling down")
              .byDefault("5m"),
          row(AUTOSCALE, "ScaleUpDelay", DURATION, "x-skein.autoscale.scale_up_delay", NONE)
              .flag("scale-up-delay", "How long load must stay high before scaling up")
              .byDefault("0s"));

  private AutoscaleOptions() {}

  private static double load(String text) {
    return Flag.readDecimal(text, Double.MIN_VALUE, Double.MAX_VALUE, "more than 0");
  }
}
