package dev.skein.manager.volume.plan;

import dev.skein.manager.plan.DirtyKeys;
import dev.skein.manager.plan.Plan;
import dev.skein.manager.plan.Planner;
import dev.skein.manager.service.state.Slot;
import dev.skein.manager.service.state.SlotData;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.manager.vm.state.KeptDisks;
import dev.skein.manager.volume.state.ClaimSizes;
import dev.skein.manager.volume.state.Shares;
import dev.skein.manager.volume.state.VolumeClaimHolders;
import dev.skein.manager.volume.state.VolumeLocator;
import dev.skein.model.task.TaskStates;
import dev.skein.model.vm.Vms;
import dev.skein.model.volume.AnonymousVolumes;
import dev.skein.model.volume.DataMount;
import dev.skein.model.volume.NodePaths;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskSpec;
import dev.skein.proto.v1.VolumeClaim;
import dev.skein.state.ClusterState;
import dev.skein.state.SpecRevisions;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/// Records on each node which replicas last started there with a local volume. The record outlives
/// task history and the service itself, and passes to the new node of a host that left and joined
/// again. A node gets a claim only through a task that the scheduler has given it.
///
/// Runs before the planners that replace tasks.
public final class VolumeClaimPlanner implements Planner {
  private record Key(String service, String volume) {}

  @Override
  public Plan plan(ClusterState state, DirtyKeys dirty, Instant now) {
    var plan = Plan.builder();
    var uses = uses(state, dirty);
    endAbandonments(state, dirty, uses, plan);
    if (!uses.isEmpty() || !dirty.nodes().isEmpty()) {
      store(state, VolumeClaimHolders.of(state), uses, plan);
    }
    return plan.build();
  }

  /// Drops the old claims of the replicas that have started without their data, and pins a replica
  /// again only once they are gone, because a plan's changes may be committed one by one.
  private static void endAbandonments(
      ClusterState state, DirtyKeys dirty, Map<Key, Map<Integer, String>> uses, Plan.Builder plan) {
    var changed = new LinkedHashMap<String, Service>();
    for (var slot : dirty.slots()) {
      var service = changed.getOrDefault(slot.serviceId(), state.service(slot.serviceId()));
      var used = service == null ? null : AbandonedClaims.find(state, service, slot);
      if (service == null || used == null) {
        continue;
      } else if (used.left().isEmpty()) {
        changed.put(service.getId(), used.pinAgain(service, slot));
        continue;
      }
      for (var claim : used.left()) {
        uses.computeIfAbsent(new Key(claim.getService(), claim.getVolume()), _ -> new HashMap<>())
            .compute(slot.number(), (_, nodeId) -> used.nodeId().equals(nodeId) ? nodeId : "");
      }
      plan.goOn(slot);
    }
    changed.values().forEach(plan::update);
  }

  /// Plans that a node gets these claims, and that all other nodes lose them. A node that was
  /// removed without a trace is recorded again, because its host has the data.
  ///
  /// @return false if nothing is left to change
  public boolean give(
      ClusterState state, List<VolumeClaim> claims, String nodeId, Plan.Builder plan) {
    var uses = new LinkedHashMap<Key, Map<Integer, String>>();
    slots(claims)
        .forEach((key, slots) ->
            uses.put(key, slots.stream().collect(Collectors.toMap(slot -> slot, _ -> nodeId))));
    var holders = VolumeClaimHolders.of(state);
    if (VolumeClaimHolders.find(state, nodeId) == null) {
      var removed = Node.newBuilder().setId(nodeId);
      removed.getDescriptionBuilder().setHostname(nodeId);
      removed.getStatusBuilder().setState(NodeState.NODE_STATE_DOWN);
      holders.add(removed.build());
    }
    return store(state, holders, uses, plan);
  }

  /// @return whether a change is needed
  private boolean store(
      ClusterState state,
      List<Node> holders,
      Map<Key, Map<Integer, String>> uses,
      Plan.Builder plan) {
    var changes = false;
    var claims = new HashMap<String, List<VolumeClaim>>();
    holders.forEach(node -> claims.put(node.getId(), claims(node, uses)));
    inherit(state, holders, claims);
    var removed = new ArrayList<Node>();
    for (var node : holders) {
      var kept = bounded(claims.getOrDefault(node.getId(), List.of()), state);
      if (state.node(node.getId()) == null) {
        if (!kept.isEmpty()) {
          removed.add(with(node, kept));
        }
      } else if (!kept.equals(node.getVolumeClaimsList())) {
        plan.update(with(node, kept));
        changes = true;
      }
    }
    var cluster = state.cluster();
    if (cluster != null && !removed.equals(cluster.getRemovedNodesList())) {
      plan.update(cluster.toBuilder().clearRemovedNodes().addAllRemovedNodes(removed).build());
      changes = true;
    }
    return changes;
  }

