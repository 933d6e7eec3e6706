package dev.skein.state;

import com.google.protobuf.Message;
import dev.skein.proto.v1.ChangeSet;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Iterator;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// The cluster's objects at one index of the log. Immutable, with structural sharing between
/// states: a reference to one is a snapshot. Safe to read from any thread.
public final class ClusterState {
  private static final ClusterState EMPTY =
      new ClusterState(
          0,
          0,
          Kinds.NUMBERED.stream().map(ObjectTable::empty).toArray(ObjectTable<?>[]::new),
          TaskIndex.empty(TaskIndex.BY_SLOT),
          TaskIndex.empty(TaskIndex.BY_SERVICE),
          PersistentMap.empty(),
          PersistentMap.empty(),
          Receipts.NONE);

  private final long index;
  private final long notableIndex;
  // In the order of the kinds' numbers.
  private final ObjectTable<?>[] tables;
  private final TaskIndex<Task> serviceTasks;
  private final TaskIndex<TaskIndex.Ref> nodeTasks;
  private final PersistentMap<String> claims;
  private final PersistentMap<String> nodeData;
  private final Receipts receipts;

  ClusterState(
      long index,
      long notableIndex,
      ObjectTable<?>[] tables,
      TaskIndex<Task> serviceTasks,
      TaskIndex<TaskIndex.Ref> nodeTasks,
      PersistentMap<String> claims,
      PersistentMap<String> nodeData,
      Receipts receipts) {
    this.receipts = receipts;
    this.index = index;
    this.notableIndex = notableIndex;
    this.tables = tables;
    this.serviceTasks = serviceTasks;
    this.nodeTasks = nodeTasks;
    this.claims = claims;
    this.nodeData = nodeData;
  }

  public static ClusterState empty() {
    return EMPTY;
  }

  /// The index of the last log entry applied.
  public long index() {
    return index;
  }

  /// The [#index], except that [rounds of standbys][ObjectChange#isFurtherRound] don't advance it.
  /// They go on in an idle cluster. Not replicated: after a snapshot, managers may differ in it.
  public long notableIndex() {
    return notableIndex;
  }

  /// All objects of a kind, by id. The same instance in every later state until one changes.
  public <M extends Message> PersistentMap<M> objects(Kind<M> kind) {
    return table(kind).objects();
  }

  /// The object with this name, ignoring case; null if there is none or the kind has no names.
  public <M extends Message> @Nullable M byName(Kind<M> kind, String name) {
    return table(kind).named(name);
  }

  /// The cluster object; null before the cluster is initialised.
  public @Nullable Cluster cluster() {
    var cluster = objects(Kinds.CLUSTER).values().iterator();
    return cluster.hasNext() ? cluster.next() : null;
  }

  /// The cluster object, for reading; one without any field before the cluster is initialised.
  public Cluster clusterOrEmpty() {
    return Objects.requireNonNullElse(cluster(), Cluster.getDefaultInstance());
  }

  public @Nullable Node node(String id) {
    return nodes().get(id);
  }

  public @Nullable Service service(String id) {
    return services().get(id);
  }

  public @Nullable Task task(String id) {
    return tasks().get(id);
  }

  /// The service with this name, ignoring case. A service being removed has no name any more.
  public @Nullable Service serviceByName(String name) {
    return byName(Kinds.SERVICE, name);
  }

  public PersistentMap<Node> nodes() {
    return objects(Kinds.NODE);
  }

  /// The nodes that have a manager's status.
  public List<Node> managers() {
    return nodes().values().stream().filter(Node::hasManagerStatus).toList();
  }

  /// The nodes that have volume claims of a service name, by id.
  public List<Node> nodesWithClaimsOf(String service) {
    return indexedNodes(NodeDataIndex.claimPrefix(service));
  }

  /// The nodes that list anonymous volumes of a service name, with or without data, by id.
  public List<Node> nodesWithAnonymousVolumesOf(String service) {
    return indexedNodes(NodeDataIndex.anonymousVolumePrefix(service));
  }

  private List<Node> indexedNodes(String prefix) {
    if (nodeData.isEmpty()) {
      return List.of();
    }
    var found = new ArrayList<Node>();
    for (var id : nodeData.valuesWithPrefix(prefix)) {
      found.add(Objects.requireNonNull(node(id)));
    }
    return found;
  }

