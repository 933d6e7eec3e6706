package dev.skein.chaos.gate;

import java.util.List;
import java.util.stream.Stream;

/// The rows of all features.
public final class Rows {
  /// Faults of managers cost no calls: replicas and the other nodes' meshes keep working.
  ///
  /// The short run has one fault of each family, and the faults that no cheaper test covers.
  /// docs/contributing/gate.md names the tests that cover the others.
  public static final List<Row> ALL =
      Stream.of(
              DaemonRows.ALL,
              NetworkRows.ALL,
              RepairRows.ALL,
              DiskRows.ALL,
              SlowFollowerRows.ALL,
              ClockRows.ALL,
              FloodRows.ALL,
              ContainerRows.ALL,
              ManagerRows.ALL,
              WorkerRows.ALL,
              MoveRows.ALL,
              RouteRows.ALL,
              StandbyRows.all())
          .flatMap(List::stream)
          .toList();

  private Rows() {}
}
