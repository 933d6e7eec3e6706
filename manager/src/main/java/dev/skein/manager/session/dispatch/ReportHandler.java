package dev.skein.manager.session.dispatch;

import dev.skein.common.time.Times;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.session.feed.ReportSanitizer;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.DispatcherMessage;
import dev.skein.proto.v1.Feature;
import dev.skein.proto.v1.NodeDescription;
import dev.skein.proto.v1.NodeStats;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.TaskStatus;
import dev.skein.proto.v1.TaskStatusAck;
import dev.skein.proto.v1.TaskStatusChange;
import dev.skein.proto.v1.TaskStatusReport;
import dev.skein.proto.v1.TaskStatusUpdate;
import dev.skein.state.ClusterState;
import io.grpc.Status;
import io.grpc.StatusException;
import java.time.Duration;
import java.time.Instant;
import java.util.Collection;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/// Validates the agents' reports, and passes them on: statuses and descriptions to the log,
/// measurements to their listeners. A [StatusException] means that the agent's session must end.
///
/// Not thread-safe: owned by the dispatcher's core.
final class ReportHandler {
  /// Maximum items in one report or hello.
  static final int ITEMS_MAX = 20_000;

  private final StatusBatch statuses = new StatusBatch();
  private final DetailThrottle details = new DetailThrottle();
  private final SessionTable sessions;
  private ClusterState state;
  private Duration period;
  private long proposal;

  /// @param period of heartbeats
  ReportHandler(SessionTable sessions, ClusterState state, Duration period) {
    this.sessions = sessions;
    this.state = state;
    this.period = period;
  }

  void follow(ClusterState next) {
    state = next;
  }

  void setPeriod(Duration next) {
    period = next;
  }

  void forgetSession(NodeSession session) {
    statuses.closed(session.key);
  }

  /// Forgets a node that is no longer a member.
  void forget(String nodeId) {
    details.forget(nodeId);
  }

  /// The latest time for the next [#write], or null.
  @Nullable Instant wakeAt() {
    return Times.earlier(details.wakeAt(), statuses.wakeAt());
  }

  /// Takes statuses, and acknowledges them once they are in the log.
  void takeStatuses(NodeSession from, TaskStatusReport report, Instant now) throws StatusException {
    takeStatuses(from, report.getUpdatesList(), now);
    statuses.acknowledge(from.key, from.nodeId, report.getSequence(), now);
  }

  void takeStatuses(NodeSession from, Collection<TaskStatusUpdate> updates, Instant now)
      throws StatusException {
    requireFew(updates.size(), "statuses");
    var intake = new ReportSanitizer();
    for (var update : updates) {
      var task = state.task(update.getTaskId());
      if (task == null) {
        // The task was removed meanwhile; the assignments say so.
        continue;
      }
      if (!task.getNodeId().equals(from.nodeId)) {
        if (task.getStatus().hasVm()) {
          // A node may not know yet how the VM's migration has ended.
          continue;
        }
        throw Status.PERMISSION_DENIED
            .withDescription("task %s is not one of node %s".formatted(task.getId(), from.nodeId))
            .asException();
      }
      var status = new NodeReportSanitizer(intake).status(update);
      if (status != null) {
        queueStatus(task, withStorableFields(status), now);
      }
    }
    warnOfRemarks(from.nodeId, intake);
  }

  /// Older managers would stop at a field that they don't know.
  private TaskStatus withStorableFields(TaskStatus status) {
    return status.getWrittenVolumesCount() > 0
            && FeatureLevels.level(state.cluster()) < Feature.FEATURE_SAFE_DEFAULTS_VALUE
        ? status.toBuilder().clearWrittenVolumes().build()
        : status;
  }

  private void queueStatus(Task task, TaskStatus status, Instant now) {
    var change =
        TaskStatusChange.newBuilder()
            .setTaskId(task.getId())
            .setNodeId(task.getNodeId())
            .setStatus(status)
            .build();
    var bytes = change.getSerializedSize();
    var isNews = isNews(task, status);
    var sameState = status.getState() == task.getStatus().getState();
    // The mesh must soon stop sending connections to an unhealthy task.
    var isUrgent = MeshTable.isUnhealthy(status) && !MeshTable.isUnhealthy(task.getStatus());
    if (isNews && sameState && !isUrgent) {
      // A detail may be acknowledged before it is written: a new leader gets every task's status
      // anew.
      details.add(task.getNodeId(), task.getId(), bytes, at -> writeDetail(change, at));
      return;
    }
    details.drop(task.getNodeId(), task.getId());
    if (isNews) {
      if (sameState) {
        details.count(task.getNodeId(), bytes, period, now);
      }
      statuses.add(change, now);
    }
  }

