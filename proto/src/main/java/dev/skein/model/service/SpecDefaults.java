package dev.skein.model.service;

import dev.skein.common.time.Times;
import dev.skein.proto.v1.FailureAction;
import dev.skein.proto.v1.RestartPolicy;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.UpdateConfig;

/// Fills in a spec's effective defaults for those who show or compare it. The stored spec stays as
/// the user wrote it.
public final class SpecDefaults {
  private SpecDefaults() {}

  public static ServiceSpec inserted(ServiceSpec spec) {
    var filled = spec.toBuilder();
    if (!Mode.of(spec).isJob()) {
      filled.setUpdateConfig(inserted(spec.getUpdateConfig(), Defaults.updateFailureAction(spec)));
      filled.setRollbackConfig(
          inserted(spec.getRollbackConfig(), Defaults.rollbackFailureAction(spec)));
    }
    var task = filled.getTaskTemplateBuilder();
    task.setRestartPolicy(inserted(Defaults.restartPolicy(spec, task.getRestartPolicy())));
    var container = task.getContainerSpecBuilder();
    container.setStopGracePeriod(Times.proto(Defaults.stopGracePeriod(spec.getTaskTemplate())));
    if (Defaults.hasHealthcheck(container.build())) {
      container.setHealthcheck(Defaults.healthcheck(container.getHealthcheck()));
    }
    return filled.setEndpointSpec(Defaults.endpoint(spec.getEndpointSpec())).build();
  }

  private static UpdateConfig inserted(UpdateConfig config, FailureAction action) {
    return config.toBuilder()
        .setParallelism(Defaults.updateParallelism(config))
        .setDelay(Times.proto(Defaults.updateDelay(config)))
        .setFailureAction(action)
        .setMonitor(Times.proto(Defaults.updateMonitor(config)))
        .setOrder(Defaults.updateOrder(config))
        .setProgressDeadline(Times.proto(Defaults.updateProgressDeadline(config)))
        .build();
  }

  private static RestartPolicy inserted(RestartPolicy policy) {
    return policy.toBuilder()
        .setCondition(Defaults.restartCondition(policy))
        .setDelay(Times.proto(Defaults.restartDelay(policy)))
        .setMaxAttempts(policy.getMaxAttempts())
        .build();
  }
}
