package dev.skein.manager.exception;

import dev.skein.manager.route.state.Bypass;
import dev.skein.manager.route.state.Bypasses;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.service.admission.ServiceAdmission;
import dev.skein.manager.service.state.ServiceExceptions;
import dev.skein.manager.service.state.UpdateStates;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.UpdateServiceRequest;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;

/// What confirming or closing does to one service. Pure.
///
/// @param settled the names of the exceptions that are no longer unconfirmed
/// @param obstacles for each exception that can't be closed, what to do instead
record ServiceSettlement(
    Service before, Service after, List<String> settled, List<String> obstacles) {

  /// @param names unconfirmed exceptions of the service
  static ServiceSettlement confirm(Service service, List<String> names) {
    return new ServiceSettlement(service, withoutMarks(service, names), names, List.of());
  }

  /// Removes firewall exceptions, which replaces no task. A port that bypasses a route is
  /// unpublished by an ordinary update.
  ///
  /// @param names unconfirmed exceptions of the service
  static ServiceSettlement close(
      ClusterState state, Service service, List<String> names, Instant now) {
    var settled = new ArrayList<>(names);
    var obstacles = new ArrayList<String>();
    var bypasses =
        Bypasses.of(state, service.getSpec()).stream()
            .filter(it -> names.contains(it.name()))
            .toList();
    var onHost = bypasses.stream().filter(bypass -> bypass.port() == null).findAny();
    if (onHost.isPresent()) {
      settled.remove(onHost.get().name());
      obstacles.add(
          "service %1$s is on the host network, where Skein can't close its port: run it as a container on another network, or turn on encryption with \"skein swarm update --encrypt\", or close the port in the host firewall and run \"skein swarm exceptions confirm %1$s\""
              .formatted(service.getSpec().getName()));
    }
    var updated = service;
    var ports = bypasses.stream().filter(bypass -> bypass.port() != null).toList();
    try {
      updated = ports.isEmpty() ? service : unpublish(state, service, ports, now);
    } catch (Rejection refused) {
      for (var bypass : ports) {
        settled.remove(bypass.name());
        obstacles.add(
            "%s of service %s stays published: %s"
                .formatted(
                    bypass.describeWay(), service.getSpec().getName(), refused.getMessage()));
      }
    }
    var rest = ServiceExceptions.of(updated.getSpec()).filter(each -> !settled.contains(each));
    var closed = updated.toBuilder().setSpec(ServiceExceptions.with(updated.getSpec(), rest));
    return new ServiceSettlement(
        service, withoutMarks(closed.build(), settled), settled, obstacles);
  }

  private static Service unpublish(
      ClusterState state, Service service, List<Bypass> bypasses, Instant now) throws Rejection {
    var stack = state.byName(Kinds.STACK, Stacks.owner(Kinds.SERVICE, service));
    if (stack != null && Stacks.hasStepsLeft(state, stack)) {
      throw Rejection.precondition(
          "stack %s is deploying, and might publish it again; repeat the command afterwards",
          stack.getSpec().getName());
    }
    if (ServiceAdmission.isUnderWay(state, service) || UpdateStates.isRollingBack(service)) {
      throw Rejection.precondition(
          "an update or a rollback of the service has not finished; repeat the command afterwards");
    }
    var ports = new ArrayList<>(service.getSpec().getEndpointSpec().getPortsList());
    bypasses.forEach(bypass -> ports.remove(bypass.port()));
    var request =
        UpdateServiceRequest.newBuilder().setRef(service.getId()).setSpec(service.getSpec());
    request.getSpecBuilder().getEndpointSpecBuilder().clearPorts().addAllPorts(ports);
    var admitted = ServiceAdmission.update(state, request.build(), Set.of(), now);
    return admitted.changes().getFirst().getUpdate().getService();
  }

  private static Service withoutMarks(Service service, List<String> names) {
    var rest = service.getUnconfirmedExceptionsList().stream().filter(it -> !names.contains(it));
    return service.toBuilder()
        .clearUnconfirmedExceptions()
        .addAllUnconfirmedExceptions(rest.toList())
        .build();
  }

  String name() {
    return before.getSpec().getName();
  }
}
