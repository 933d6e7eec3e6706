package dev.skein.state;

import com.google.protobuf.Message;
import dev.skein.common.time.Times;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.ChangeSet;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.RemoveChange;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskDesiredChange;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.TaskStatus;
import dev.skein.proto.v1.TaskStatusChange;
import dev.skein.proto.v1.Version;
import java.time.Instant;
import java.util.List;

/// Builds changes and change sets, and enforces [StateLimits].
public final class ChangeSets {
  private ChangeSets() {}

  /// A change set, applied all or none.
  ///
  /// @param now the proposer's clock, for the objects' `created_at` and `updated_at`
  public static ChangeSet of(Instant now, Iterable<Change> changes) {
    return ChangeSet.newBuilder()
        .setProposedAt(Times.timestamp(now))
        .addAllChanges(changes)
        .build();
  }

  /// The same for changes given one by one.
  public static ChangeSet of(Instant now, Change... changes) {
    return of(now, List.of(changes));
  }

  public static Change create(Node node) {
    return create(Kinds.NODE, node);
  }

  public static Change create(Service service) {
    return create(Kinds.SERVICE, service);
  }

  public static Change create(Task task) {
    return create(Kinds.TASK, task);
  }

  public static Change create(Cluster cluster) {
    return create(Kinds.CLUSTER, cluster);
  }

  public static <M extends Message> Change create(Kind<M> kind, M object) {
    return Change.newBuilder().setCreate(kind.wrap(object)).build();
  }

  /// Replaces the node if it still has the version in `node`.
  public static Change update(Node node) {
    return update(Kinds.NODE, node);
  }

  /// Replaces the service if it still has the version in `service`.
  public static Change update(Service service) {
    return update(Kinds.SERVICE, service);
  }

  /// Replaces the task if it still has the version in `task`.
  public static Change update(Task task) {
    return update(Kinds.TASK, task);
  }

  /// Replaces the cluster object if it still has the version in `cluster`.
  public static Change update(Cluster cluster) {
    return update(Kinds.CLUSTER, cluster);
  }

  /// Replaces the object if it still has the version in `object`.
  public static <M extends Message> Change update(Kind<M> kind, M object) {
    return Change.newBuilder().setUpdate(kind.wrap(object)).build();
  }

  /// Repeats a change; conflicts unless the object still has the version from before it.
  public static <M extends Message> Change of(ObjectChange<M> change) {
    var kind = change.kind();
    var before = change.before();
    var after = change.after();
    if (before == null) {
      return create(kind, change.object());
    }
    return after == null
        ? remove(kind, change.id(), kind.version(before))
        : update(kind, kind.withVersion(after, kind.version(before)));
  }

  /// Removes the object at any version, if it exists.
  public static Change remove(Kind<?> kind, String id) {
    return remove(kind, id, Version.getDefaultInstance());
  }

  /// Removes the object if it has this version.
  public static Change remove(Kind<?> kind, String id, Version version) {
    return Change.newBuilder()
        .setRemove(
            RemoveChange.newBuilder().setKindValue(kind.number()).setId(id).setVersion(version))
        .build();
  }

  /// Reports a task's status on behalf of its node.
  public static Change status(Task task, TaskStatus status) {
    return status(task.getId(), task.getNodeId(), status);
  }

  /// Reports the status of a task on this node ("" for a task without a node).
  public static Change status(String taskId, String nodeId, TaskStatus status) {
    return Change.newBuilder()
        .setTaskStatus(
            TaskStatusChange.newBuilder().setTaskId(taskId).setNodeId(nodeId).setStatus(status))
        .build();
  }

  public static Change desire(String taskId, TaskState desired) {
    return Change.newBuilder()
        .setTaskDesired(TaskDesiredChange.newBuilder().setTaskId(taskId).setDesiredState(desired))
        .build();
  }

  /// The largest serialized size, in bytes, at which the log takes this change.
  public static int bytesMax(Change change) {
    var kind = Kinds.of(change.hasCreate() ? change.getCreate() : change.getUpdate());
    return kind == null ? StateLimits.BYTES_PER_OBJECT : kind.bytes();
  }

  /// Checks a change set before it is proposed.
  ///
  /// @throws StoreException.TooLargeException when the set exceeds a limit
  public static void requireWithinLimits(ChangeSet set) {
    if (set.getChangesCount() > StateLimits.CHANGES_PER_SET) {
      throw new StoreException.TooLargeException(
          "a change set of %d changes exceeds the limit of %d: split it"
              .formatted(set.getChangesCount(), StateLimits.CHANGES_PER_SET));
    }
    if (set.getSerializedSize() > StateLimits.BYTES_PER_SET) {
      throw new StoreException.TooLargeException(
          "a change set of %d bytes exceeds the limit of %d: split it"
              .formatted(set.getSerializedSize(), StateLimits.BYTES_PER_SET));
    }
    for (var change : set.getChangesList()) {
      var limit = bytesMax(change);
      if (change.getSerializedSize() > limit) {
        throw new StoreException.TooLargeException(
            "an object of %d bytes exceeds the limit of %d"
                .formatted(change.getSerializedSize(), limit));
      }
    }
  }
}
