package dev.skein.manager.plan;

import com.google.protobuf.Message;
import dev.skein.manager.service.state.Slot;
import dev.skein.manager.service.state.SlotHistories;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.Config;
import dev.skein.proto.v1.Image;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Ownership;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Stack;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.User;
import dev.skein.state.ClusterState;
import dev.skein.state.ImageTags;
import dev.skein.state.Kinds;
import dev.skein.state.ObjectChange;
import java.util.Collections;
import java.util.LinkedHashSet;
import java.util.Set;

/// The keys that may have changed, in the order first marked. Not thread-safe.
public final class DirtyKeys {
  private final Set<String> services = new LinkedHashSet<>();
  private final Set<String> nodes = new LinkedHashSet<>();
  private final Set<Slot> slots = new LinkedHashSet<>();
  private final Set<String> tasks = new LinkedHashSet<>();
  private final Set<String> placedServices = new LinkedHashSet<>();
  private boolean owners;
  private boolean cluster;
  private boolean superseded;
  private boolean images;
  private boolean stacks;
  private boolean volumeJobs;
  private boolean spreads;
  private boolean leases;
  private boolean everything;
  private final SlotHistories histories = new SlotHistories();

  /// Marks everything in the state: for a new leader, or after missed commits.
  public static DirtyKeys everythingIn(ClusterState state) {
    var dirty = new DirtyKeys();
    dirty.everything = true;
    dirty.cluster = true;
    for (var service : state.services().values()) {
      dirty.services.add(service.getId());
    }
    for (var node : state.nodes().values()) {
      dirty.nodes.add(node.getId());
    }
    for (var task : state.tasks().values()) {
      dirty.mark(task);
    }
    return dirty;
  }

  /// Marks the keys that a change affects.
  public void mark(ObjectChange<?> change) {
    stacks |= concernsStacks(change);
    owners |= concernsOwners(change);
    if (change.object() instanceof Task task) {
      if (!task.getNodeId().equals(change.before() instanceof Task was ? was.getNodeId() : "")) {
        placedServices.add(task.getServiceId());
      }
      if (change.before() instanceof Task was && was.getSpecVersion() != task.getSpecVersion()) {
        // The earlier revision may now be unused.
        services.add(task.getServiceId());
      }
      // A task keeps its slot, unless it is a global service's and gets a node.
      if (task.getSlot() == 0 && change.before() instanceof Task before) {
        mark(before);
      }
      mark(task);
    } else if (change.is(Kinds.SERVICE)) {
      services.add(change.id());
    } else if (change.is(Kinds.NODE)) {
      nodes.add(change.id());
    } else if (change.object() instanceof Config config) {
      superseded |= config.getSuperseded();
    } else if (change.is(Kinds.VOLUME_JOB)) {
      volumeJobs |= !change.isFurtherRound();
    } else if (change.is(Kinds.IMAGE) || change.is(Kinds.REGISTRY_COPY)) {
      images = true;
    } else if (change.is(Kinds.STACK_DEFINITION)) {
      // A stack definition keeps versions and images in use.
      superseded = true;
      images = true;
    } else if (change.is(Kinds.CLUSTER) || change.is(Kinds.NETWORK)) {
      cluster = true;
    }
  }

  /// A stack may have lost its last object when an object gives up its name.
  private static <M extends Message> boolean concernsStacks(ObjectChange<M> change) {
    var kind = change.kind();
    var after = change.after();
    return change.is(Kinds.STACK)
        || change.is(Kinds.STACK_DEFINITION)
        || (Stacks.KINDS.contains(kind)
            && (after == null || kind.name(after) == null)
            && !Stacks.owner(kind, change.object()).isEmpty());
  }

  /// A pass over the owners reads every service and node, so frequent changes must not cause one.
  private static boolean concernsOwners(ObjectChange<?> change) {
    return switch (change.object()) {
      case Node node ->
          change.isRemove()
              || !listSameVolumes(
                  node, change.before() instanceof Node was ? was : Node.getDefaultInstance());
      case Service service when !mayUseOwned(service) -> false;
      case Service service when change.before() instanceof Service was ->
          !was.getSpec().getTaskTemplate().equals(service.getSpec().getTaskTemplate())
              || !Stacks.owner(Kinds.SERVICE, was).equals(Stacks.owner(Kinds.SERVICE, service));
      case Stack _ -> change.isCreate();
      case Cluster is when change.before() instanceof Cluster was ->
          FeatureLevels.level(was) != FeatureLevels.level(is);
      case Image image when change.before() instanceof Image was && !change.isRemove() ->
          !ImageTags.areSame(was, image);
      case Service _, Image _, User _, Ownership _ -> true;
      default -> false;
    };
  }

