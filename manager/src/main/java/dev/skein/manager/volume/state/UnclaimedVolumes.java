package dev.skein.manager.volume.state;

import dev.skein.common.time.Times;
import dev.skein.manager.service.state.Slot;
import dev.skein.manager.service.state.SlotHistory;
import dev.skein.manager.service.state.WorkloadGroups;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.manager.volume.state.VolumeLocator.Home;
import dev.skein.model.node.NodeStates;
import dev.skein.model.service.Mode;
import dev.skein.model.stack.SharedVolumes;
import dev.skein.model.task.TaskStates;
import dev.skein.model.volume.AnonymousVolumes;
import dev.skein.model.volume.DataMount;
import dev.skein.model.volume.NodePaths;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeAvailability;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskSpec;
import dev.skein.proto.v1.VolumeClaim;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.proto.v1.VolumeJobType;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import dev.skein.state.SpecRevisions;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Finds data for the replicas that have no claim of their own: in the claims of other services,
/// and in the lists of volumes that the nodes report. Made for one state and one service.
public final class UnclaimedVolumes {
  private final ClusterState state;
  private final Service service;
  private final TaskSpec spec;
  private final Predicate<Node> allowed;
  private final String name;
  private final AnonymousData anonymous;
  private final Map<String, List<Home>> holders = new HashMap<>();

  /// Prepares the search for the tasks of one revision, whose constraints `allowed` tests. They
  /// choose among data that is not yet a replica's own, and never release a replica from its own or
  /// from that of the removed service that it replaces.
  public UnclaimedVolumes(
      ClusterState state, Service service, TaskSpec spec, Predicate<Node> allowed) {
    this.state = state;
    this.service = AbandonedVolumes.withStored(state, service);
    this.spec = spec;
    this.allowed = allowed;
    name = service.getSpec().getName();
    anonymous = new AnonymousData(state, service);
  }

  /// Returns the homes of the service's replicas by slot: their own, or else those found for them.
  public Map<Integer, Home> homes() {
    var own = VolumeLocator.of(state, service, spec);
    var sources = sources();
    if (sources.isEmpty() && !anonymous.hasData()) {
      return own;
    }
    var homes = new HashMap<>(own);
    var taken = new HashSet<String>();
    own.values().forEach(home -> taken.add(home.node().getId()));
    var slots = openSlots(own.keySet(), taken);
    // The successor of a service gets each slot's data, before any slot takes the remaining data.
    for (var matching : List.of(true, false)) {
      for (var slot : slots) {
        var home = homes.containsKey(slot) ? null : find(sources, slot, matching, own, taken);
        if (home != null) {
          homes.put(slot, home);
          taken.add(home.node().getId());
        }
      }
    }
    for (var slot : slots) {
      for (var volume : anonymous.of(slot)) {
        if (volume.hasData() && !isAbandoned(slot, volume.node())) {
          homes.putIfAbsent(
              slot, home(volume.node(), AnonymousVolumes.source(name, volume.name())));
        }
      }
    }
    return homes;
  }

  private boolean isAbandoned(int slot, Node node) {
    return AbandonedVolumes.find(service, slot).getNodeIdsList().contains(node.getId());
  }

  /// The volumes and paths of the service, with their placeholders.
  public List<String> sources() {
    var sources = new ArrayList<>(VolumeLocator.volumesOf(spec));
    sources.addAll(NodePaths.of(spec).keySet());
    sources.removeAll(service.getSharesList());
    // Each node has its own data under a name that depends on the node.
    sources.removeIf(source -> source.contains("{{") && source.contains(".Node"));
    return sources;
  }

