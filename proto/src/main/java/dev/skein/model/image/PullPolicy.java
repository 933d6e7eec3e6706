package dev.skein.model.image;

import dev.skein.proto.v1.TaskSpec;

/// The container label that keeps nodes from pulling a task's own image from a registry.
public final class PullPolicy {
  public static final String LABEL = "skein.pull-policy";
  public static final String NEVER = "never";

  private PullPolicy() {}

  /// Whether the task's own image must be a cluster image, or be on its node already.
  public static boolean isNever(TaskSpec task) {
    return task.getContainerSpec().getLabelsOrDefault(LABEL, "").equals(NEVER);
  }
}
