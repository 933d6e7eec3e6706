package dev.skein.model.replica;

import dev.skein.model.node.NodeConditions;
import dev.skein.model.service.Defaults;
import dev.skein.model.service.Mode;
import dev.skein.model.service.SharedNamespaces;
import dev.skein.model.vm.Vms;
import dev.skein.model.volume.DataMount;
import dev.skein.model.volume.DataMount.Storage;
import dev.skein.proto.v1.AssignedTask;
import dev.skein.proto.v1.NetworkAttachmentConfig;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.TaskSpec;
import dev.skein.proto.v1.UpdateOrder;
import dev.skein.proto.v1.Workload;
import java.util.Collections;
import java.util.EnumMap;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/// What a replica owns, and therefore whether it may overlap with its successor, move, or start
/// without a leader. A replica may do what all of its traits allow. Pure and immutable.
public final class ReplicaTraits {
  /// A property of a replica that can restrict what Skein does with it.
  public enum Trait {
    /// Has data on its node, and the scheduler keeps it there.
    PINNED_DATA,
    /// Has data on its node, but the scheduler may start it elsewhere.
    LOCAL_DATA,
    /// Writes to data that every node can reach.
    SHARED_DATA,
    /// Is the only writer of data that outlives its task, and the user did not choose start-first.
    SOLE_WRITER,
    FIXED_ADDRESS,
    VM,
    SYSTEM_CONTAINER,
    /// Runs in another task's network, PID or IPC namespace.
    SHARED_NAMESPACES,
    JOB,
    GLOBAL,
    /// Declared never to run twice at once.
    SINGLETON,
    /// Declared a member of software that replicates itself.
    CLUSTERED
  }

  /// Why a running replica would move to another node. Drains, updates and the replacement of a
  /// failed or lost task are not moves in this sense: no trait prevents them.
  public enum MoveKind {
    /// Skein moves it off an unhealthy node.
    EVACUATION,
    /// The autopilot or `--auto-rebalance` spreads its service.
    AUTOMATIC_REBALANCE,
    /// A user rebalances or consolidates.
    REQUESTED,
    /// Its volumes move with it, by `--move-volumes` or a live migration.
    WITH_VOLUMES
  }

  /// What only the cluster state knows about a replica.
  ///
  /// @param hasClaim whether a volume claim ties the service's replicas to their nodes
  /// @param hasOtherWriter whether another replica writes to a mount that the spec lets them share
  /// @param shares the volumes and paths that nodes have reported as network shares
  public record Observed(
      boolean hasClaim, Predicate<DataMount> hasOtherWriter, List<String> shares) {
    /// Assumes that the service runs as its spec says, and has no claims.
    public static final Observed NOTHING = new Observed(false, _ -> true, List.of());

    private DataMount locate(DataMount mount) {
      return mount.isShare(false, shares) ? new DataMount(mount.spec(), Storage.SERVER) : mount;
    }
  }

  // Each trait with the mount that causes it, or with "".
  private final EnumMap<Trait, String> traits = new EnumMap<>(Trait.class);

  private ReplicaTraits() {}

  /// Classifies a service's replicas by its spec alone.
  public static ReplicaTraits of(ServiceSpec service) {
    return of(service, service.getTaskTemplate(), Observed.NOTHING);
  }

  /// Classifies a replica that runs one of the service's revisions.
  public static ReplicaTraits of(ServiceSpec service, TaskSpec revision, Observed observed) {
    var mode = Mode.of(service);
    var found = ofTask(revision, mode.isJob(), mode.isPerNode());
    var mounts = DataMount.of(revision).stream().map(observed::locate).toList();
    mounts.forEach(mount -> found.addData(mount, service.getVolumeRoaming()));
    var written = mounts.stream().filter(DataMount::isWrittenAndLasting).toList();
    // A claim that no mount explains is for an anonymous volume, which belongs to one slot.
    var hasAnonymousData = observed.hasClaim && written.isEmpty() && !found.isPinned();
    if (observed.hasClaim) {
      var local = found.traits.remove(Trait.LOCAL_DATA);
      found.add(Trait.PINNED_DATA, local == null ? "anonymous volume" : local);
    }
    if (Defaults.updateOrder(service.getUpdateConfig()) != UpdateOrder.UPDATE_ORDER_START_FIRST) {
      written.stream()
          .filter(mount -> !mayShare(service, mount) || !observed.hasOtherWriter.test(mount))
          .forEach(mount -> found.add(Trait.SOLE_WRITER, mount.describe()));
      if (hasAnonymousData) {
        found.add(Trait.SOLE_WRITER, "anonymous volume");
      }
    }
    return found.declared(service.getWorkload());
  }