  private static boolean listSameVolumes(Node first, Node second) {
    var one = first.getDescription();
    var other = second.getDescription();
    return one.hasVolumes() == other.hasVolumes()
        && one.getVolumes().equals(other.getVolumes())
        && one.getFormerNodeIdsList().equals(other.getFormerNodeIdsList());
  }

  private static boolean mayUseOwned(Service service) {
    return !Stacks.owner(Kinds.SERVICE, service).isEmpty()
        || service.getSpec().getTaskTemplate().getContainerSpec().getMountsCount() > 0
        || service.getSpec().getName().contains("_");
  }

  public void mark(DirtyKey key) {
    switch (key) {
      case DirtyKey.OfService service -> services.add(service.id());
      case DirtyKey.OfNode node -> nodes.add(node.id());
      case DirtyKey.OfSlot slot -> slots.add(slot.slot());
      case DirtyKey.OfImages _ -> images = true;
      case DirtyKey.OfStacks _ -> stacks = true;
      case DirtyKey.OfVolumeJobs _ -> volumeJobs = true;
      case DirtyKey.OfSpreads _ -> spreads = true;
      case DirtyKey.OfLeases _ -> leases = true;
    }
  }

  /// Marks the other's keys. That is never [#everything]: the planners keep what they know.
  public void markAll(DirtyKeys other) {
    services.addAll(other.services);
    nodes.addAll(other.nodes);
    slots.addAll(other.slots);
    tasks.addAll(other.tasks);
    placedServices.addAll(other.placedServices);
    owners |= other.owners();
    cluster |= other.cluster;
    superseded |= other.superseded();
    images |= other.images();
    stacks |= other.stacks();
    volumeJobs |= other.volumeJobs();
    spreads |= other.spreads;
    leases |= other.leases;
  }

  private void mark(Task task) {
    var slot = Slot.of(task);
    tasks.add(task.getId());
    slots.add(slot);
    histories.forget(slot);
  }

  public boolean isClean() {
    return !cluster
        && !superseded
        && !owners
        && !images
        && !stacks
        && !volumeJobs
        && !spreads
        && !leases
        && !everything
        && services.isEmpty()
        && nodes.isEmpty()
        && slots.isEmpty()
        && tasks.isEmpty();
  }

  /// Whether nothing is known from earlier rounds. The sets then hold everything that exists.
  public boolean everything() {
    return everything;
  }

  /// Whether a secret or config may have got a new version.
  public boolean superseded() {
    return superseded || everything;
  }

  /// Whether the recorded owners of volumes and images are to be examined.
  public boolean owners() {
    return owners || everything;
  }

  /// The ids of the services of which a task has got a node.
  public Set<String> placedServices() {
    return Collections.unmodifiableSet(placedServices);
  }

  /// Whether the stacks are to be examined.
  public boolean stacks() {
    return stacks || everything;
  }

  /// Whether a volume job has changed or is due.
  public boolean volumeJobs() {
    return volumeJobs || everything;
  }

  /// Whether the autopilot's periodic look is due.
  public boolean spreads() {
    return spreads;
  }

  /// Whether the cluster's images are to be examined.
  public boolean images() {
    return images || everything;
  }

  /// Whether the cluster's own object or a network changed.
  public boolean cluster() {
    return cluster;
  }

  /// The ids of the marked services, which may be gone.
  public Set<String> services() {
    return Collections.unmodifiableSet(services);
  }

  /// The ids of the marked nodes, which may be gone.
  public Set<String> nodes() {
    return Collections.unmodifiableSet(nodes);
  }

  /// The slots to examine: of changed tasks, of tasks on changed nodes, and those requested by a
  /// [Wakeup]. A round is limited; further slots follow in the next.
  public Set<Slot> slots() {
    return Collections.unmodifiableSet(slots);
  }

  /// The ids of the marked tasks, which may be gone.
  public Set<String> tasks() {
    return Collections.unmodifiableSet(tasks);
  }

  /// Marks the slots that have a task on a node that changed.
  public void markSlotsOfNodes(ClusterState state) {
    if (!everything) {
      for (var node : nodes) {
        for (var task : state.tasksOfNode(node)) {
          slots.add(Slot.of(task));
        }
      }
    }
  }

  /// Replaces the slots to examine.
  public void limitSlots(Set<Slot> chosen) {
    slots.clear();
    slots.addAll(chosen);
  }

  /// Returns the slot histories of the state being planned on. That state's differences from the
  /// state of the last call must have been marked.
  public SlotHistories histories(ClusterState state) {
    return histories.in(state);
  }
}