  /// The slots that need a home. Adds the nodes of the other slots to `taken`.
  private List<Integer> openSlots(Set<Integer> homed, Set<String> taken) {
    var slots = new ArrayList<Integer>();
    if (service.getSpec().getVolumeRoaming() || Mode.of(service.getSpec()).isPerNode()) {
      return slots;
    }
    var count = Math.min(SharedVolumes.tasks(service.getSpec()), VolumeLocator.SLOT_MAX);
    var placed = new HashSet<>(homed);
    for (var task : state.tasksOfService(service.getId())) {
      if (TaskStates.isLive(task) && task.getSlot() <= VolumeLocator.SLOT_MAX) {
        count = Math.max(count, task.getSlot());
        if (SpecRevisions.isCurrent(service, task) && !task.getNodeId().isEmpty()) {
          taken.add(task.getNodeId());
          // A start-first successor must find the data too, so only a lone task closes its slot.
          if (SlotHistory.of(state, Slot.of(task)).filling().size() == 1) {
            placed.add(task.getSlot());
          }
        }
      }
    }
    // A restore is about to bring these slots their data.
    VolumeJobs.unfinished(state).stream()
        .flatMap(job -> job.getClaimsList().stream())
        .filter(claim -> claim.getService().equals(name))
        .forEach(claim -> placed.addAll(claim.getSlotsList()));
    for (var slot = 1; slot <= count; slot++) {
      if (!placed.contains(slot)) {
        slots.add(slot);
      }
    }
    return slots;
  }

  /// @param matching whether only another service's claim for the same slot counts
  private @Nullable Home find(
      List<String> sources, int slot, boolean matching, Map<Integer, Home> own, Set<String> taken) {
    for (var source : sources) {
      var isPerSlot = source.contains("{{") && source.contains(".Task.Slot");
      var staysTogether = NodePaths.isPath(source) && !SharedVolumes.spreads(service.getSpec());
      // A service that has its data does not look for more when it grows.
      if (!isPerSlot && !own.isEmpty() && (staysTogether || !matching)) {
        continue;
      }
      for (var home : holders(source, slot)) {
        var isFree = isPerSlot || staysTogether || !taken.contains(home.node().getId());
        var isOfSlot = home.claim().getSlotsList().contains(slot);
        var matches = isOfSlot && (isPerSlot || !staysTogether);
        if (isFree
            && (matches || !matching)
            && (isOfSlot || allowed.test(home.node()))
            && !isAbandoned(slot, home.node())) {
          return home;
        }
      }
    }
    return null;
  }

  /// The nodes that have data in a volume or path of a slot, the best first. Where other services
  /// use the data, only their nodes count.
  public List<Home> holders(String source, int slot) {
    var volume = VolumeGroup.name(state, "", service, source, slot);
    return holders.computeIfAbsent(volume, _ -> search(source, volume));
  }

  private List<Home> search(String source, String volume) {
    var used = new ArrayList<Home>();
    var arrived = new ArrayList<Home>();
    var left = new ArrayList<Home>();
    var excluded = new ArrayList<Home>();
    for (var node : VolumeClaimHolders.of(state)) {
      // Every service with a bind mount searches, and on most nodes there is nothing to find.
      if (node.getVolumeClaimsCount() == 0
          && node.getDescription().getVolumes().getWithDataCount() == 0) {
        continue;
      }
      var claims = node.getVolumeClaimsList().stream().filter(it -> covers(node, it, volume));
      var others = claims.filter(claim -> !claim.getService().equals(name)).toList();
      var hasData = withData(node).contains(volume);
      if (others.isEmpty() && !hasData) {
        continue;
      } else if (!allowed.test(node)) {
        if (hasData || !isListed(node, volume)) {
          others.stream()
              .filter(claim -> isInherited(claim, source))
              .forEach(claim -> excluded.add(home(node, source, claim)));
        }
        continue;
      }
      var inUse = others.stream().filter(claim -> user(claim) != null).toList();
      if (inUse.stream().anyMatch(this::isSharedVolumeClaim)) {
        return List.of();
      } else if (!inUse.isEmpty()) {
        inUse.stream()
            .filter(claim -> isFollowed(claim, hasData))
            .findFirst()
            .ifPresent(claim -> used.add(home(node, source, claim)));
      } else if (!others.isEmpty() && hasArrived(node, volume)) {
        // The lists of the job's nodes may still show the volume on its source.
        arrived.add(home(node, source, others.getLast()));
      } else if (!others.isEmpty() && (hasData || !isListed(node, volume))) {
        left.add(home(node, source, others.getLast()));
      } else if (hasData && !isOfGlobalService(node, volume)) {
        left.add(home(node, source));
      }
    }
    if (!arrived.isEmpty()) {
      // The source of the move has lost its claim, but other replicas' nodes still have theirs.
      left.removeIf(home -> home.claim().getSlotsCount() == 0);
      left.addAll(0, arrived);
    }
    var found = used.isEmpty() ? left : used;
    found.sort(Comparator.comparing((Home home) -> !takesTasks(home.node())));
    // A constraint chooses among several copies, unless each copy belongs to another replica.
    if (found.isEmpty() || (used.isEmpty() && SharedVolumes.spreads(service.getSpec()))) {
      found.addAll(excluded);
    }
    return found;
  }

