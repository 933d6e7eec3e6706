package dev.skein.manager.service.update;

import dev.skein.manager.service.state.Canary;
import dev.skein.manager.service.state.UpdateStates;
import dev.skein.model.service.Defaults;
import dev.skein.proto.v1.FailureAction;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.UpdateConfig;
import dev.skein.proto.v1.UpdateState;
import java.time.Duration;
import java.time.Instant;

/// The settings for moving a service to its current revision.
///
/// @param rollback whether that revision is an earlier one
/// @param config the configuration of the update or the rollback
/// @param action the action after a failure
/// @param canaries number of slots replaced before the update holds; 0 if it does not
record Rollout(boolean rollback, UpdateConfig config, FailureAction action, long canaries) {
  static Rollout of(Service service) {
    var spec = service.getSpec();
    var rollback =
        service.getUpdateStatus().getState() == UpdateState.UPDATE_STATE_ROLLBACK_STARTED;
    return new Rollout(
        rollback,
        rollback ? spec.getRollbackConfig() : spec.getUpdateConfig(),
        rollback ? Defaults.rollbackFailureAction(spec) : Defaults.updateFailureAction(spec),
        Canary.isInForce(service) ? spec.getUpdateConfig().getCanary() : 0);
  }

  boolean hasCanaries() {
    return canaries != 0;
  }

  boolean isStartFirst() {
    return UpdateStates.isStartFirst(config);
  }

  Duration delay() {
    return Defaults.updateDelay(config);
  }

  Duration monitor() {
    return Defaults.updateMonitor(config);
  }

  /// Returns the time at which a task has failed if it should have run since `begun` but does not.
  Instant deadline(Instant begun) {
    return begun.plus(Defaults.updateProgressDeadline(config));
  }

  /// The number of slots in a batch.
  long parallelism() {
    var parallelism = Defaults.updateParallelism(config);
    return parallelism == 0 ? Long.MAX_VALUE : parallelism;
  }

  /// Whether one batch replaces all slots.
  boolean isAllAtOnce(int slots) {
    return places(0, 0) >= slots;
  }

  /// The number of slots that may be replaced now.
  ///
  /// @param replaced number of slots already replaced
  /// @param underWay how many of those do not run for long enough yet
  long places(long replaced, long underWay) {
    return Math.min(Math.max(0, parallelism() - underWay), canariesLeft(replaced));
  }

  /// The number of further slots that may be replaced before the update holds.
  long canariesLeft(long replaced) {
    return hasCanaries() ? Math.max(0, canaries - replaced) : Long.MAX_VALUE;
  }

  /// Whether the failures exceed the allowed ratio. Canaries are measured by their own number.
  boolean isTooMany(int failed, int slots) {
    var all = hasCanaries() ? Math.min(canaries, slots) : slots;
    return failed > 0 && (all == 0 || (double) failed / all > config.getMaxFailureRatio());
  }
}