  private ReplicaTraits declared(Workload workload) {
    return switch (workload) {
      case WORKLOAD_UNSPECIFIED, UNRECOGNIZED -> this;
      // Pinned data stays: only --volume-roaming lets a replica start with an empty volume.
      case WORKLOAD_STATELESS -> without(Trait.LOCAL_DATA).without(Trait.SOLE_WRITER);
      case WORKLOAD_SINGLETON -> with(Trait.SINGLETON);
      case WORKLOAD_CLUSTERED -> with(Trait.CLUSTERED);
    };
  }

  /// Classifies a task on its node, which does not know the other replicas. It assumes that the
  /// task is the only writer of its data, unless it is a global task, which no other node takes
  /// over.
  public static ReplicaTraits of(AssignedTask assigned) {
    var isGlobal = assigned.getTask().getSlot() == 0;
    var found = ofTask(assigned.getSpec(), assigned.getTask().hasJobIteration(), isGlobal);
    found.addIf(Trait.SINGLETON, assigned.getTask().getSingleton());
    for (var mount : DataMount.of(assigned.getSpec())) {
      if (!isGlobal || mount.storage() != Storage.HOST_PATH) {
        var isShare = assigned.getShareTargetsList().contains(mount.spec().getTarget());
        found.addData(isShare ? new DataMount(mount.spec(), Storage.SERVER) : mount, false);
      }
      if (!isGlobal && mount.isWrittenAndLasting()) {
        found.add(Trait.SOLE_WRITER, mount.describe());
      }
    }
    return found.declared(assigned.getWorkload());
  }

  private static ReplicaTraits ofTask(TaskSpec task, boolean isJob, boolean isGlobal) {
    var container = task.getContainerSpec();
    var found = new ReplicaTraits();
    found.addIf(
        Trait.FIXED_ADDRESS, task.getNetworksList().stream().anyMatch(ReplicaTraits::isFixed));
    found.addIf(Trait.VM, Vms.isVm(task));
    found.addIf(Trait.SYSTEM_CONTAINER, container.getSystem());
    found.addIf(
        Trait.SHARED_NAMESPACES,
        !SharedNamespaces.owners(container.getNamespaceOwners()).isEmpty());
    found.addIf(Trait.JOB, isJob);
    found.addIf(Trait.GLOBAL, isGlobal);
    return found;
  }

  private static boolean isFixed(NetworkAttachmentConfig network) {
    return !network.getIpv4Address().isEmpty()
        || !network.getIpv6Address().isEmpty()
        || !network.getMacAddress().isEmpty();
  }

  private void addData(DataMount mount, boolean roams) {
    if (mount.storage() == Storage.NODE_VOLUME) {
      // A reader needs the node's files too.
      add(roams ? Trait.LOCAL_DATA : Trait.PINNED_DATA, mount.describe());
    } else if (mount.isWrittenAndLasting()) {
      var isShared = isOnEveryNode(mount, roams) && !mount.isPerNode();
      add(isShared ? Trait.SHARED_DATA : Trait.LOCAL_DATA, mount.describe());
    }
  }

  /// With `--volume-roaming`, the user declares that a host path is a network share.
  private static boolean isOnEveryNode(DataMount mount, boolean roams) {
    return switch (mount.storage()) {
      case SERVER -> true;
      case HOST_PATH -> roams;
      case NODE_VOLUME, TASK -> false;
    };
  }

