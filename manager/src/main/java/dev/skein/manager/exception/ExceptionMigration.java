package dev.skein.manager.exception;

import dev.skein.manager.route.state.Bypass;
import dev.skein.manager.route.state.Bypasses;
import dev.skein.manager.service.state.ServiceExceptions;
import dev.skein.manager.service.state.ServicePorts;
import dev.skein.manager.service.state.UpdateStates;
import dev.skein.model.network.FirewallExceptions;
import dev.skein.model.network.HostFirewalls;
import dev.skein.model.network.Networks;
import dev.skein.model.network.Ports;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.NetworkAttachmentConfig;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.SpecRevision;
import dev.skein.proto.v1.TaskSpec;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/// Records the access that services had before feature level 14 as unconfirmed exceptions. Pure.
public final class ExceptionMigration {
  private ExceptionMigration() {}

  /// Returns the changes of the services that lack a record, or else the one that ends this step.
  /// It finds its work in the state, so it also covers a service that was created meanwhile.
  ///
  /// @param isBackup whether the state may be restored on machines with other firewalls
  public static Stream<Change> nextChanges(ClusterState state, Cluster cluster, boolean isBackup) {
    if (!cluster.getExceptionsPending()) {
      return Stream.empty();
    }
    var firewalls = new BypassedFirewalls(state);
    var changes = new ArrayList<Change>();
    for (var service : state.services().values()) {
      var needed = new LinkedHashSet<String>();
      // With these settings, an admin has turned the task firewall on, or has opted out.
      if (!cluster.getSpec().hasTaskFirewall() && isRestricted(state, service)) {
        needed.addAll(List.of(FirewallExceptions.METADATA, FirewallExceptions.PORTS));
      }
      kernelPorts(service)
          .filter(port -> isBackup || firewalls.findNodes(port).findAny().isPresent())
          .forEach(port -> needed.add(HostFirewalls.exceptionFor(port)));
      var recorded = record(state, service, needed);
      if (!recorded.equals(service)) {
        changes.add(ChangeSets.update(recorded));
      }
    }
    if (changes.isEmpty()) {
      changes.add(ChangeSets.update(cluster.toBuilder().clearExceptionsPending().build()));
    }
    return changes.stream();
  }

  /// The previous spec gets them too, so that they don't appear as part of the last update.
  private static Service record(ClusterState state, Service service, Set<String> needed) {
    var spec = service.getSpec();
    var added =
        needed.stream().filter(it -> !spec.getTaskFirewallAllowList().contains(it)).toList();
    var recorded = service.toBuilder();
    if (!added.isEmpty()) {
      recorded.getSpecBuilder().addAllTaskFirewallAllow(added);
      if (service.hasPreviousSpec()) {
        var previous = service.getPreviousSpec();
        recorded.setPreviousSpec(
            ServiceExceptions.with(
                previous, Stream.concat(ServiceExceptions.of(previous), added.stream())));
      }
    }
    Stream.concat(added.stream(), Bypasses.of(state, spec).stream().map(Bypass::name))
        .distinct()
        .filter(name -> !service.getUnconfirmedExceptionsList().contains(name))
        .forEach(recorded::addUnconfirmedExceptions);
    return recorded.build();
  }

  /// Whether the task firewall applies to the service's tasks, old ones included.
  private static boolean isRestricted(ClusterState state, Service service) {
    return Stream.concat(
            Stream.of(service.getSpec().getTaskTemplate()),
            service.getRevisionsList().stream().map(SpecRevision::getTask))
        .anyMatch(task -> !Networks.isOnHost(task) && !isIsolated(state, task));
  }

  private static boolean isIsolated(ClusterState state, TaskSpec task) {
    return task.getNetworksCount() > 0
        && task.getNetworksList().stream()
            .map(NetworkAttachmentConfig::getTarget)
            .allMatch(id -> {
              var network = state.objects(Kinds.NETWORK).get(id);
              return id.equals(Networks.NONE)
                  || (network != null && network.getSpec().getInternal());
            });
  }

  /// Returns the ports that the kernel forwards to tasks, now or after the rollback of an update in
  /// progress. The mesh's proxy, and tasks on the host network, have always obeyed the firewall.
  private static Stream<PortConfig> kernelPorts(Service service) {
    var ports = new ArrayList<PortConfig>();
    if (!Networks.isOnHost(service.getSpec().getTaskTemplate())) {
      ports.addAll(ServicePorts.askedAndHeld(service).toList());
    }
    var previous = service.getPreviousSpec();
    if ((UpdateStates.isRolling(service) || UpdateStates.isPaused(service))
        && !Networks.isOnHost(previous.getTaskTemplate())) {
      ports.addAll(previous.getEndpointSpec().getPortsList());
    }
    return ports.stream()
        .filter(port -> port.getPublishedPort() != 0 || ServicePorts.isHostMode(port))
        .filter(ServicePorts::isRemote)
        .filter(port -> !Ports.needsProxy(port.getOptions()));
  }
}
