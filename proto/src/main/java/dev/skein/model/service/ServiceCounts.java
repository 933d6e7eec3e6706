package dev.skein.model.service;

import dev.skein.proto.v1.ServiceSpec;

/// The only defaults that are stored with a service: Docker stores its counts of replicas and
/// completions, and its clients read them without a check.
public final class ServiceCounts {
  private ServiceCounts() {}

  /// The spec with the counts that it leaves out.
  public static ServiceSpec filled(ServiceSpec spec) {
    var counted = spec.toBuilder();
    switch (Mode.of(spec)) {
      case REPLICATED ->
          counted.getModeBuilder().getReplicatedBuilder().setReplicas(Defaults.replicas(spec));
      case REPLICATED_JOB -> {
        var job = counted.getModeBuilder().getReplicatedJobBuilder();
        job.setTotalCompletions(Defaults.totalCompletions(spec));
        if (Defaults.maxConcurrent(spec) > 0) {
          job.setMaxConcurrent(Defaults.maxConcurrent(spec));
        } else if (job.getTotalCompletions() == 0) {
          // A stack file's `replicas: 0` sets both. The job must run when it is scaled.
          job.clearMaxConcurrent();
        }
      }
      case GLOBAL, GLOBAL_JOB -> {}
    }
    return counted.build();
  }
}