  /// Whether the claim is that of a removed service whose place this one takes, as after a rename.
  private boolean isInherited(VolumeClaim claim, String source) {
    return claim.getVolume().equals(source)
        && state.serviceByName(claim.getService()) == null
        && DataMount.written(spec).stream().anyMatch(mount -> mount.source().equals(source));
  }

  /// Whether a move has brought the volume to the node. Its claim ends if it is deleted there.
  private boolean hasArrived(Node node, String volume) {
    return state.objects(Kinds.VOLUME_JOB).values().stream()
        .anyMatch(job ->
            job.getTargetNodeId().equals(node.getId())
                && job.getType() == VolumeJobType.VOLUME_JOB_TYPE_MOVE
                && job.getPhase() != VolumeJobPhase.VOLUME_JOB_PHASE_FAILED
                && !VolumeJobs.isBeforeSwitch(job)
                && job.getVolumesList().contains(volume));
  }

  private boolean covers(Node node, VolumeClaim claim, String volume) {
    if (NodePaths.isPath(volume) != NodePaths.isPath(claim.getVolume())) {
      return false;
    }
    var slots = claim.getVolume().contains("{{") ? claim.getSlotsList() : List.of(1);
    return slots.stream()
        .map(slot -> VolumeGroup.name(state, node.getId(), claim, slot))
        .anyMatch(claimed -> NodePaths.overlap(claimed, volume));
  }

  /// Returns the service that still mounts the source of its claim, or null if there is none.
  private @Nullable Service user(VolumeClaim claim) {
    var other = state.serviceByName(claim.getService());
    return other != null && VolumeLocator.mounts(other, claim.getVolume()) ? other : null;
  }

  private boolean isFollowed(VolumeClaim claim, boolean hasData) {
    var other = user(claim);
    return other != null
        && !other.getSpec().getVolumeRoaming()
        // Each member of a cluster needs its own data.
        && !WorkloadGroups.key(other).equals(WorkloadGroups.key(service))
        && (hasData || NodePaths.isPath(claim.getVolume()) || writes(other, claim.getVolume()));
  }

  private static boolean writes(Service other, String source) {
    return other.getSpec().getTaskTemplate().getContainerSpec().getMountsList().stream()
        .anyMatch(mount -> mount.getSource().equals(source) && !mount.getReadOnly());
  }

  /// The scheduler places the services of a stack that have [SharedVolumes] as a group.
  private boolean isSharedVolumeClaim(VolumeClaim claim) {
    var other = user(claim);
    return !Stacks.owner(Kinds.SERVICE, service).isEmpty()
        && other != null
        && Stacks.owner(Kinds.SERVICE, other).equals(Stacks.owner(Kinds.SERVICE, service))
        && new SharedVolumes(List.of(service.getSpec(), other.getSpec())).group(name).size() > 1;
  }

  private boolean isOfGlobalService(Node node, String volume) {
    return state.tasksOfNode(node.getId()).stream()
        .filter(task -> task.getSlot() == 0 && TaskStates.isLive(task))
        .anyMatch(task -> VolumeGroup.volumesOf(state, task, node.getId()).contains(volume));
  }

  /// Whether the node's list would show data in the volume. A claim outlives `volume rm`.
  private boolean isListed(Node node, String volume) {
    var description = node.getDescription();
    return description.hasVolumes()
        && !description.getVolumes().getIncomplete()
        && !NodePaths.isPath(volume)
        && !description.getVolumes().getWithoutDataList().contains(volume);
  }

  private static boolean takesTasks(Node node) {
    var availability = node.getSpec().getAvailability();
    return !NodeStates.isDown(node)
        && availability != NodeAvailability.NODE_AVAILABILITY_DRAIN
        && availability != NodeAvailability.NODE_AVAILABILITY_PAUSE;
  }