  private static Node with(Node node, List<VolumeClaim> claims) {
    return node.toBuilder().clearVolumeClaims().addAllVolumeClaims(claims).build();
  }

  /// Gives the claims of each host's former nodes to its current node. A former node keeps them
  /// until the heir's are stored, because a plan's changes may be committed one by one.
  private void inherit(
      ClusterState state, List<Node> holders, Map<String, List<VolumeClaim>> claims) {
    for (var former : holders) {
      var left = claims.getOrDefault(former.getId(), List.of());
      var heir = left.isEmpty() ? null : VolumeClaimHolders.heir(state, former);
      if (heir == null) {
        continue;
      }
      claims.merge(heir.getId(), left, VolumeClaimPlanner::merged);
      var stored = heir.getVolumeClaimsList();
      if (merged(stored, left).equals(stored)) {
        claims.put(former.getId(), List.of());
      }
    }
  }

  public static List<VolumeClaim> merged(List<VolumeClaim> first, List<VolumeClaim> second) {
    return claims(slots(Stream.concat(first.stream(), second.stream()).toList()));
  }

  private static Map<Key, Set<Integer>> slots(List<VolumeClaim> claims) {
    var slots = new LinkedHashMap<Key, Set<Integer>>();
    for (var claim : claims) {
      slots
          .computeIfAbsent(new Key(claim.getService(), claim.getVolume()), _ -> new TreeSet<>())
          .addAll(claim.getSlotsList());
    }
    return slots;
  }

  /// Returns, for each volume of the changed slots, the node on which each slot uses it now.
  private static Map<Key, Map<Integer, String>> uses(ClusterState state, DirtyKeys dirty) {
    var uses = new LinkedHashMap<Key, Map<Integer, String>>();
    for (var service : changedServicesWithDisks(state, dirty)) {
      var key = new Key(service.getSpec().getName(), KeptDisks.volume(service));
      KeptDisks.homes(state, service)
          .forEach((slot, node) -> uses.computeIfAbsent(key, _ -> new HashMap<>()).put(slot, node));
    }
    for (var slot : changedSlots(state, dirty)) {
      var service = state.service(slot.serviceId());
      if (service == null || slot.isOfGlobalService() || slot.number() > VolumeLocator.SLOT_MAX) {
        continue;
      }
      var tasks = dirty.histories(state).of(slot).tasks();
      UnclaimedWrites.find(state, service, tasks)
          .forEach((source, nodeId) ->
              uses.computeIfAbsent(
                      new Key(service.getSpec().getName(), source), _ -> new HashMap<>())
                  .put(slot.number(), nodeId));
      var unclaimed = UnclaimedWrites.findUnclaimedStart(state, service, tasks);
      if (unclaimed != null) {
        claimMounts(state, service, unclaimed, uses);
      }
      // The newest task wins, also where the runs of a job overlap.
      for (var task : tasks) {
        var revision = SpecRevisions.find(service, task.getSpecVersion());
        if (revision != null
            && TaskStates.wantsToRun(task)
            && hasStarted(task)
            && !task.getVolumesMoved()
            // A restore of the swarm drops a node's claims, or gives them to its heir, and the
            // node's tasks must not take them back.
            && state.node(task.getNodeId()) != null) {
          for (var volume : sources(state, service, revision.getTask(), task)) {
            var name =
                service.hasOneOff()
                    ? service.getOneOff().getService()
                    : service.getSpec().getName();
            var key = new Key(name, volume);
            // A one-off run must not take a replica away from the node that has its data.
            if (!service.hasOneOff() || !isClaimed(state, key)) {
              uses.computeIfAbsent(key, _ -> new HashMap<>())
                  .put(task.getSlot(), SlotData.claimant(state, service, task));
            }
          }
        }
      }
    }
    return uses;
  }

  private static void claimMounts(
      ClusterState state, Service service, Task task, Map<Key, Map<Integer, String>> uses) {
    var revision = SpecRevisions.find(service, task.getSpecVersion());
    if (revision == null || DataMount.written(revision.getTask()).isEmpty()) {
      return;
    }
    for (var source : sources(state, service, revision.getTask(), task)) {
      if (VolumeLocator.mounts(service, source)) {
        uses.computeIfAbsent(new Key(service.getSpec().getName(), source), _ -> new HashMap<>())
            .put(task.getSlot(), task.getNodeId());
      }
    }
  }

