package dev.skein.model.service;

import dev.skein.proto.v1.ServiceSpecOrBuilder;

/// A manual job has a schedule that is never due. Like a cron job, it does not run when it is
/// created or changed.
public final class ManualJobs {
  /// The expression of its schedule.
  public static final String EXPRESSION = "@manual";

  private ManualJobs() {}

  public static boolean isManual(ServiceSpecOrBuilder spec) {
    return spec.getSchedule().getExpression().equals(EXPRESSION);
  }

  /// Whether the spec has a schedule that starts runs.
  public static boolean isCronJob(ServiceSpecOrBuilder spec) {
    return spec.hasSchedule() && !isManual(spec);
  }
}
