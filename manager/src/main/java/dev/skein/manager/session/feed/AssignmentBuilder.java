package dev.skein.manager.session.feed;

import dev.skein.common.time.Times;
import dev.skein.manager.migration.state.OldDefaults;
import dev.skein.manager.route.state.RoutePorts;
import dev.skein.manager.service.state.FirewallPolicies;
import dev.skein.manager.service.state.ServicePorts;
import dev.skein.manager.service.state.SlotIdentities;
import dev.skein.manager.service.state.TemplateExpander;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.manager.vm.state.KeptDisks;
import dev.skein.manager.volume.state.Shares;
import dev.skein.manager.volume.state.VolumeLocator;
import dev.skein.model.service.RuntimeKind;
import dev.skein.model.task.TaskStates;
import dev.skein.model.vm.Vms;
import dev.skein.model.volume.AnonymousVolumes;
import dev.skein.proto.v1.AssignedTask;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskSpec;
import dev.skein.proto.v1.TaskState;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import dev.skein.state.ObjectChange;
import dev.skein.state.SpecRevisions;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Computes the assignments sent to nodes. Pure functions of the replicated state.
public final class AssignmentBuilder {

  private AssignmentBuilder() {}

  /// Whether the scheduler has assigned the task to a node.
  public static boolean isAssigned(Task task) {
    return !task.getNodeId().isEmpty()
        && !TaskStates.isBefore(task.getStatus().getState(), TaskState.TASK_STATE_ASSIGNED);
  }

  /// The update that a change sends to the task's node; null for none.
  public static @Nullable AssignedTask update(ClusterState state, ObjectChange<Task> change) {
    var before = change.before();
    var after = change.after();
    if (after == null || !isAssigned(after)) {
      return null;
    }
    if (before == null || !isAssigned(before) || !before.getNodeId().equals(after.getNodeId())) {
      return full(state, after);
    }
    var desiredMoved = TaskStates.toldDesired(before) != TaskStates.toldDesired(after);
    var orphaned =
        before.getStatus().getState() != after.getStatus().getState()
            && after.getStatus().getState() == TaskState.TASK_STATE_ORPHANED;
    var asksForImages = !before.getNextImages().equals(after.getNextImages());
    return desiredMoved || orphaned || asksForImages ? brief(state, after).build() : null;
  }

  /// Returns the task with everything its node needs to run it. Ended tasks carry no spec.
  public static AssignedTask full(ClusterState state, Task task) {
    var assigned = brief(state, task);
    var service = state.service(task.getServiceId());
    if (service == null || TaskStates.isTerminal(task.getStatus().getState())) {
      return assigned.build();
    }
    assigned
        .setServiceName(service.getSpec().getName())
        .setFreshDisk(KeptDisks.adoptsNothing(service))
        .setAdvertisedOnly(OldDefaults.isFromFirstRelease(state.cluster(), service));
    if (SpecRevisions.isCurrent(service, task)) {
      assigned.setSpec(expanded(state, service, task, service.getSpec().getTaskTemplate()));
    } else {
      var revision = SpecRevisions.find(service, task.getSpecVersion());
      if (revision != null) {
        assigned.setSpec(expanded(state, service, task, revision.getTask()));
      }
    }
    var holder = service.getJobStatus().getFloatingHolder();
    if (assigned.hasSpec() && isAssigned(task) && holder.getNodeId().equals(task.getNodeId())) {
      assigned
          .getSpecBuilder()
          .getContainerSpecBuilder()
          .addEnv("SKEIN_FLOATING_ADDRESS=" + holder.getAddress());
    }
    var node = state.node(task.getNodeId());
    if (node != null && SecretDelivery.hasTemplate(assigned.getSpec(), state)) {
      assigned.setTemplateContext(TemplateExpander.context(service, node, task).toString());
    }
    return assigned.addAllPorts(ports(state, task)).build();
  }

