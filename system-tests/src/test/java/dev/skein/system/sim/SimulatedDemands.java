package dev.skein.system.sim;

import dev.skein.common.time.Times;
import dev.skein.proto.v1.DiscreteGenericResource;
import dev.skein.proto.v1.GenericResource;
import dev.skein.proto.v1.NamedGenericResource;
import dev.skein.proto.v1.PlacementStrategy;
import dev.skein.proto.v1.TaskSpec;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;

/// Special demands of some services: a health check, restart back-off, a generic resource, bin
/// packing.
final class SimulatedDemands {
  /// A generic resource; each node has two, with names.
  static final String GPU = "gpu";

  private SimulatedDemands() {}

  /// The generic resources of each node.
  static List<GenericResource> gpus() {
    return Stream.of("one", "two")
        .map(name ->
            GenericResource.newBuilder()
                .setNamedResourceSpec(NamedGenericResource.newBuilder().setKind(GPU).setValue(name))
                .build())
        .toList();
  }

  static void add(TaskSpec.Builder spec, Chance chance) {
    if (chance.in(3)) {
      spec.getContainerSpecBuilder()
          .getHealthcheckBuilder()
          .addTest("CMD")
          .addTest("check")
          .setInterval(Times.proto(chance.millis(200, 2_000)))
          .setStartInterval(Times.proto(chance.millis(100, 1_000)))
          .setStartPeriod(Times.proto(chance.millis(0, 4_000)))
          .setRetries(chance.between(2, 4));
      if (chance.in(6)) {
        spec.getContainerSpecBuilder().addArgs(SimulatedProcess.SICK);
      }
    }
    if (chance.in(3)) {
      spec.getRestartPolicyBuilder().setMaxDelay(Times.proto(Duration.ofSeconds(20)));
    }
    if (chance.in(6)) {
      spec.getResourcesBuilder()
          .getReservationsBuilder()
          .addGenericResources(
              GenericResource.newBuilder()
                  .setDiscreteResourceSpec(
                      DiscreteGenericResource.newBuilder().setKind(GPU).setValue(1)));
    }
    if (chance.in(4)) {
      spec.getPlacementBuilder().setStrategy(PlacementStrategy.PLACEMENT_STRATEGY_BINPACK);
    }
  }

  /// Gives a task as much time to become healthy as its process may take. With a less patient
  /// health check every second task fails, and an update of many never succeeds.
  static void grantWarmUp(TaskSpec.Builder spec) {
    if (spec.getContainerSpec().hasHealthcheck()) {
      spec.getContainerSpecBuilder()
          .getHealthcheckBuilder()
          .setStartPeriod(Times.proto(SimulatedProcess.WARM_UP_MAX));
    }
  }
}
