package dev.skein.manager.session.dispatch;

import dev.skein.common.time.Times;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.ChangeSet;
import dev.skein.proto.v1.TaskStatusChange;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Commits reported statuses in groups and acknowledges them after the commit.
///
/// One group is in flight at a time; reports that arrive meanwhile form the next. So the first
/// report hardly waits, and groups grow with the load. Memory holds one status per task and one
/// sequence per session, whatever agents send.
///
/// A group that the log refuses is halved until the invalid status stands alone. Only that one is
/// dropped. Not thread-safe.
final class StatusBatch {

  /// Maximum statuses in one change set.
  static final int CHANGES_MAX = 2_000;

  /// Serialized bytes of statuses at which a change set is full.
  static final int BYTES_MAX = 512 << 10;

  /// How long reports are gathered while no group is in flight.
  static final Duration WINDOW = Duration.ofMillis(2);

  /// Pause after a proposal that could not be committed.
  static final Duration RETRY_AFTER = Duration.ofMillis(100);

  private final LinkedHashMap<String, TaskStatusChange> pending = new LinkedHashMap<>();
  // Halves of refused groups. They go before `pending`, which is newer.
  private final ArrayDeque<Map<String, TaskStatusChange>> suspects = new ArrayDeque<>();
  private final Map<String, TaskStatusChange> onItsWay = new LinkedHashMap<>();
  private final Map<Long, Pending> pendingAcks = new HashMap<>();
  private final Map<Long, Pending> acksOnTheirWay = new HashMap<>();
  private boolean underWay;
  private boolean isRetry;
  private @Nullable Instant due;

  /// Tells a session that everything up to `sequence` is committed.
  record Ack(long session, long sequence) {}

  /// The sequence of a node's report whose statuses are not all committed.
  private record Pending(String nodeId, long sequence) {
    static Pending later(Pending a, Pending b) {
      return a.sequence < b.sequence ? b : a;
    }
  }

  /// Adds a task's status; an earlier one never replaces a later one.
  void add(TaskStatusChange change, Instant now) {
    pending.merge(change.getTaskId(), change, StatusBatch::later);
    schedule(now.plus(WINDOW));
  }

  /// Adds a report's sequence. It is acknowledged with the group that holds the report's last
  /// status.
  void acknowledge(long session, String nodeId, long sequence, Instant now) {
    pendingAcks.merge(session, new Pending(nodeId, sequence), Pending::later);
    schedule(now.plus(WINDOW));
  }

  /// Drops the acknowledgements of a closed session.
  void closed(long session) {
    pendingAcks.remove(session);
  }

  private void schedule(Instant at) {
    if (due == null) {
      due = at;
    }
  }

  /// When [#next] has something to propose, or null.
  @Nullable Instant wakeAt() {
    return underWay ? null : due;
  }

  /// Whether a full group is pending: it goes at once, except after a failure.
  private boolean isFull() {
    return pending.size() >= CHANGES_MAX;
  }

  /// The next change set to propose now, or null.
  @Nullable ChangeSet next(Instant now) {
    var at = due;
    if (underWay || at == null || (now.isBefore(at) && (isRetry || !isFull()))) {
      return null;
    }
    var suspect = suspects.poll();
    if (suspect == null && pending.isEmpty()) {
      return null;
    }
    // Half a group always fits into one.
    var from = suspect == null ? pending : suspect;
    var set = ChangeSet.newBuilder().setProposedAt(Times.timestamp(now));
    var bytes = 0;
    var each = from.entrySet().iterator();
    while (each.hasNext() && onItsWay.size() < CHANGES_MAX && bytes < BYTES_MAX) {
      var entry = each.next();
      bytes += entry.getValue().getSerializedSize();
      onItsWay.put(entry.getKey(), entry.getValue());
      set.addChanges(Change.newBuilder().setTaskStatus(entry.getValue()));
      each.remove();
    }
    underWay = true;
    isRetry = false;
    due = suspects.isEmpty() && pending.isEmpty() ? null : now;
    // A node that reports without pause delays only its own acknowledgements.
    var unfinished = new HashSet<String>();
    pending.values().forEach(change -> unfinished.add(change.getNodeId()));
    suspects.forEach(half -> half.values().forEach(change -> unfinished.add(change.getNodeId())));
    pendingAcks.forEach((session, ack) -> {
      if (!unfinished.contains(ack.nodeId)) {
        acksOnTheirWay.put(session, ack);
      }
    });
    pendingAcks.keySet().removeAll(acksOnTheirWay.keySet());
    return set.build();
  }

  /// Acknowledgements that need no commit: their statuses were already known.
  List<Ack> needless(Instant now) {
    var at = due;
    if (underWay || !pending.isEmpty() || !suspects.isEmpty() || at == null || now.isBefore(at)) {
      return List.of();
    }
    due = null;
    return take(pendingAcks);
  }

  /// The group was committed; returns the acknowledgements to send.
  List<Ack> committed() {
    underWay = false;
    onItsWay.clear();
    return take(acksOnTheirWay);
  }

  /// The group was not committed, or its outcome is unknown; it joins the next one.
  void failed(Instant now) {
    onItsWay.forEach(
        (id, change) -> pending.merge(id, change, (newer, older) -> later(older, newer)));
    again(now.plus(RETRY_AFTER));
  }

  /// The log refused the group; its halves are proposed one after the other.
  ///
  /// @return the status that was refused alone and is dropped, or null
  @Nullable TaskStatusChange refused(Instant now) {
    TaskStatusChange dropped = null;
    if (onItsWay.size() == 1) {
      dropped = onItsWay.values().iterator().next();
    } else {
      var first = new LinkedHashMap<String, TaskStatusChange>();
      var second = new LinkedHashMap<String, TaskStatusChange>();
      onItsWay.forEach(
          (id, change) -> (first.size() < onItsWay.size() / 2 ? first : second).put(id, change));
      suspects.addFirst(second);
      suspects.addFirst(first);
    }
    again(now);
    return dropped;
  }

  private void again(Instant at) {
    underWay = false;
    isRetry = true;
    onItsWay.clear();
    acksOnTheirWay.forEach((session, ack) -> pendingAcks.merge(session, ack, Pending::later));
    acksOnTheirWay.clear();
    due = at;
  }

  private static List<Ack> take(Map<Long, Pending> acks) {
    var taken = new ArrayList<Ack>(acks.size());
    acks.forEach((session, ack) -> taken.add(new Ack(session, ack.sequence)));
    acks.clear();
    return taken;
  }

  private static TaskStatusChange later(TaskStatusChange a, TaskStatusChange b) {
    // What the source of a migration has said counts no more.
    return a.getNodeId().equals(b.getNodeId())
            && TaskStates.isBefore(b.getStatus().getState(), a.getStatus().getState())
        ? a
        : b;
  }
}
