package dev.skein.worker.agent;

import dev.skein.proto.v1.TaskStatus;
import dev.skein.proto.v1.TaskStatusReport;
import dev.skein.proto.v1.TaskStatusUpdate;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Reports task statuses to the managers, and repeats them until they are acknowledged.
///
/// Only one report is in flight. Later changes wait for its acknowledgement, so a task's steps
/// coalesce into its latest status, and a node reports as fast as the managers commit. A step that
/// another will soon follow is delayed a little: each report is an entry of the managers' log, and
/// important statuses would queue behind it. Not thread-safe: owned by the agent's core.
final class StatusReports {

  /// The most updates in one report.
  static final int UPDATES_MAX = 500;

  /// An unanswered report is repeated after this time.
  static final Duration REPEAT_AFTER = Duration.ofSeconds(5);

  /// A step is reported within this time unless a later status replaces it. Shorter starts are a
  /// single report, of RUNNING.
  static final Duration STEP_DELAY = Duration.ofMillis(200);

  private final LinkedHashMap<String, TaskStatus> unreported = new LinkedHashMap<>();

  /// The steps in [#unreported] that may wait, with their deadlines, earliest first.
  private final LinkedHashMap<String, Instant> waiting = new LinkedHashMap<>();

  private final Map<String, TaskStatus> onItsWay = new HashMap<>();
  private long sequence;
  private @Nullable Instant sentAt;

  /// Puts a task's new status in the next report.
  void changed(String taskId, TaskStatus status) {
    unreported.put(taskId, status);
    waiting.remove(taskId);
  }

  /// Reports a task's step, unless its next status comes soon.
  void stepped(String taskId, TaskStatus status, Instant now) {
    var overdue = unreported.put(taskId, status) != null && !waiting.containsKey(taskId);
    if (!overdue || onItsWay.containsKey(taskId)) {
      waiting.putIfAbsent(taskId, now.plus(STEP_DELAY));
    }
  }

  /// Drops a task's status, which is no longer needed.
  void forget(String taskId) {
    unreported.remove(taskId);
    waiting.remove(taskId);
    onItsWay.remove(taskId);
  }

  /// The managers have committed everything up to this report.
  void acknowledged(long acknowledged) {
    if (sentAt == null || acknowledged < sequence) {
      return;
    }
    onItsWay.forEach(unreported::remove);
    onItsWay.clear();
    sentAt = null;
  }

  /// The session ended, so the report in flight may be lost.
  void disconnected() {
    onItsWay.clear();
    sentAt = null;
  }

  /// The next report to send now, or null.
  @Nullable TaskStatusReport next(Instant now) {
    if (unreported.isEmpty() || !isDue(now)) {
      return null;
    }
    // An unanswered report is repeated even if only waiting steps are left of it.
    // All steps go with the first that is due, or each task of a burst would cost a commit for one.
    var due = dueAt();
    var withSteps = due != null && !now.isBefore(due);
    onItsWay.clear();
    var report = TaskStatusReport.newBuilder().setSequence(++sequence);
    for (var entry : unreported.entrySet()) {
      if (onItsWay.size() == UPDATES_MAX) {
        break;
      }
      if (!withSteps && waiting.containsKey(entry.getKey())) {
        continue;
      }
      waiting.remove(entry.getKey());
      onItsWay.put(entry.getKey(), entry.getValue());
      report.addUpdates(update(entry.getKey(), entry.getValue()));
    }
    sentAt = now;
    return report.build();
  }

  /// Returns a status as the managers get it. Its code travels beside it, because a leader of
  /// release 0.9.0 looks only there.
  static TaskStatusUpdate update(String taskId, TaskStatus status) {
    return TaskStatusUpdate.newBuilder()
        .setTaskId(taskId)
        .setStatus(status.toBuilder().clearErrCode())
        .setErrCodeValue(status.getErrCodeValue())
        .build();
  }

  private boolean isDue(Instant now) {
    var due = dueAt();
    var urgent = sentAt == null && unreported.size() > waiting.size();
    return urgent || (due != null && !now.isBefore(due));
  }

  /// When [#next] returns a report without another change: a repeated one, or the first step that
  /// has waited long enough. Null for never.
  @Nullable Instant dueAt() {
    if (unreported.isEmpty()) {
      return null;
    }
    var sent = sentAt;
    if (sent != null) {
      return sent.plus(REPEAT_AFTER);
    }
    return waiting.isEmpty() ? null : waiting.firstEntry().getValue();
  }

  /// Whether the managers have committed everything.
  boolean isEmpty() {
    return unreported.isEmpty();
  }
}
