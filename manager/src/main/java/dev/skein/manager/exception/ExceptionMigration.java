package dev.skein.manager.exception;

import dev.skein.manager.route.state.Bypass;
import dev.skein.manager.route.state.Bypasses;
import dev.skein.manager.service.state.FirewallPolicies;
import dev.skein.manager.service.state.ServiceExceptions;
import dev.skein.manager.service.state.ServicePorts;
import dev.skein.manager.service.state.UpdateStates;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.model.network.FirewallExceptions;
import dev.skein.model.network.HostFirewalls;
import dev.skein.model.network.Networks;
import dev.skein.model.network.Ports;
import dev.skein.model.network.TaskFirewallMode;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.NetworkAttachmentConfig;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.SpecRevision;
import dev.skein.proto.v1.Stack;
import dev.skein.proto.v1.TaskSpec;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import dev.skein.state.SpecRevisions;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Stream;

/// Records the access that services had before feature level 14 as unconfirmed exceptions. Pure.
public final class ExceptionMigration {
  private final ClusterState state;

  /// Whether a host firewall may refuse a client at a port.
  private final Predicate<PortConfig> mayClose;

  private ExceptionMigration(ClusterState state, Predicate<PortConfig> mayClose) {
    this.state = state;
    this.mayClose = mayClose;
  }

  /// Returns the changes of the services that lack a record and of the running deployments, or else
  /// the one that ends this step. It finds its work in the state, so it also covers a service that
  /// was created meanwhile.
  ///
  /// @param isBackup whether the state may be restored on machines with other firewalls
  public static Stream<Change> nextChanges(ClusterState state, Cluster cluster, boolean isBackup) {
    if (!cluster.getExceptionsPending()) {
      return Stream.empty();
    }
    var firewalls = new BypassedFirewalls(state);
    var migration = new ExceptionMigration(state, port -> isBackup || firewalls.mayClose(port));
    var changes = new ArrayList<Change>();
    for (var service : state.services().values()) {
      var recorded = record(service, migration.findNeeded(service));
      if (!recorded.equals(service)) {
        changes.add(ChangeSets.update(recorded));
      }
    }
    for (var stack : state.objects(Kinds.STACK).values()) {
      if (Stacks.isDeploying(stack) && !Stacks.latest(stack).getRecordsExceptions()) {
        var marked = stack.toBuilder();
        marked.getRevisionsBuilder(stack.getRevisionsCount() - 1).setRecordsExceptions(true);
        changes.add(ChangeSets.update(Kinds.STACK, marked.build()));
      }
    }
    if (changes.isEmpty()) {
      changes.add(ChangeSets.update(cluster.toBuilder().clearExceptionsPending().build()));
    }
    return changes.stream();
  }

  /// Returns the changes of a deployment's step. If the deployment was running during the
  /// migration, its services get the exceptions for what the step adds. Those that an admin has
  /// removed meanwhile stay removed.
  public static List<Change> amendStep(ClusterState state, Stack stack, List<Change> step) {
    if (!Stacks.latest(stack).getRecordsExceptions()) {
      return step;
    }
    var migration = new ExceptionMigration(state, new BypassedFirewalls(state)::mayClose);
    return step.stream().map(change -> migration.amend(stack, change)).toList();
  }

  /// Returns the exceptions that such a deployment must not record again for a service, which it
  /// may have removed in order to recreate it. Empty for any other deployment.
  public static Set<String> findRecorded(ClusterState state, Stack stack, String service) {
    return Stacks.latest(stack).getRecordsExceptions()
        ? new ExceptionMigration(state, new BypassedFirewalls(state)::mayClose)
            .findRecorded(stack, service)
        : Set.of();
  }

  private Set<String> findRecorded(Stack stack, String name) {
    var running = state.serviceByName(name);
    return running == null
        ? new LinkedHashSet<>(Stacks.heldExceptions(stack, name).getRecordedList())
        : findNeeded(running);
  }

  private Change amend(Stack stack, Change change) {
    var amended = change.toBuilder();
    if (change.getCreate().hasService()) {
      amended.getCreateBuilder().setService(recordAdded(stack, change.getCreate().getService()));
    } else if (change.getUpdate().hasService()) {
      amended.getUpdateBuilder().setService(recordAdded(stack, change.getUpdate().getService()));
    }
    return amended.build();
  }

  private Service recordAdded(Stack stack, Service service) {
    var needed = findNeeded(service);
    needed.removeAll(findRecorded(stack, service.getSpec().getName()));
    return record(service, needed);
  }

  /// Returns the names of the exceptions and bypasses with which the service works as in 0.9.0.
  private Set<String> findNeeded(Service service) {
    var needed = new LinkedHashSet<String>();
    // With these settings, an admin has turned the task firewall on, or has opted out.
    if (!state.clusterOrEmpty().getSpec().hasTaskFirewall() && isRestricted(service)) {
      needed.addAll(List.of(FirewallExceptions.METADATA, FirewallExceptions.PORTS));
    }
    if (closesOnBridge(service)) {
      needed.add(FirewallExceptions.BRIDGE);
    }
    kernelPorts(service)
        .filter(mayClose)
        .forEach(port -> needed.add(HostFirewalls.exceptionFor(port)));
    Bypasses.of(state, service.getSpec()).forEach(bypass -> needed.add(bypass.name()));
    return needed;
  }

  /// A port on a specific address counts only if its clients don't get the exception `ports`.
  private boolean closesOnBridge(Service service) {
    var cluster = state.clusterOrEmpty().toBuilder().clearExceptionsPending().build();
    var confines = TaskFirewallMode.of(cluster) == TaskFirewallMode.ON;
    return Stream.concat(
            Stream.of(service.getSpecVersion()),
            service.getRevisionsList().stream().map(SpecRevision::getVersion))
        .filter(version -> Networks.isOnBridge(SpecRevisions.template(service, version)))
        .map(version -> FirewallPolicies.of(cluster, service, version))
        .filter(Objects::nonNull)
        .anyMatch(policy ->
            policy.getProtectedTargetsCount() > 0
                || (confines && policy.getConfinedTargetsCount() > 0));
  }

  /// The previous spec gets them too, so that they don't appear as part of the last update.
  private static Service record(Service service, Set<String> needed) {
    var spec = service.getSpec();
    var missing =
        needed.stream().filter(it -> !spec.getTaskFirewallAllowList().contains(it)).toList();
    var bypasses = Bypasses.possible(spec).stream().map(Bypass::name).toList();
    var added = missing.stream().filter(it -> !bypasses.contains(it)).toList();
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
    missing.stream()
        .filter(name -> !service.getUnconfirmedExceptionsList().contains(name))
        .forEach(recorded::addUnconfirmedExceptions);
    return recorded.build();
  }

  /// Whether the task firewall applies to the service's tasks, old ones included.
  private boolean isRestricted(Service service) {
    return Stream.concat(
            Stream.of(service.getSpec().getTaskTemplate()),
            service.getRevisionsList().stream().map(SpecRevision::getTask))
        .anyMatch(task -> !Networks.isOnHost(task) && !isIsolated(task));
  }

  private boolean isIsolated(TaskSpec task) {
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