  /// Returns the task without its spec. A service may change its stack, its access control or
  /// whether it keeps anonymous volumes, so every update has the replica, the stack and the
  /// firewall policy.
  public static AssignedTask.Builder brief(ClusterState state, Task task) {
    var assigned = AssignedTask.newBuilder().setTask(task);
    if (TaskStates.standsBy(task)) {
      assigned.getTaskBuilder().setDesiredState(TaskStates.toldDesired(task));
    }
    var service = state.service(task.getServiceId());
    if (service != null) {
      assigned.setStack(Stacks.owner(Kinds.SERVICE, service));
      assigned.setWorkload(service.getSpec().getWorkload());
      var node = service.getSharesCount() == 0 ? null : state.node(task.getNodeId());
      if (node != null) {
        Shares.Required.of(service, SpecRevisions.template(service, task.getSpecVersion()))
            .on(node)
            .forEach(mount -> assigned.addShareTargets(mount.spec().getTarget()));
      }
      var policy = FirewallPolicies.of(state.clusterOrEmpty(), service, task.getSpecVersion());
      if (policy != null) {
        assigned.setFirewall(policy);
      }
    }
    return service == null ? assigned : withReplica(state, service, task, assigned);
  }

  /// Tells the node what becomes of the task's anonymous volumes and its disk.
  private static AssignedTask.Builder withReplica(
      ClusterState state, Service service, Task task, AssignedTask.Builder assigned) {
    var replica = service.getSpec().getName() + "." + task.getSlot();
    if (AnonymousVolumes.areSetAside(service.getSpec())) {
      assigned.setDiscardingReplica(replica);
    } else if (VolumeLocator.handsOn(state, service) && !isSuperseded(state, task)) {
      assigned.setReplica(replica);
    }
    if (KeptDisks.leavesDiskToAdopt(state, service, task) && !isSuperseded(state, task)) {
      assigned.setAdoptingVolume(AnonymousVolumes.name(replica, Vms.KEPT_TARGET));
    }
    return assigned;
  }

  /// Whether a later task of the slot has run, so that this task's own volumes are outdated.
  private static boolean isSuperseded(ClusterState state, Task task) {
    return task.getSlot() > 0
        && TaskStates.isTerminal(task.getStatus().getState())
        && state.tasksOfSlot(task.getServiceId(), task.getSlot()).stream()
            .filter(Task::hasRunningSince)
            .anyMatch(other -> Times.compare(other.getCreatedAt(), task.getCreatedAt()) > 0);
  }

  private static TaskSpec expanded(ClusterState state, Service service, Task task, TaskSpec spec) {
    var node = state.node(task.getNodeId());
    var expanded =
        TemplateExpander.expanded(
            withDefaults(
                state, task.getKeepsDisk() ? KeptDisks.withDefaultDisk(service, spec) : spec),
            service,
            node == null ? Node.getDefaultInstance() : node,
            task);
    var hostname = SlotIdentities.hostname(service, task, spec);
    return hostname.isEmpty()
        ? expanded
        : expanded.toBuilder()
            .setContainerSpec(expanded.getContainerSpec().toBuilder().setHostname(hostname))
            .build();
  }

  /// A container without log options of its own gets the cluster's when it starts.
  private static TaskSpec withDefaults(ClusterState state, TaskSpec spec) {
    var cluster = state.clusterOrEmpty();
    if (!cluster.getSpec().getTaskDefaults().hasLogDriver()
        || spec.hasLogDriver()
        || !RuntimeKind.of(spec).has(RuntimeKind.Trait.LOG_OPTIONS)) {
      return spec;
    }
    return spec.toBuilder()
        .setLogDriver(cluster.getSpec().getTaskDefaults().getLogDriver())
        .build();
  }

  /// Returns the service's ports at the task's revision. At the current revision they include the
  /// allocated published ports. The ports for routes come last.
  public static List<PortConfig> ports(ClusterState state, Task task) {
    var service = state.service(task.getServiceId());
    var revision = service == null ? null : SpecRevisions.find(service, task.getSpecVersion());
    if (service == null || revision == null) {
      return List.of();
    }
    var allocated = service.getEndpoint().getPortsList();
    var ports =
        new ArrayList<>(
            SpecRevisions.isCurrent(service, task) && !allocated.isEmpty()
                ? allocated
                : revision.getEndpoint().getPortsList());
    ports.replaceAll(ServicePorts::forTask);
    revision.getEndpoint().getRoutePortsList().forEach(target -> ports.add(RoutePorts.of(target)));
    return ports;
  }
}
