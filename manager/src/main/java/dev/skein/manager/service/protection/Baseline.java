package dev.skein.manager.service.protection;

import dev.skein.manager.route.admission.RouteLabels;
import dev.skein.manager.route.state.ClusterRoutes;
import dev.skein.manager.route.state.RouteTable;
import dev.skein.manager.volume.admission.StandbyRules;
import dev.skein.manager.volume.admission.VolumeBackupRules;
import dev.skein.model.route.Routes;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.state.ClusterState;
import java.util.HashMap;
import java.util.List;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Collectors;

/// The routes and services whose protections a change keeps.
///
/// @param specs returns the default instance for an unknown name
/// @param isRunning false if it has only what is gone
record Baseline(RouteTable routes, Function<String, ServiceSpec> specs, boolean isRunning) {
  private static final ServiceSpec NONE = ServiceSpec.getDefaultInstance();

  static Baseline running(ClusterState state) {
    return new Baseline(RouteTable.of(state), name -> runningSpec(state, name), true);
  }

  private static ServiceSpec runningSpec(ClusterState state, String name) {
    var service = state.serviceByName(name);
    return service == null ? NONE : service.getSpec();
  }

  /// Has the recorded protections of the routes, ports and volumes that are gone. For those that
  /// still exist the record is outdated, because a user may have removed a protection since.
  ///
  /// @param recorded the wanted specs as they once ran, in the same order
  static Baseline gone(ClusterState state, List<ServiceSpec> wanted, List<ServiceSpec> recorded) {
    var routed =
        ClusterRoutes.all(state).stream()
            .map(each -> Routes.address(each.route()))
            .collect(Collectors.toSet());
    var routes = new RouteTable();
    var specs = new HashMap<String, ServiceSpec>();
    for (var i = 0; i < wanted.size(); i++) {
      var name = wanted.get(i).getName();
      var spec = settings(recorded.get(i), runningSpec(state, name));
      setRoutes(spec, wanted.get(i), recorded.get(i), routed);
      specs.put(name, spec.build());
      routes.add(spec.build());
    }
    return new Baseline(routes, name -> specs.getOrDefault(name, NONE), false);
  }

  private static void setRoutes(
      ServiceSpec.Builder spec, ServiceSpec wanted, ServiceSpec recorded, Set<String> routed) {
    spec.clearRoutes();
    RouteLabels.expected(NONE, wanted).getRoutesList().stream()
        .filter(route -> routed.contains(Routes.address(route)))
        .forEach(spec::addRoutes);
    RouteLabels.expected(NONE, recorded).getRoutesList().stream()
        .filter(route -> !routed.contains(Routes.address(route)))
        .forEach(spec::addRoutes);
  }

  private static ServiceSpec.Builder settings(ServiceSpec recorded, ServiceSpec running) {
    var spec = recorded.toBuilder();
    if (running.equals(NONE)) {
      return spec;
    }
    var backedUp = running.toBuilder().setVolumeBackup(recorded.getVolumeBackup()).build();
    if (VolumeBackupRules.obstacle(backedUp).isEmpty()
        && (VolumeBackupRules.namesData(backedUp) || running.hasVolumeBackup())) {
      spec.clearVolumeBackup();
    }
    if (StandbyRules.obstacle(running) == null) {
      spec.clearStandby();
    }
    var ports =
        recorded.getEndpointSpec().getPortsList().stream()
            .filter(port -> KeptSettings.withSameTarget(running, port).isEmpty())
            .toList();
    spec.getEndpointSpecBuilder().clearPorts().addAllPorts(ports);
    return spec;
  }
}
