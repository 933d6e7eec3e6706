package dev.skein.manager.plan.allocate;

import dev.skein.manager.plan.DirtyKeys;
import dev.skein.manager.plan.Plan;
import dev.skein.manager.plan.Planner;
import dev.skein.manager.service.state.Slot;
import dev.skein.manager.service.state.SlotHistory;
import dev.skein.manager.service.state.SlotIdentities;
import dev.skein.manager.volume.state.Replicas;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.manager.volume.state.VolumeLocator;
import dev.skein.model.network.Networks;
import dev.skein.model.replica.ReplicaTraits;
import dev.skein.model.service.RuntimeKind;
import dev.skein.model.task.TaskStates;
import dev.skein.model.vm.Vms;
import dev.skein.model.volume.StandbySettings;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.SlotIdentity;
import dev.skein.proto.v1.Task;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import dev.skein.state.SpecRevisions;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeMap;

/// Records the addresses and the host name of each stateful replica in its service, where they
/// outlive the task history, and passes the addresses on to the slot's next task. The records also
/// outlive a spec without state, because a rollback can restore the state.
///
/// A successor is prepared while its predecessor still has the addresses, so it first gets others.
/// It trades them once the predecessor has ended or is fenced. This planner runs before those that
/// let a task start, so that both happen in one commit.
public final class SlotIdentityPlanner implements Planner {
  /// Maximum identities of a service.
  private static final int IDENTITIES_MAX = VolumeLocator.SLOT_MAX;

  @Override
  public Plan plan(ClusterState state, DirtyKeys dirty, Instant now) {
    var plan = Plan.builder();
    var allocator = new AddressAllocator(state, new HashMap<>());
    for (var id : toLookAt(state, dirty)) {
      var service = state.service(id);
      // A process is connected when it is prepared, so it can't trade its addresses.
      if (service == null
          || service.getPendingDelete()
          || !RuntimeKind.of(service.getSpec().getTaskTemplate()).hasImage()) {
        continue;
      }
      var identities =
          hasIdentity(state, service) ? current(state, service) : service.getIdentitiesList();
      if (!identities.equals(service.getIdentitiesList())) {
        service = service.toBuilder().clearIdentities().addAllIdentities(identities).build();
        plan.update(service);
      }
      if (!identities.isEmpty()) {
        handOver(state, service, allocator, plan);
      }
    }
    return plan.build();
  }

  private static Set<String> toLookAt(ClusterState state, DirtyKeys dirty) {
    var ids = new LinkedHashSet<>(dirty.services());
    dirty.slots().forEach(slot -> ids.add(slot.serviceId()));
    if (dirty.volumeJobs()) {
      state.objects(Kinds.VOLUME_JOB).values().stream()
          .filter(StandbySettings::isFailover)
          .flatMap(job -> state.tasksOfNode(job.getSourceNodeId()).stream())
          .forEach(task -> ids.add(task.getServiceId()));
    }
    return ids;
  }

  private static boolean hasIdentity(ClusterState state, Service service) {
    return ReplicaTraits.of(service.getSpec()).hasIdentity()
        || Vms.keepsDisks(service)
        // Only the claims show the volumes that an image declares.
        || (VolumeLocator.handsOn(state, service) && Replicas.traits(state, service).hasIdentity());
  }

  /// Whether the task runs an earlier revision without state, whose addresses nobody depends on.
  private static boolean isOfStatelessRevision(Service service, Task task) {
    var revision = SpecRevisions.template(service, task.getSpecVersion());
    return !SpecRevisions.isCurrent(service, task)
        && !ReplicaTraits.of(service.getSpec(), revision, ReplicaTraits.Observed.NOTHING)
            .hasIdentity();
  }

  private static List<SlotIdentity> current(ClusterState state, Service service) {
    var identities = new TreeMap<Slot, SlotIdentity>();
    for (var known : service.getIdentitiesList()) {
      if (known.getSlot() > 0 || state.node(known.getNodeId()) != null) {
        identities.put(new Slot(service.getId(), known.getSlot(), known.getNodeId(), 0), known);
      }
    }
    var started = new TreeMap<Slot, List<Task>>();
    for (var task : state.tasksOfService(service.getId())) {
      if (TaskStates.wantsToRun(task)
          && (task.hasRunningSince() || task.getStatus().hasContainerStatus())
          && state.node(task.getNodeId()) != null
          && !(identities.containsKey(Slot.of(task)) && isOfStatelessRevision(service, task))) {
        started.computeIfAbsent(Slot.of(task), _ -> new ArrayList<>(1)).add(task);
      }
    }
    started.forEach((slot, tasks) -> {
      var known = identities.getOrDefault(slot, SlotIdentity.getDefaultInstance());
      var identity = after(state, service, known, SlotHistory.of(tasks).tasks().getLast());
      var isEmpty = identity.getHostname().isEmpty() && identity.getAttachmentsCount() == 0;
      if (isEmpty) {
        identities.remove(slot);
      } else if (identities.containsKey(slot) || identities.size() < IDENTITIES_MAX) {
        identities.put(slot, identity.setSlot(slot.number()).setNodeId(slot.nodeId()).build());
      }
    });
    return List.copyOf(identities.values());
  }

  /// Returns a slot's identity once this task has started in it.
  private static SlotIdentity.Builder after(
      ClusterState state, Service service, SlotIdentity known, Task task) {
    var identity =
        known.toBuilder().clearAttachments().addAllAttachments(task.getAttachmentsList());
    var revision = SpecRevisions.template(service, task.getSpecVersion());
    if (known.getHostname().isEmpty()
        && VolumeLocator.handsOn(state, service)
        && SlotIdentities.hasDefaultHostname(revision)) {
      identity.setHostname(Networks.shortId(task.getId()));
    }
    return identity;
  }

  private static void handOver(
      ClusterState state, Service service, AddressAllocator allocator, Plan.Builder plan) {
    for (var task : state.tasksOfService(service.getId())) {
      if (isFenced(state, task)) {
        plan.update(task.toBuilder().clearAttachments().clearStandbyFor().build());
      } else if (SlotIdentities.mayChangeAddresses(service, task)) {
        var revision = SpecRevisions.template(service, task.getSpecVersion());
        var traded =
            allocator.trade(task.getAttachmentsList(), revision, SlotIdentities.of(service, task));
        if (!traded.equals(task.getAttachmentsList())) {
          plan.update(task.toBuilder().clearAttachments().addAllAttachments(traded).build());
        }
      }
    }
  }

  /// Whether the task holds addresses although a failover has waited out its lease. A restore from
  /// a backup proves nothing about the old task.
  private static boolean isFenced(ClusterState state, Task task) {
    return task.getAttachmentsCount() > 0
        && !TaskStates.wantsToRun(task)
        && !TaskStates.isTerminal(task.getStatus().getState())
        && VolumeJobs.takingFrom(state, task.getNodeId())
            .filter(job -> StandbySettings.isFailover(job) && !VolumeJobs.isBeforeSwitch(job))
            .anyMatch(job -> VolumeJobs.concerns(state, job, task));
  }
}
