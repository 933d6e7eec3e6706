package dev.skein.system.sim;

import java.time.Duration;
import java.util.List;
import java.util.function.BooleanSupplier;

/// Lets a scripted cluster's time pass in short steps, so that a month reads as a sequence.
final class MonthClock {
  static final Duration STEP = Duration.ofMillis(250);

  private final SimulatedCluster cluster;
  private final List<Runnable> afterStep;

  MonthClock(SimulatedCluster cluster, List<Runnable> afterStep) {
    this.cluster = cluster;
    this.afterStep = afterStep;
  }

  void pass(Duration length) {
    var _ = await(length, () -> false);
  }

  /// Lets time pass until the condition holds, and returns false if the bound comes first.
  boolean await(Duration bound, BooleanSupplier condition) {
    var end = cluster.now().plus(bound);
    while (!condition.getAsBoolean()) {
      if (!cluster.now().isBefore(end)) {
        return false;
      }
      cluster.passUntil(cluster.now().plus(STEP));
      afterStep.forEach(Runnable::run);
    }
    return true;
  }
}