  private void writeDetail(TaskStatusChange change, Instant now) {
    var task = state.task(change.getTaskId());
    if (task != null
        && task.getNodeId().equals(change.getNodeId())
        && isNews(task, change.getStatus())) {
      statuses.add(change, now);
    }
  }

  /// Whether the status is valid and new. Other statuses would only fill the log.
  private static boolean isNews(Task task, TaskStatus reported) {
    var known = task.getStatus();
    return TaskStates.mayBecome(known.getState(), reported.getState())
        ? reported.getState() != TaskState.TASK_STATE_ORPHANED
            && !TaskStates.isBefore(reported.getState(), TaskState.TASK_STATE_ACCEPTED)
        : reported.getState() == known.getState()
            && !TaskStates.isTerminal(reported.getState())
            && !reported.equals(known);
  }

  private void handleRefusal(String reason, Instant now) {
    var dropped = statuses.refused(now);
    if (dropped != null) {
      sessions.warn(
          dropped.getNodeId(),
          "its status of task %s is dropped, for the log refuses it: %s"
              .formatted(dropped.getTaskId(), reason));
    }
  }

  /// @param write gets the description when it is the node's turn to write
  void takeDescription(String nodeId, NodeDescription reported, Consumer<NodeDescription> write) {
    var intake = new ReportSanitizer();
    var description = new NodeReportSanitizer(intake).description(reported);
    warnOfRemarks(nodeId, intake);
    var node = state.node(nodeId);
    var isKnown = node != null && node.getDescription().equals(description);
    details.add(
        nodeId,
        "",
        isKnown ? 0 : description.getSerializedSize(),
        ignored -> write.accept(description));
  }

  private void warnOfRemarks(String nodeId, ReportSanitizer intake) {
    var remarks = intake.remarks();
    if (!remarks.isEmpty()) {
      sessions.warn(nodeId, "not all that it says was taken over: " + remarks);
    }
  }

  void takeStats(String nodeId, NodeStats stats) throws StatusException {
    requireFew(stats.getTasksCount() + stats.getServicesCount(), "measurements");
    var intake = new ReportSanitizer();
    var taken =
        new UsageSanitizer(intake)
            .stats(stats, id -> isOf(id, nodeId), id -> state.service(id) != null);
    warnOfRemarks(nodeId, intake);
    sessions.add(new DispatchEffect.Measured(nodeId, taken));
  }

  void takeWaitingServices(List<String> serviceIds) throws StatusException {
    requireFew(serviceIds.size(), "services");
    var known = serviceIds.stream().filter(id -> state.service(id) != null).distinct().toList();
    sessions.add(new DispatchEffect.Wanted(known));
  }

  private boolean isOf(String taskId, String nodeId) {
    var task = state.task(taskId);
    return task != null && task.getNodeId().equals(nodeId);
  }

  /// Refuses a message with more items than any real agent sends.
  private static void requireFew(int count, String what) throws StatusException {
    if (count > ITEMS_MAX) {
      throw Rejection.invalid("%d %s in one message; the limit is %d", count, what, ITEMS_MAX);
    }
  }

  /// Proposes the writes that are due.
  ///
  /// @param number supplies the next proposal number
  void write(LongSupplier number, Instant now) {
    details.run(period, now);
    acknowledge(statuses.needless(now));
    var reported = statuses.next(now);
    if (reported != null) {
      proposal = number.getAsLong();
      sessions.add(new DispatchEffect.Propose(proposal, reported));
    }
  }

  /// Handles the outcome of a proposal, unless the proposal had no statuses.
  void handleOutcome(long number, ProposalOutcome outcome, Instant now) {
    if (number == proposal) {
      switch (outcome) {
        case ProposalOutcome.Committed ignored -> acknowledge(statuses.committed());
        case ProposalOutcome.Unavailable ignored -> statuses.failed(now);
        case ProposalOutcome.Conflicting(var reason) -> handleRefusal(reason, now);
        case ProposalOutcome.TooLarge(var reason) -> handleRefusal(reason, now);
      }
    }
  }

  private void acknowledge(List<StatusBatch.Ack> acks) {
    for (var ack : acks) {
      var session = sessions.get(ack.session());
      if (session != null) {
        sessions.send(
            session,
            DispatcherMessage.newBuilder()
                .setStatusAck(TaskStatusAck.newBuilder().setSequence(ack.sequence())));
      }
    }
  }
}
