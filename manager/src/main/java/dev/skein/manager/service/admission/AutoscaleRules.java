package dev.skein.manager.service.admission;

import static dev.skein.manager.rpc.Rejection.invalid;

import com.google.protobuf.Duration;
import dev.skein.common.time.Times;
import dev.skein.manager.mutation.DurationRules;
import dev.skein.manager.mutation.SpecLimits;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.service.state.ServicePorts;
import dev.skein.model.network.Ports;
import dev.skein.model.service.Defaults;
import dev.skein.proto.v1.Autoscale;
import dev.skein.proto.v1.Protocol;
import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.ServiceSpec;
import java.util.stream.Stream;

/// Validates autoscaling settings.
final class AutoscaleRules {
  private static final double TARGET_MAX = 1e9;

  /// The autoscaler keeps each service's recommendations for at most this long.
  private static final java.time.Duration DELAY_MAX = java.time.Duration.ofHours(24);

  private AutoscaleRules() {}

  /// @throws Rejection naming the first problem
  static void check(ServiceSpec spec) throws Rejection {
    var autoscale = spec.getAutoscale();
    if (!Defaults.isReplicated(spec)) {
      throw invalid(
          "only replicated services can be scaled by themselves: %s is not one", spec.getName());
    }
    var min = Defaults.autoscaleMin(autoscale);
    if (autoscale.getMax() == 0) {
      throw invalid(
          "autoscale: max is missing: say how many replicas %s may have at most, as in --max 10",
          spec.getName());
    }
    SpecLimits.checkReplicas("autoscale: max", autoscale.getMax(), 1);
    if (min < 0 || min > autoscale.getMax()) {
      throw invalid(
          "autoscale: min %s must be between 0 and max, which is %d",
          Long.toUnsignedString(min), autoscale.getMax());
    }
    checkTargets(autoscale);
    checkDelay("autoscale-scale-down-delay", autoscale.getScaleDownDelay());
    checkDelay("autoscale-scale-up-delay", autoscale.getScaleUpDelay());
    if (needsMesh(autoscale)
        && !hasMeshPort(spec)
        && spec.getRoutesList().stream().allMatch(Route::hasRedirect)) {
      throw invalid(
          "autoscale: service %s publishes no tcp port through the mesh, which is what counts"
              + " connections and wakes a service that has no replicas: publish one, add a route,"
              + " or use min 1 and target-cpu",
          spec.getName());
    }
  }

  private static void checkTargets(Autoscale autoscale) throws Rejection {
    var targets =
        Stream.of(
                autoscale.getTargetCpu(),
                autoscale.getTargetConnections(),
                autoscale.getTargetRps())
            .filter(target -> target != 0)
            .toList();
    if (targets.size() != 1) {
      throw invalid(
          "autoscale: %d targets given: give one of target-cpu, target-connections, target-rps",
          targets.size());
    }
    var target = targets.getFirst();
    if (!(target > 0 && target <= TARGET_MAX)) {
      throw invalid("autoscale: target %s must be more than 0 and at most %s", target, TARGET_MAX);
    }
  }

  private static void checkDelay(String name, Duration delay) throws Rejection {
    DurationRules.check(name, delay);
    if (Times.duration(delay).compareTo(DELAY_MAX) > 0) {
      throw invalid(
          "%s of %s is longer than %s",
          name, DurationRules.text(Times.duration(delay)), DurationRules.text(DELAY_MAX));
    }
  }

  private static boolean needsMesh(Autoscale autoscale) {
    return Defaults.autoscaleMin(autoscale) == 0 || autoscale.getTargetCpu() == 0;
  }

  private static boolean hasMeshPort(ServiceSpec spec) {
    return spec.getEndpointSpec().getPortsList().stream()
        .anyMatch(port ->
            !ServicePorts.isHostMode(port) && Ports.protocol(port) == Protocol.PROTOCOL_TCP);
  }
}