  private void add(Trait trait, String mount) {
    traits.putIfAbsent(trait, mount);
  }

  private ReplicaTraits with(Trait trait) {
    add(trait, "");
    return this;
  }

  private void addIf(Trait trait, boolean holds) {
    if (holds) {
      add(trait, "");
    }
  }

  /// Whether the spec lets several replicas write to the same files of the mount.
  private static boolean mayShare(ServiceSpec service, DataMount mount) {
    if (service.getWorkload() == Workload.WORKLOAD_STATELESS) {
      return true;
    }
    if (mount.isPerReplica()) {
      return false;
    }
    var isOnEveryNode = isOnEveryNode(mount, service.getVolumeRoaming());
    var mayMeet = isOnEveryNode || service.getTaskTemplate().getPlacement().getMaxReplicas() != 1;
    return switch (Mode.of(service)) {
      case REPLICATED -> mayMeet && Defaults.replicas(service) > 1;
      case REPLICATED_JOB -> mayMeet && Defaults.maxConcurrent(service) > 1;
      case GLOBAL, GLOBAL_JOB -> isOnEveryNode;
    };
  }

  /// Whether a crash of the task or its node can lose writes: to a VM's disk or to any data mount.
  public static boolean canLoseWrites(TaskSpec task) {
    return Vms.isVm(task) || DataMount.of(task).stream().anyMatch(it -> !it.spec().getReadOnly());
  }

  /// Returns the traits of both, for a replica that is between two revisions.
  public ReplicaTraits and(ReplicaTraits other) {
    var both = new ReplicaTraits();
    traits.forEach(both::add);
    other.traits.forEach(both::add);
    return both;
  }

  /// Returns the traits without one that does not apply in the caller's situation.
  public ReplicaTraits without(Trait trait) {
    var rest = and(new ReplicaTraits());
    rest.traits.remove(trait);
    return rest;
  }

  public Set<Trait> all() {
    return Collections.unmodifiableSet(traits.keySet());
  }

  public boolean has(Trait trait) {
    return traits.containsKey(trait);
  }

  /// Whether the scheduler keeps the replica on the node where it has started.
  public boolean isPinned() {
    return has(Trait.PINNED_DATA);
  }

  /// Whether a task on another node would not find the replica's data.
  public boolean hasDataOnNode() {
    return isPinned() || has(Trait.LOCAL_DATA);
  }

  /// Whether a successor may start only once this replica's task is known to have stopped.
  public boolean mustStopFirst() {
    return whyStopFirst() != null;
  }

  /// Returns why the replica must stop first, worded like [#whyNotMove]; null if it need not.
  public @Nullable String whyStopFirst() {
    return firstThatForbids(trait -> !mustStopFirst(trait));
  }

  private static boolean mustStopFirst(Trait trait) {
    return switch (trait) {
      case SOLE_WRITER, SINGLETON, CLUSTERED -> true;
      case PINNED_DATA,
          LOCAL_DATA,
          SHARED_DATA,
          FIXED_ADDRESS,
          VM,
          SYSTEM_CONTAINER,
          SHARED_NAMESPACES,
          JOB,
          GLOBAL ->
          false;
    };
  }

  /// Whether peers and the replica's own data may depend on its addresses and host name, so that
  /// its next task should have the same.
  public boolean hasIdentity() {
    return !has(Trait.JOB) && (hasDataOnNode() || has(Trait.SOLE_WRITER) || has(Trait.CLUSTERED));
  }

  /// Whether two tasks of the slot may run on different nodes for a moment, and either may
  /// continue.
  public boolean mayOverlap() {
    return traits.keySet().stream().allMatch(ReplicaTraits::mayOverlap);
  }

  private static boolean mayOverlap(Trait trait) {
    return switch (trait) {
      case LOCAL_DATA, SHARED_DATA -> true;
      case PINNED_DATA,
          SOLE_WRITER,
          FIXED_ADDRESS,
          VM,
          SYSTEM_CONTAINER,
          SHARED_NAMESPACES,
          JOB,
          GLOBAL,
          SINGLETON,
          CLUSTERED ->
          false;
    };
  }

