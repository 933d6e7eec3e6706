package dev.skein.manager.service.query;

import dev.skein.common.text.UserText;
import dev.skein.common.time.Times;
import dev.skein.manager.node.NodeNames;
import dev.skein.manager.plan.RecordedWait;
import dev.skein.manager.plan.schedule.RequirementsCache;
import dev.skein.manager.service.restart.RestartDecision;
import dev.skein.manager.service.restart.RestartPlanner;
import dev.skein.manager.service.state.ServicePorts;
import dev.skein.manager.service.state.SingleAttempts;
import dev.skein.manager.service.state.Slot;
import dev.skein.manager.service.state.SlotHistory;
import dev.skein.manager.singleton.state.FencedTasks;
import dev.skein.manager.singleton.state.LeaseHolders;
import dev.skein.manager.singleton.state.ShareWriters;
import dev.skein.manager.volume.state.AbandonedVolumes;
import dev.skein.manager.volume.state.Replicas;
import dev.skein.manager.volume.state.VolumeClaimHolders;
import dev.skein.model.network.Lans;
import dev.skein.model.service.Defaults;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.AbandonedData;
import dev.skein.proto.v1.HealthState;
import dev.skein.proto.v1.RestartCondition;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskCode;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.TaskStatus;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Locale;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Explains why the task that fills a slot does not run as specified.
///
/// @param now current time, for remaining delays
record SlotStatusText(
    ClusterState state, Service service, RequirementsCache revisions, Instant now) {

  /// Whether a task runs, on a node that is up, and has not failed its health check.
  static boolean isWell(Task task, ClusterState state) {
    return TaskStates.isRunning(task)
        && !SlotHistory.isLost(task, state)
        && !isUnhealthy(task)
        && !FencedTasks.isFenced(state, task);
  }

  private static boolean isUnhealthy(Task task) {
    return task.getStatus().getHealth().getStatus() == HealthState.HEALTH_STATE_UNHEALTHY;
  }

  /// The slot's name as in listings: `web.3`; for a global service `web.NODE`, or `web` if no node
  /// may run it.
  String name(Task task) {
    var place = task.getSlot() == 0 ? task.getNodeId() : Integer.toUnsignedString(task.getSlot());
    return service.getSpec().getName() + (place.isEmpty() ? "" : "." + place);
  }

  /// Says which LAN a running task has lost, as the end of a sentence about it; null if none.
  static @Nullable String lostLan(Task task, ClusterState state) {
    var node = state.node(task.getNodeId());
    for (var attachment : task.getAttachmentsList()) {
      var network = state.objects(Kinds.NETWORK).get(attachment.getNetworkId());
      if (node != null && network != null && Lans.isLan(network.getSpec()) && isWell(task, state)) {
        var lack = Lans.lack(network.getSpec(), node.getDescription());
        if (lack != null) {
          return "is cut off from LAN network %s on node %s: %s"
              .formatted(network.getSpec().getName(), NodeNames.of(node), lack);
        }
      }
    }
    return null;
  }

  String of(Task task) {
    return name(task) + " " + what(task) + ".";
  }

  String what(Task task) {
    var status = task.getStatus();
    var isOver = status.getState().getNumber() >= TaskState.TASK_STATE_COMPLETE_VALUE;
    if (!isOver && SlotHistory.isLost(task, state)) {
      return "is on node %s, which is down%s".formatted(node(task), awaitedUntil(task));
    }
    if (isOver) {
      return ended(task);
    }
    var fence = FencedTasks.cause(state, task);
    if (fence != null) {
      return "is frozen on node %s, because %s".formatted(node(task), fence);
    }
    if (task.getDesiredState() == TaskState.TASK_STATE_READY) {
      return waitsToStart(task);
    }
    return switch (status.getState()) {
      case TASK_STATE_NEW -> waitsForAllocation(task);
      case TASK_STATE_PENDING -> "waits for a node" + because(status);
      case TASK_STATE_ASSIGNED -> "was given to node %s, which has not begun".formatted(node(task));
      case TASK_STATE_ACCEPTED, TASK_STATE_PREPARING, TASK_STATE_READY ->
          "is being prepared on node %s%s".formatted(node(task), because(status));
      case TASK_STATE_STARTING -> starting(task);
      default -> running(task);
    };
  }

  private String awaitedUntil(Task lost) {
    return SingleAttempts.isUsed(service, lost)
        ? ": the job waits for its result until %s, and then fails, because its restart condition is none"
            .formatted(
                RestartPlanner.awaitedUntil(lost, state, now).truncatedTo(ChronoUnit.SECONDS))
        : "";
  }

  private String waitsForAllocation(Task task) {
    var what = ServicePorts.isAllocated(service) ? "an address" : "the service's published ports";
    return "waits for " + what + because(task.getStatus());
  }

  private static String because(TaskStatus status) {
    return status.getErr().isEmpty() ? "" : ": " + status.getErr();
  }

  private String starting(Task task) {
    var status = task.getStatus();
    if (!status.hasHealth()) {
      var why = status.getErr().isEmpty() ? lastEnd(task) : because(status);
      return "is being started on node " + node(task) + why;
    }
    return status.getErr().isEmpty()
        ? "is not healthy yet on node %s: no health check has passed so far".formatted(node(task))
        : "is not healthy yet on node %s%s".formatted(node(task), because(status));
  }

  private String running(Task task) {
    if (isUnhealthy(task)) {
      return "is unhealthy on node %s and is being stopped%s"
          .formatted(node(task), because(task.getStatus()));
    }
    if (task.getStatus().getErrCode() == TaskCode.TASK_CODE_UNCHECKED) {
      return "runs on node %s, but %s".formatted(node(task), task.getStatus().getErr());
    }
    return "runs an earlier specification on node %s and is still to be replaced"
        .formatted(node(task));
  }

  private String waitsToStart(Task task) {
    var at = task.hasStartAfter() ? Times.instant(task.getStartAfter()) : Instant.MIN;
    if (now.isBefore(at)) {
      return "starts " + whenDelayIsOver(task) + lastEnd(task);
    }
    if (task.getStatus().getState() == TaskState.TASK_STATE_NEW) {
      return waitsForAllocation(task);
    }
    if (SlotHistory.wasNeverAssigned(task)) {
      return "waits for a node" + because(task.getStatus());
    }
    var wait = LeaseHolders.waitOf(state, task);
    if (wait != null) {
      return wait;
    }
    var writer = Replicas.stoppingSoleWriter(state, service, SlotHistory.of(state, Slot.of(task)));
    if (writer != null) {
      var isOnShare = !ShareWriters.ownFiles(service, writer).isEmpty();
      return "waits for the task before it to stop on node %s, or for that node to %s, because that task %s"
          .formatted(
              node(writer),
              isOnShare ? "be shut down and removed" : "go down",
              Replicas.traits(state, service, writer).whyStopFirst());
    }
    return "waits for the task before it to stop" + lastEnd(task);
  }

  private String whenDelayIsOver(Task task) {
    var at = task.hasStartAfter() ? Times.instant(task.getStartAfter()) : Instant.MIN;
    if (!now.isBefore(at)) {
      return "now";
    }
    var row = task.getRestartStreak();
    return "at %s, in %d s, by its restart delay%s"
        .formatted(
            at.truncatedTo(ChronoUnit.SECONDS),
            Math.max(1, Duration.between(now, at).toSeconds()),
            row > 1 ? " after %d restarts in a row".formatted(row) : "");
  }

  /// The error of the slot's previous task; empty if there is none.
  private String lastEnd(Task task) {
    var last = "";
    for (var other : SlotHistory.of(state, Slot.of(task)).tasks()) {
      if (!other.getId().equals(task.getId())) {
        last = other.getStatus().getErr();
      }
    }
    return last.isEmpty() ? "" : "; the task before it ended: " + last;
  }

  /// Whether a task has ended and its restart policy does not replace it. A task lost with its node
  /// is always replaced.
  boolean isGivenUp(Task task) {
    return TaskStates.isTerminal(task.getStatus().getState())
        && task.getStatus().getState() != TaskState.TASK_STATE_ORPHANED
        && RestartDecision.of(task, revisions.restartPolicyOf(task))
            instanceof RestartDecision.Stay;
  }

  private String ended(Task task) {
    return "ended on node %s as %s%s, and %s"
        .formatted(
            node(task),
            word(task.getStatus().getState(), "TASK_STATE_"),
            because(task.getStatus()),
            isGivenUp(task)
                ? "is not replaced: " + whyNot(task)
                : "is replaced " + whenDelayIsOver(task));
  }

  private String whyNot(Task task) {
    var condition = Defaults.restartCondition(revisions.restartPolicyOf(task));
    return condition == RestartCondition.RESTART_CONDITION_NONE
            || (condition == RestartCondition.RESTART_CONDITION_ON_FAILURE
                && task.getStatus().getState() == TaskState.TASK_STATE_COMPLETE)
        ? "its restart condition is " + word(condition, "RESTART_CONDITION_")
        : "it was restarted %s, as often as it may be"
            .formatted(UserText.count(task.getRestarts(), "time"));
  }

  /// Formats an enum constant as users write it.
  private static String word(Enum<?> constant, String prefix) {
    return constant.name().substring(prefix.length()).toLowerCase(Locale.ROOT).replace('_', '-');
  }

  private String node(Task task) {
    return NodeNames.ofId(state, task.getNodeId());
  }

  /// Describes a pending `skein volume abandon`.
  String describeAbandonment(AbandonedData abandoned) {
    var end =
        new RecordedWait(Times.instant(abandoned.getSince()), AbandonedVolumes.VALIDITY).end(now);
    var minutes = Math.ceilDiv(Duration.between(now, end).toSeconds(), 60);
    var nodes =
        abandoned.getNodeIdsList().stream()
            .flatMap(id -> Stream.ofNullable(VolumeClaimHolders.find(state, id)))
            .map(NodeNames::of)
            .toList();
    return "%s.%d may start once without its data%s, because of 'skein volume abandon'. That expires %s."
        .formatted(
            service.getSpec().getName(),
            abandoned.getSlot(),
            nodes.isEmpty() ? "" : " on node " + String.join(", ", nodes),
            minutes > 0
                ? "in " + UserText.count(minutes, "minute")
                : "when the present attempt to start ends");
  }
}
