package dev.skein.state;

import com.google.protobuf.Message;
import com.google.protobuf.Timestamp;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.ChangeSet;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Object;
import dev.skein.proto.v1.RemoveChange;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.Version;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Applies one log entry to a state. The tables are edited in place for the whole entry; a
/// conflicting change set is undone by applying its inverse changes in reverse order.
///
/// Private methods that check something return the problem, or null.
final class StateEditor {
  private final long index;
  private final long notableBefore;
  private final Version version;

  // In the order of the kinds' numbers.
  private final ObjectTable.Editor<?>[] tables;
  private final TaskIndex.Editor<Task> serviceTasks;
  private final TaskIndex.Editor<TaskIndex.Ref> nodeTasks;
  private final PersistentMap.Editor<String> claims;
  private final PersistentMap.Editor<String> nodeData;
  private final List<ObjectChange<?>> changes = new ArrayList<>();
  private Receipts receipts;

  // The proposer's clock in the current change set.
  private Timestamp now = Timestamp.getDefaultInstance();

  StateEditor(ClusterState base, long index) {
    this.tables = new ObjectTable.Editor<?>[base.tables().length];
    Arrays.setAll(tables, i -> new ObjectTable.Editor<>(base.tables()[i]));
    this.index = index;
    this.notableBefore = base.notableIndex();
    // Shared by all objects of the entry, like the timestamp, to save memory.
    this.version = Version.newBuilder().setIndex(index).build();
    this.serviceTasks = base.serviceTasks().edit();
    this.nodeTasks = base.nodeTasks().edit();
    this.claims = base.claims().edit();
    this.nodeData = base.nodeData().edit();
    this.receipts = base.receipts();
  }

  ClusterState toState() {
    var edited = new ObjectTable<?>[tables.length];
    Arrays.setAll(edited, i -> tables[i].toTable());
    var isRoutine = !changes.isEmpty() && changes.stream().allMatch(ObjectChange::isFurtherRound);
    var notable = isRoutine ? notableBefore : index;
    return new ClusterState(
        index,
        notable,
        edited,
        serviceTasks.toIndex(),
        nodeTasks.toIndex(),
        claims.toMap(),
        nodeData.toMap(),
        receipts);
  }

  List<ObjectChange<?>> changes() {
    return changes;
  }

  // ---- For kinds

  /// The version of the objects that this entry changes.
  Version version() {
    return version;
  }

  /// The time of the change.
  Timestamp now() {
    return now;
  }

  <M extends Message> @Nullable M get(Kind<M> kind, String id) {
    return table(kind).get(id);
  }

  <M extends Message> int size(Kind<M> kind) {
    return table(kind).size();
  }

  /// The stored object's own instance of its id, for sharing; `id` if there is no such object.
  <M extends Message> String idOf(Kind<M> kind, String id) {
    var object = get(kind, id);
    return object == null ? id : kind.id(object);
  }

  <M extends Message> Collection<M> values(Kind<M> kind) {
    return table(kind).toTable().objects().values();
  }

  int taskCountOfService(String id) {
    return serviceTasks.count(id);
  }

  @SuppressWarnings("unchecked") // Each kind's table is at its number.
  private <M extends Message> ObjectTable.Editor<M> table(Kind<M> kind) {
    return (ObjectTable.Editor<M>) tables[kind.number() - 1];
  }

  // ---- Apply

  /// Adds an object of a snapshot; `canonical` shares equal values between objects.
  ///
  /// @throws SnapshotException when the object cannot be part of a state
  void load(Object object, Interner canonical) throws SnapshotException {
    var kind = Kinds.of(object);
    if (kind == null) {
      throw new SnapshotException("the snapshot has an object of no kind");
    }
    load(kind, object, canonical);
  }

  private <M extends Message> void load(Kind<M> kind, Object object, Interner canonical)
      throws SnapshotException {
    store(new ObjectChange<>(kind, null, kind.loaded(kind.in(object), this, canonical)));
  }

  /// Sets the receipts of a snapshot.
  void load(Receipts stored) {
    receipts = stored;
  }

  ChangeOutcome apply(ChangeSet set) {
    if (set.hasReceipt() && receipts.get(set.getReceipt().getId()) != null) {
      return new ChangeOutcome.Conflict("the request has been carried out before");
    }
    now = set.getProposedAt();
    var start = changes.size();
    for (var change : set.getChangesList()) {
      var wrong = apply(change);
      if (wrong != null) {
        for (var i = changes.size() - 1; i >= start; i--) {
          store(changes.remove(i).reversed());
        }
        return new ChangeOutcome.Conflict(wrong);
      }
    }
    if (set.hasReceipt()) {
      receipts =
          receipts.with(set.getReceipt().toBuilder().setIndex(index).setCreatedAt(now).build());
    }
    return ChangeOutcome.ACCEPTED;
  }