  /// A new feature level lets the disks of running tasks be kept, and a migration moves one.
  private static List<Service> changedServicesWithDisks(ClusterState state, DirtyKeys dirty) {
    var ids = new LinkedHashSet<>(dirty.cluster() ? state.services().keys() : dirty.services());
    dirty.slots().forEach(slot -> ids.add(slot.serviceId()));
    return ids.stream()
        .flatMap(id -> Stream.ofNullable(state.service(id)))
        .filter(service -> Vms.hasDisk(service.getSpec().getTaskTemplate()))
        .toList();
  }

  private static boolean isClaimed(ClusterState state, Key key) {
    return VolumeClaimHolders.of(state).stream()
        .anyMatch(node -> slots(node.getVolumeClaimsList()).containsKey(key));
  }

  /// A node's description tells when a task has written to an anonymous volume.
  private static Set<Slot> changedSlots(ClusterState state, DirtyKeys dirty) {
    var slots = new LinkedHashSet<>(dirty.slots());
    // The paths of running tasks begin to pin when the feature level rises.
    if (dirty.cluster()) {
      state.services().values().stream()
          .filter(service -> !NodePaths.of(service.getSpec().getTaskTemplate()).isEmpty())
          .flatMap(service -> state.tasksOfService(service.getId()).stream())
          .forEach(task -> slots.add(Slot.of(task)));
    }
    for (var id : dirty.nodes()) {
      if (withData(state, id).stream().anyMatch(AnonymousVolumes::isName)) {
        state.tasksOfNode(id).forEach(task -> slots.add(Slot.of(task)));
      }
    }
    return slots;
  }

  private static List<String> withData(ClusterState state, String nodeId) {
    var node = state.node(nodeId);
    return node == null ? List.of() : node.getDescription().getVolumes().getWithDataList();
  }

  /// The volumes and paths that a started task claims.
  private static List<String> sources(
      ClusterState state, Service service, TaskSpec spec, Task task) {
    var sources = new ArrayList<>(VolumeLocator.volumesOf(spec));
    // On a node that reports no shares, a path pins only what the previous release pinned.
    var node = state.node(task.getNodeId());
    if ((node != null && Shares.areReportedBy(state, node)) || Stacks.isInProject(state, service)) {
      sources.addAll(VolumeLocator.pathsOf(state, service, spec));
    }
    sources.removeAll(service.getSharesList());
    if (VolumeLocator.handsOn(state, service)) {
      sources.addAll(
          VolumeLocator.anonymous(service, task.getSlot(), withData(state, task.getNodeId())));
    }
    if (task.getKeepsDisk() && KeptDisks.keepsByDefault(service)) {
      sources.add(KeptDisks.volume(service));
    }
    return sources;
  }

  /// A task may write before it is healthy.
  static boolean hasStarted(Task task) {
    return task.hasRunningSince() || task.getStatus().hasContainerStatus();
  }

  private static List<VolumeClaim> claims(Node node, Map<Key, Map<Integer, String>> uses) {
    if (uses.isEmpty()) {
      return node.getVolumeClaimsList();
    }
    var slots = slots(node.getVolumeClaimsList());
    uses.forEach((key, nodes) -> {
      var here = slots.computeIfAbsent(key, _ -> new TreeSet<>());
      here.removeAll(nodes.keySet());
      nodes.keySet().stream()
          .filter(slot -> node.getId().equals(nodes.get(slot)))
          .forEach(here::add);
    });
    return claims(slots);
  }

  private static List<VolumeClaim> claims(Map<Key, Set<Integer>> slots) {
    return slots.entrySet().stream()
        .filter(entry -> !entry.getValue().isEmpty())
        .map(entry ->
            VolumeClaim.newBuilder()
                .setService(entry.getKey().service())
                .setVolume(entry.getKey().volume())
                .addAllSlots(entry.getValue())
                .build())
        .toList();
  }

  private static List<VolumeClaim> bounded(List<VolumeClaim> claims, ClusterState state) {
    var bytes = claims.stream().mapToInt(VolumeClaim::getSerializedSize).sum();
    var kept = new ArrayList<VolumeClaim>();
    for (var claim : claims) {
      if (bytes > ClaimSizes.BYTES_PER_NODE && state.serviceByName(claim.getService()) == null) {
        bytes -= claim.getSerializedSize();
      } else {
        kept.add(claim);
      }
    }
    while (bytes > ClaimSizes.BYTES_WITH_RESERVE) {
      bytes -= kept.removeLast().getSerializedSize();
    }
    return kept;
  }
}