  /// Whether a task whose node was down may continue although its successor has a node. Both have
  /// run already, and only the task has the replica's local data.
  public boolean mayReturn() {
    var isLocal = has(Trait.LOCAL_DATA) && !has(Trait.SHARED_DATA);
    return (isLocal ? without(Trait.SOLE_WRITER).without(Trait.CLUSTERED) : this).mayOverlap();
  }

  /// Returns why the replica may not leave an unhealthy node, or null if it may. If the node then
  /// can't stop a sole writer, the replica would have neither its old task nor a new one.
  public @Nullable String whyNotLeave(Node node) {
    var why = whyNotMove(MoveKind.EVACUATION);
    return why == null && mustStopFirst() && NodeConditions.failsStops(node)
        ? whyStopFirst() + ", and the node may be unable to stop it"
        : why;
  }

  /// Whether the replica may move. The move has to respect [#mustStopFirst].
  public boolean mayMove(MoveKind kind) {
    return traits.keySet().stream().allMatch(trait -> mayMove(trait, kind));
  }

  private static boolean mayMove(Trait trait, MoveKind kind) {
    return switch (trait) {
      case SHARED_DATA -> true;
      case PINNED_DATA -> kind == MoveKind.WITH_VOLUMES;
      case LOCAL_DATA -> kind == MoveKind.WITH_VOLUMES || kind == MoveKind.REQUESTED;
      // A better spread is not worth the downtime of a stop-first move.
      case SOLE_WRITER, SINGLETON, CLUSTERED -> kind != MoveKind.AUTOMATIC_REBALANCE;
      case VM, SYSTEM_CONTAINER -> kind != MoveKind.EVACUATION;
      case FIXED_ADDRESS, SHARED_NAMESPACES, JOB, GLOBAL -> false;
    };
  }

  /// Returns why the replica may not move, as in `has a static IP or MAC address`; null if it may.
  public @Nullable String whyNotMove(MoveKind kind) {
    return firstThatForbids(trait -> mayMove(trait, kind));
  }

  /// Whether a node that finds no leader may restart the task, although it may have a successor.
  public boolean mayStartWithoutLeader() {
    return whyNotStartWithoutLeader() == null;
  }

  private static boolean mayStartWithoutLeader(Trait trait) {
    return switch (trait) {
      case SYSTEM_CONTAINER, GLOBAL -> true;
      case PINNED_DATA,
          LOCAL_DATA,
          SHARED_DATA,
          SOLE_WRITER,
          FIXED_ADDRESS,
          VM,
          SHARED_NAMESPACES,
          JOB,
          SINGLETON,
          CLUSTERED ->
          false;
    };
  }

  /// Returns why the task must wait for a leader, worded like [#whyNotMove]; null if it need not.
  public @Nullable String whyNotStartWithoutLeader() {
    return firstThatForbids(ReplicaTraits::mayStartWithoutLeader);
  }

  private @Nullable String firstThatForbids(Predicate<Trait> allows) {
    return traits.keySet().stream()
        .filter(allows.negate())
        .map(this::describe)
        .findFirst()
        .orElse(null);
  }

  /// Words one of the replica's traits, as in `is the only writer of the volume data`.
  public String describe(Trait trait) {
    var mount = traits.getOrDefault(trait, "");
    return switch (trait) {
      case PINNED_DATA, LOCAL_DATA -> "has data in the %s on its node".formatted(mount);
      case SHARED_DATA -> "writes to the shared " + mount;
      case SOLE_WRITER -> "is the only writer of the " + mount;
      case FIXED_ADDRESS -> "has a static IP or MAC address";
      case VM -> "is a virtual machine";
      case SYSTEM_CONTAINER -> "is a system container";
      case SHARED_NAMESPACES -> "joins another task's namespaces";
      case JOB -> "belongs to a job";
      case GLOBAL -> "belongs to a global service";
      case SINGLETON -> "is a singleton";
      case CLUSTERED -> "is a member of a clustered workload";
    };
  }
}