  private @Nullable String apply(Change change) {
    return switch (change.getChangeCase()) {
      case CREATE -> {
        var kind = Kinds.of(change.getCreate());
        yield kind == null ? "a create without an object" : create(kind, change.getCreate());
      }
      case UPDATE -> {
        var kind = Kinds.of(change.getUpdate());
        yield kind == null ? "an update without an object" : update(kind, change.getUpdate());
      }
      case REMOVE -> {
        var remove = change.getRemove();
        var kind = Kinds.of(remove.getKindValue());
        yield kind == null
            ? "cannot remove %s of kind %d".formatted(remove.getId(), remove.getKindValue())
            : remove(kind, remove);
      }
      case TASK_STATUS -> {
        var before = get(Kinds.TASK, change.getTaskStatus().getTaskId());
        yield merge(
            before, before == null ? null : TaskKind.merged(before, change.getTaskStatus(), this));
      }
      case TASK_DESIRED -> {
        var before = get(Kinds.TASK, change.getTaskDesired().getTaskId());
        yield merge(
            before, before == null ? null : TaskKind.merged(before, change.getTaskDesired(), this));
      }
      case CHANGE_NOT_SET -> "an empty change";
    };
  }

  private <M extends Message> @Nullable String create(Kind<M> kind, Object given) {
    var object = kind.in(given);
    var id = kind.id(object);
    if (id.isEmpty()) {
      return "a " + kind + " without an id";
    }
    return get(kind, id) != null
        ? "%s %s already exists".formatted(kind, id)
        : change(kind, null, object);
  }

  private <M extends Message> @Nullable String update(Kind<M> kind, Object given) {
    var object = kind.in(given);
    var before = get(kind, kind.id(object));
    if (before == null) {
      return "%s %s does not exist".formatted(kind, kind.id(object));
    }
    var wrong = outOfSequence(kind, before, kind.version(object));
    return wrong != null ? wrong : change(kind, before, object);
  }

  private <M extends Message> @Nullable String change(Kind<M> kind, @Nullable M before, M after) {
    var holder = table(kind).rival(after);
    if (holder != null) {
      return "the name %s is taken by %s %s".formatted(kind.name(after), kind, holder);
    }
    var wrong = kind.refusal(before, after, this);
    if (wrong != null) {
      return wrong;
    }
    for (var claim : UniqueClaims.of(after)) {
      var owner = claims.get(claim);
      if (owner != null && !owner.equals(kind.id(after))) {
        return "%s is taken by %s".formatted(claim, owner);
      }
    }
    if (before == null && size(kind) >= kind.limit()) {
      return "the cluster has its limit of %d %ss".formatted(kind.limit(), kind);
    }
    return record(new ObjectChange<>(kind, before, kind.stamped(before, after, this)));
  }

  private <M extends Message> @Nullable String remove(Kind<M> kind, RemoveChange remove) {
    var before = table(kind).get(remove.getId());
    var anyVersion = remove.getVersion().getIndex() == 0;
    if (before == null) {
      return anyVersion ? null : "%s %s does not exist".formatted(kind, remove.getId());
    }
    var wrong = kind.refusal(before, null, this);
    if (wrong == null && !anyVersion) {
      wrong = outOfSequence(kind, before, remove.getVersion());
    }
    return wrong != null ? wrong : record(new ObjectChange<>(kind, before, null));
  }

  private static <M extends Message> @Nullable String outOfSequence(
      Kind<M> kind, M stored, Version expected) {
    var present = kind.version(stored).getIndex();
    return present == expected.getIndex()
        ? null
        : "update out of sequence: %s %s is at version %d, not %d"
            .formatted(kind, kind.id(stored), present, expected.getIndex());
  }

  /// Records a change that cannot conflict; null if it is ignored.
  private @Nullable String merge(@Nullable Task before, @Nullable Task after) {
    return after == null ? null : record(new ObjectChange<>(Kinds.TASK, before, after));
  }

  // ---- Store

  private @Nullable String record(ObjectChange<?> change) {
    store(change);
    changes.add(change);
    return null;
  }

  private <M extends Message> void store(ObjectChange<M> change) {
    table(change.kind()).store(change);
    var held = UniqueClaims.of(change.before());
    var holds = UniqueClaims.of(change.after());
    if (!held.equals(holds)) {
      held.forEach(claims::remove);
      holds.forEach(claim -> claims.put(claim, change.id()));
    }
    if (change.of(Kinds.TASK) instanceof ObjectChange<Task>(_, var before, var after)) {
      index(before, after);
    } else if (change.of(Kinds.NODE) instanceof ObjectChange<Node>(_, var before, var after)) {
      NodeDataIndex.update(nodeData, change.id(), before, after);
    }
  }

  private void index(@Nullable Task before, @Nullable Task after) {
    var from = before == null ? "" : before.getNodeId();
    var to = after == null ? "" : after.getNodeId();
    if (after != null) {
      serviceTasks.put(after.getServiceId(), ref(after), after);
      if (!to.isEmpty() && !to.equals(from)) {
        var shared = serviceTasks.canonical(after.getServiceId(), ref(after));
        nodeTasks.put(to, shared, shared);
      }
    } else if (before != null) {
      serviceTasks.remove(before.getServiceId(), ref(before));
    }
    if (before != null && !from.isEmpty() && !from.equals(to)) {
      nodeTasks.remove(from, ref(before));
    }
  }

  private static TaskIndex.Ref ref(Task task) {
    return new TaskIndex.Ref(task.getServiceId(), task.getSlot(), task.getId());
  }
}
