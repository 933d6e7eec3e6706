package dev.skein.model.service;

import dev.skein.proto.v1.ServiceSpec;

/// A service's mode: how many tasks it has, and whether they run until they complete.
public enum Mode {
  REPLICATED("replicated"),
  GLOBAL("global"),
  REPLICATED_JOB("replicated-job"),
  GLOBAL_JOB("global-job");

  private final String text;

  Mode(String text) {
    this.text = text;
  }

  /// The spec's mode, by default replicated.
  public static Mode of(ServiceSpec spec) {
    return switch (spec.getMode().getModeCase()) {
      case REPLICATED, MODE_NOT_SET -> REPLICATED;
      case GLOBAL -> GLOBAL;
      case REPLICATED_JOB -> REPLICATED_JOB;
      case GLOBAL_JOB -> GLOBAL_JOB;
    };
  }

  /// As users write it, for example `replicated-job`.
  public String text() {
    return text;
  }

  /// Whether tasks run to completion.
  public boolean isJob() {
    return this == REPLICATED_JOB || this == GLOBAL_JOB;
  }

  /// Whether each eligible node has its own task.
  public boolean isPerNode() {
    return this == GLOBAL || this == GLOBAL_JOB;
  }
}