  /// All services, including those being removed.
  public PersistentMap<Service> services() {
    return objects(Kinds.SERVICE);
  }

  public PersistentMap<Task> tasks() {
    return objects(Kinds.TASK);
  }

  /// The ids of the objects that hold [UniqueClaims], by claim. The same instance in every later
  /// state until one changes.
  public PersistentMap<String> claims() {
    return claims;
  }

  public Receipts receipts() {
    return receipts;
  }

  /// In the order of slots, then ids.
  public Collection<Task> tasksOfService(String serviceId) {
    return new LazyCollection<>(
        () -> serviceTasks.group(serviceId), () -> serviceTasks.count(serviceId));
  }

  public int taskCountOfService(String serviceId) {
    return serviceTasks.count(serviceId);
  }

  /// All tasks, old ones included, of one slot of a replicated service; by id.
  public Collection<Task> tasksOfSlot(String serviceId, int slot) {
    var from = new TaskIndex.Ref(serviceId, slot, "");
    return list(serviceTasks.group(serviceId, from, ref -> ref.slot() == slot));
  }

  /// How many tasks have no node.
  public int taskCountWithoutNode() {
    return tasks().size() - nodeTasks.size();
  }

  /// By service, then id.
  public Collection<Task> tasksOfNode(String nodeId) {
    return new LazyCollection<>(
        () -> tasks(nodeTasks.group(nodeId)), () -> nodeTasks.count(nodeId));
  }

  /// All tasks, old ones included, of one service on one node; by id.
  public Collection<Task> tasksOfServiceOnNode(String serviceId, String nodeId) {
    var from = new TaskIndex.Ref(serviceId, 0, "");
    return list(tasks(nodeTasks.group(nodeId, from, ref -> ref.serviceId().equals(serviceId))));
  }

  /// The state after one more log entry, with the outcome of each change set. Sets are applied in
  /// order, each entirely or not at all. Pure and deterministic: the same state and entry give the
  /// same result on every manager.
  ///
  /// @param index the entry's index, greater than this state's
  public ApplyResult apply(long index, List<ChangeSet> sets) {
    if (index <= this.index) {
      throw new IllegalArgumentException(
          "entry " + index + " cannot follow " + this.index + ": it is already applied");
    }
    var editor = new StateEditor(this, index);
    var outcomes = new ArrayList<ChangeOutcome>(sets.size());
    for (var set : sets) {
      outcomes.add(editor.apply(set));
    }
    return new ApplyResult(editor.toState(), outcomes, editor.changes());
  }

  @SuppressWarnings("unchecked") // Each kind's table is at its number.
  <M extends Message> ObjectTable<M> table(Kind<M> kind) {
    return (ObjectTable<M>) tables[kind.number() - 1];
  }

  ObjectTable<?>[] tables() {
    return tables;
  }

  PersistentMap<String> nodeData() {
    return nodeData;
  }

  TaskIndex<Task> serviceTasks() {
    return serviceTasks;
  }

  TaskIndex<TaskIndex.Ref> nodeTasks() {
    return nodeTasks;
  }

  /// A list, as only few tasks share a slot or belong to a service on one node. Planners visit all
  /// of them, and a list is walked several times as fast as a view.
  private static List<Task> list(Iterator<Task> tasks) {
    var list = new ArrayList<Task>(2);
    tasks.forEachRemaining(list::add);
    return List.copyOf(list);
  }

  private Iterator<Task> tasks(Iterator<TaskIndex.Ref> refs) {
    return new Iterator<>() {
      @Override
      public boolean hasNext() {
        return refs.hasNext();
      }

      @Override
      public Task next() {
        return indexed(refs.next());
      }
    };
  }

  private Task indexed(TaskIndex.Ref ref) {
    var task = task(ref.taskId());
    if (task == null) {
      throw new IllegalStateException(
          "task " + ref.taskId() + " is in an index but not in the state");
    }
    return task;
  }

  @Override
  public String toString() {
    return "ClusterState(index %d: %d nodes, %d services, %d tasks)"
        .formatted(index, nodes().size(), services().size(), tasks().size());
  }
}