  private List<String> withData(Node node) {
    var names = node.getDescription().getVolumes().getWithDataList();
    // The heir of a node lists the same disk.
    return names.isEmpty() || VolumeClaimHolders.heir(state, node) == null ? names : List.of();
  }

  private Home home(Node node, String source) {
    return home(node, source, VolumeClaim.getDefaultInstance());
  }

  private Home home(Node node, String source, VolumeClaim found) {
    return new Home(node, found.toBuilder().setService(name).setVolume(source).build());
  }

  /// Whether a task without a home may have [preferred][#preferred] nodes.
  public boolean hasPreferences() {
    return !anonymous.isEmpty()
        || declaresAnonymous()
        || service.getAbandonedDataCount() > 0
        || !VolumeLocator.volumesOf(spec).isEmpty();
  }

  private boolean declaresAnonymous() {
    return spec.getContainerSpec().getMountsList().stream().anyMatch(AnonymousVolumes::isAnonymous)
        && VolumeLocator.handsOn(state, service);
  }

  /// Returns the node on which the slot's previous task is still stopping with an anonymous volume,
  /// or null. Programs such as Redis write for the first time when they stop.
  public @Nullable Node findStoppingWriter(Task task) {
    if (service.getSpec().getVolumeRoaming()
        || (anonymous.of(task.getSlot()).isEmpty() && !declaresAnonymous())) {
      return null;
    }
    return state.tasksOfSlot(service.getId(), task.getSlot()).stream()
        .filter(old -> !TaskStates.wantsToRun(old) && SlotHistory.mayStillRun(old, state))
        .flatMap(old -> Stream.ofNullable(state.node(old.getNodeId())))
        .findFirst()
        .orElse(null);
  }

  /// Returns the members that a task without a home should try first, because they have one of its
  /// volumes, although with no known data. The node of the slot's last task comes first.
  ///
  /// A replica that may start without its data still prefers to start with it.
  public List<Node> preferred(Task task) {
    var abandoned = AbandonedVolumes.find(service, task.getSlot());
    if (abandoned.getPending()) {
      return abandoned.getNodeIdsList().stream()
          .flatMap(id -> Stream.ofNullable(state.node(id)))
          .toList();
    }
    var volumes =
        VolumeLocator.volumesOf(spec).stream()
            .map(source -> VolumeGroup.name(state, "", service, source, task.getSlot()))
            .toList();
    if (volumes.isEmpty() && anonymous.of(task.getSlot()).isEmpty() && !declaresAnonymous()) {
      return List.of();
    }
    var last =
        state.tasksOfSlot(service.getId(), task.getSlot()).stream()
            .filter(each -> !SlotHistory.wasNeverAssigned(each))
            .max(Comparator.comparing(Task::getCreatedAt, Times::compare))
            .map(Task::getNodeId)
            .orElse("");
    // Several replicas that each create a volume of the same name are meant to be spread.
    var seeksNamed = last.isEmpty() && !service.getSpec().getVolumeRoaming();
    var isAlone = SharedVolumes.tasks(service.getSpec()) == 1;
    var found = new TreeMap<String, Node>();
    anonymous.of(task.getSlot()).forEach(it -> found.put(it.node().getId(), it.node()));
    var lastNode = state.node(last);
    if (lastNode != null && (declaresAnonymous() || abandoned.getNodeIdsCount() > 0)) {
      found.put(last, lastNode);
    }
    if (seeksNamed && isAlone && !volumes.isEmpty()) {
      for (var node : state.nodes().values()) {
        var empty = node.getDescription().getVolumes().getWithoutDataList();
        if (volumes.stream().anyMatch(empty::contains)) {
          found.put(node.getId(), node);
        }
      }
    }
    var nodes = new ArrayList<>(found.values());
    nodes.removeIf(node -> isAbandoned(task.getSlot(), node));
    nodes.sort(
        Comparator.comparing((Node node) -> !node.getId().equals(last))
            .thenComparingInt(node -> state.tasksOfNode(node.getId()).size()));
    return nodes;
  }
}
