package dev.skein.manager.service.autoscale;

import dev.skein.model.service.Defaults;
import dev.skein.proto.v1.Autoscale;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/// The number of replicas that a service should have by its current demand.
///
/// @param replicas within the service's bounds
/// @param why the reason, to follow "from 2 to 5 replicas: "
record ReplicaRecommendation(long replicas, String why) {
  /// The tolerance around the target, within which nothing is scaled. This value is Kubernetes', as
  /// is the rule that the number of replicas is the load divided by the target.
  static final double TOLERANCE = 0.1;

  /// A service at most doubles at once, or grows by this number if that is more: one wrong sample
  /// must not flood the cluster.
  static final long STEP_MIN = 4;

  /// Returns the recommendation, or null if there are no measurements.
  ///
  /// @param present the replicas that the service asks for now
  static @Nullable ReplicaRecommendation of(Autoscale spec, long present, ScalingMetrics demand) {
    if (present == 0) {
      return demand.isUsed()
          ? new ReplicaRecommendation(1, "connections wait for a replica")
          : new ReplicaRecommendation(Defaults.autoscaleMin(spec), "nobody uses it");
    }
    if (Defaults.autoscaleMin(spec) == 0 && demand.complete() && !demand.isUsed()) {
      return new ReplicaRecommendation(0, "nobody uses it");
    }
    var load = Load.of(spec, demand);
    if (load == null) {
      return null;
    }
    var needed = load.replicas(present);
    if (needed < present && !demand.complete()) {
      needed = present;
    }
    var most = Math.min(spec.getMax(), Math.max(present * 2, present + STEP_MIN));
    var least = Math.max(1, Defaults.autoscaleMin(spec));
    return new ReplicaRecommendation(Math.max(least, Math.min(most, needed)), load.words);
  }

  /// The load of all replicas together.
  ///
  /// @param known the measured part
  /// @param unknown the load of the replicas not measured, if each is on target
  /// @param target the wanted load of one replica
  private record Load(double known, double unknown, double target, String words) {
    static @Nullable Load of(Autoscale spec, ScalingMetrics demand) {
      if (spec.getTargetCpu() > 0) {
        if (demand.measured() == 0) {
          return null;
        }
        return new Load(
            demand.cpu(),
            (demand.running() - demand.measured()) * spec.getTargetCpu(),
            spec.getTargetCpu(),
            "%s%% of CPU each, %s%% wanted"
                .formatted(number(demand.cpu() / demand.measured()), number(spec.getTargetCpu())));
      }
      if (spec.getTargetConnections() > 0) {
        return new Load(
            demand.connections(),
            0,
            spec.getTargetConnections(),
            "%s connections open, %s wanted for each replica"
                .formatted(number(demand.connections()), number(spec.getTargetConnections())));
      }
      return new Load(
          demand.perSecond(),
          0,
          spec.getTargetRps(),
          "%s requests or connections per second, %s wanted for each replica"
              .formatted(number(demand.perSecond()), number(spec.getTargetRps())));
    }

    /// The number of replicas for this load. Replicas not measured count as idle when scaling up,
    /// and as on target when scaling down.
    long replicas(long present) {
      if (known > present * target * (1 + TOLERANCE)) {
        return ceiling(known);
      }
      return known + unknown < present * target * (1 - TOLERANCE)
          ? Math.min(present, ceiling(known + unknown))
          : present;
    }

    private long ceiling(double load) {
      return (long) Math.ceil(load / target);
    }

    private static String number(double value) {
      return value >= 10 || value == Math.rint(value)
          ? Long.toString(Math.round(value))
          : String.format(Locale.ROOT, "%.1f", value);
    }
  }
}
