package dev.skein.manager.service.admission;

import static dev.skein.manager.rpc.Rejection.invalid;

import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.model.network.Networks;
import dev.skein.model.service.Mode;
import dev.skein.model.service.RuntimeKind;
import dev.skein.model.service.SharedNamespaces;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.state.ClusterState;
import java.util.ArrayList;

/// Validates the namespaces that a service shares with others.
final class SharedNamespaceRules {
  private SharedNamespaceRules() {}

  static void check(ClusterState state, ServiceSpec spec) throws Rejection {
    var task = spec.getTaskTemplate();
    var container = task.getContainerSpec();
    var owners = container.getNamespaceOwners();
    if (SharedNamespaces.owners(owners).isEmpty() && !container.getIpcShareable()) {
      return;
    }
    if (TaskSpecRules.runtime(task) != RuntimeKind.CONTAINER) {
      throw invalid("only containers can share namespaces");
    }
    if (!owners.getPid().isEmpty() && (container.getHostPid() || container.getSystem())) {
      throw invalid("a system container, or one with pid: host, can't join another PID namespace");
    }
    if (!owners.getNetwork().isEmpty()
        && (!Networks.joins(task, Networks.NONE)
            || task.getNetworksCount() > 1
            || spec.getEndpointSpec().getPortsCount() > 0
            || spec.getRoutesCount() > 0)) {
      throw invalid(
          "service %s uses the network of %s: give networks, ports and routes to that service",
          spec.getName(), owners.getNetwork());
    }
    // A service whose owner was removed can still be scaled.
    var stored = state.serviceByName(spec.getName());
    var before = stored == null ? null : stored.getSpec().getTaskTemplate().getContainerSpec();
    if (before == null || !before.getNamespaceOwners().equals(owners)) {
      for (var name : SharedNamespaces.owners(owners)) {
        checkOwner(state, spec, name);
      }
    }
    var reached = new ArrayList<>(SharedNamespaces.owners(owners));
    for (var i = 0; i < reached.size(); i++) {
      var owner = state.serviceByName(reached.get(i));
      if (reached.get(i).equalsIgnoreCase(spec.getName())) {
        throw invalid("service %s would join its own namespaces, in a circle", spec.getName());
      } else if (owner != null) {
        SharedNamespaces.owners(owner.getSpec()).stream()
            .filter(name -> !reached.contains(name))
            .forEach(reached::add);
      }
    }
  }

  private static void checkOwner(ClusterState state, ServiceSpec spec, String name)
      throws Rejection {
    var owner = Stacks.sibling(state, spec, name);
    if (owner == null) {
      throw invalid(
          "service %s can join only the namespaces of its own stack, which has no service %s",
          spec.getName(), name);
    }
    var task = owner.getSpec().getTaskTemplate();
    if (RuntimeKind.of(task) != RuntimeKind.CONTAINER || Mode.of(owner.getSpec()).isJob()) {
      throw invalid(
          "service %s has no namespaces to join: it must be a container that stays", name);
    }
    var container = task.getContainerSpec();
    if (spec.getTaskTemplate().getContainerSpec().getNamespaceOwners().getIpc().equals(name)
        && !container.getIpcShareable()
        && container.getNamespaceOwners().getIpc().isEmpty()) {
      throw invalid("the IPC namespace of service %s is not shareable: deploy it too", name);
    }
  }
}
