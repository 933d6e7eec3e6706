package dev.skein.chaos.drill;

import dev.skein.chaos.experiment.Targets;
import dev.skein.chaos.experiment.Targets.Place;
import dev.skein.chaos.fault.NoTargetException;
import dev.skein.chaos.lab.ChaosCluster;
import dev.skein.cli.client.RequestTarget;
import dev.skein.cli.format.Json;
import dev.skein.common.text.UserText;
import dev.skein.proto.v1.Service;
import java.io.IOException;
import java.util.List;
import java.util.Optional;

/// Finds the place of a drill's step, and decides whether the fault is allowed there. The guard of
/// the quorum follows when the fault begins.
///
/// @param mayLoseData whether a fault may hit tasks that have data, of whichever stack
record StepGuard(ChaosCluster cluster, boolean mayLoseData) {

  private static final int NAMES_MAX = 3;

  /// The step's place now, if possible on a node that allows faults.
  ///
  /// @throws NoTargetException if it has none
  Place find(DrillPlan.Step step) throws IOException {
    var places =
        Targets.find(cluster, step.target()).stream()
            .filter(place -> step.node().isEmpty() || place.node().name().equals(step.node()))
            .toList();
    if (places.isEmpty()) {
      throw new NoTargetException(
          "no task of %s runs on %s".formatted(step.target().subject(), step.node()));
    }
    return places.stream()
        .filter(place -> place.node().forbidden().isEmpty())
        .findFirst()
        .orElse(places.getFirst());
  }

  /// The tasks of all services that a fault would hit.
  List<Place> hit(DrillFault fault, Place place) throws IOException {
    return fault == DrillFault.TASK_KILL
        ? List.of(place)
        : Targets.runningTasks(cluster).stream()
            .filter(other -> other.node().equals(place.node()))
            .toList();
  }

  /// Why the fault may not be injected; empty if it may.
  Optional<String> refusal(DrillFault fault, Place place) throws IOException {
    var never = fault.fault().unsupported(cluster).or(place.node()::forbidden);
    if (never.isPresent()) {
      return never;
    }
    if (!mayLoseData) {
      var withData =
          DrilledStack.withData(
              cluster.ask(client -> client.list("/services", Service.getDefaultInstance())));
      var owners =
          hit(fault, place).stream().map(Place::service).filter(withData::contains).toList();
      if (!owners.isEmpty()) {
        return Optional.of(
            "it can cost data of %s; allow that with --accept-data-loss"
                .formatted(UserText.some(owners.stream().distinct().toList(), NAMES_MAX)));
      }
    }
    if (fault == DrillFault.DRAIN) {
      var node = cluster.object(RequestTarget.of("/nodes", place.node().id()).toString());
      var availability = Json.text(node, "Spec.Availability");
      if (!availability.equals("active")) {
        // The fault's end would make the node active.
        return Optional.of(
            "the availability of %s is %s".formatted(place.node().name(), availability));
      }
    }
    return Optional.empty();
  }
}
