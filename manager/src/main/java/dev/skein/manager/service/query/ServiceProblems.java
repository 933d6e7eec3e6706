package dev.skein.manager.service.query;

import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_JOB_FAILED;
import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_MEMORY_KILLS;
import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_NODE_DOWN;
import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_REPLICAS_FAILING;
import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_RUNTIME_DOWN;
import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_UPDATE_FAILED;

import dev.skein.common.time.Times;
import dev.skein.manager.node.NodeNames;
import dev.skein.manager.problem.state.Observation;
import dev.skein.manager.problem.state.Problems;
import dev.skein.manager.service.state.JobRuns;
import dev.skein.manager.service.state.ServiceStates;
import dev.skein.manager.service.state.Slot;
import dev.skein.manager.service.state.SlotHistory;
import dev.skein.manager.service.state.UpdateStates;
import dev.skein.manager.singleton.state.ShareWriters;
import dev.skein.manager.volume.query.StandbyProblems;
import dev.skein.model.node.NodeStates;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Condition;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.ProblemType;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.state.ClusterState;
import java.time.Instant;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Finds a service's failing replicas, its failed update, or the failed run of a job. Pure.
public record ServiceProblems(ClusterState state, Service service, Instant now) {

  /// A user watches a one-off run, so its failure is no problem of the cluster.
  public static List<Problem> of(Observation seen) {
    return seen.state().services().values().stream()
        .filter(ServiceStates::getsTasks)
        .map(service -> new ServiceProblems(seen.state(), service, seen.now()))
        .flatMap(finder -> Stream.of(finder.ofTasks(), finder.ofUpdate()))
        .filter(Objects::nonNull)
        .toList();
  }

  /// Returns the problem of the service's tasks, or null if they have none.
  public @Nullable Problem ofTasks() {
    var standing = new ServiceCondition(state, service, now);
    var bad = standing.troubled().map(ServiceCondition.Rated::task).toList();
    if (bad.isEmpty()) {
      return JobRuns.isScheduled(service) ? ofEarlierRun() : null;
    }
    var type = JobRuns.isJob(service) ? PROBLEM_TYPE_JOB_FAILED : PROBLEM_TYPE_REPLICAS_FAILING;
    var cause = standing.worstTask();
    var writers = new ShareWriters(state);
    for (var task : bad) {
      var lost = TaskStates.isRunning(task) ? null : writers.findBlocker(task);
      // It has an alert of its own, because repairing the node is only one way out.
      if (lost != null && !lost.writer().getLeased() && NodeStates.isDown(lost.node())) {
        var text =
            "%s.%d waits, because its previous task may still write to a network share from node %s."
                .formatted(name(), task.getSlot(), NodeNames.of(lost.node()));
        return problem(
                type, text, "To start it, %s.".formatted(ShareWriters.advise(lost.node(), service)))
            .setCondition(standing.condition)
            .build();
      }
    }
    var repair =
        SlotHistory.wasNeverAssigned(bad.getFirst()) && bad.getFirst().getRestarts() == 0
            ? "\"skein service explain %s\" says why no node takes it.".formatted(name())
            : readLogs();
    var ofStandby = new StandbyProblems(state, now).advice(bad.getFirst());
    var problem =
        problem(type, cause, ofStandby == null ? repair : ofStandby)
            .setCondition(standing.condition);
    if (standing.lacksMemory(cause)) {
      return problem.setCausedBy(Problems.id(PROBLEM_TYPE_MEMORY_KILLS, name())).build();
    }
    var causes = bad.stream().map(this::nodeProblem).distinct().toList();
    var isOneCause =
        causes.size() == 1
            || causes.stream()
                .allMatch(id -> id.startsWith(Problems.id(PROBLEM_TYPE_NODE_DOWN, "")));
    return problem.setCausedBy(isOneCause ? causes.getFirst() : "").build();
  }

  /// Returns the id of a node's problem that would explain the task's trouble, or an empty string.
  private String nodeProblem(Task task) {
    var own = state.node(task.getNodeId());
    if (own != null) {
      var type = NodeStates.isDown(own) ? PROBLEM_TYPE_NODE_DOWN : PROBLEM_TYPE_RUNTIME_DOWN;
      return Problems.id(type, NodeNames.of(own));
    }
    var former = Slot.of(task).tasks(state).stream().map(Task::getNodeId).toList();
    return state.nodes().values().stream()
        .filter(node -> NodeStates.isDown(node) && (former.contains(node.getId()) || hasData(node)))
        .map(node -> Problems.id(PROBLEM_TYPE_NODE_DOWN, NodeNames.of(node)))
        .findFirst()
        .orElse("");
  }

  private boolean hasData(Node node) {
    return node.getVolumeClaimsList().stream().anyMatch(claim -> claim.getService().equals(name()));
  }

  /// A scheduled job's failure lasts until a run succeeds, and not only until the next one begins.
  private @Nullable Problem ofEarlierRun() {
    var ended = new HashMap<Slot, Task>();
    for (var task : state.tasksOfService(service.getId())) {
      if (TaskStates.hasFailed(task) || JobRuns.isComplete(task)) {
        ended.merge(Slot.of(task), task, ServiceCondition::later);
      }
    }
    var last =
        ended.values().stream()
            .max(
                Comparator.comparingLong((Task task) -> JobRuns.iteration(task))
                    .thenComparing(TaskStates::hasFailed))
            .orElse(null);
    if (last == null || !TaskStates.hasFailed(last) || service.getJobStatus().getWaiting()) {
      return null;
    }
    var cause = "The last run of job %s failed: %s.".formatted(name(), last.getStatus().getErr());
    return problem(PROBLEM_TYPE_JOB_FAILED, cause, readLogs())
        .setCondition(Condition.CONDITION_FAILING)
        .build();
  }

  private String readLogs() {
    return "Read \"skein service logs %1$s\" and \"skein service explain %1$s\".".formatted(name());
  }

  private @Nullable Problem ofUpdate() {
    var update = service.getUpdateStatus();
    var isUndone =
        UpdateStates.hasRolledBackByItself(service)
            && now.isBefore(Times.instant(update.getStartedAt()).plus(Problems.UNDONE_SHOWN));
    if (!isUndone && !UpdateStates.isPaused(service)) {
      return null;
    }
    var canGoBack = service.hasPreviousSpec() && !UpdateStates.isRollingBack(service);
    var orBack = ", or go back with \"skein service update --rollback %s\"".formatted(name());
    return problem(
            PROBLEM_TYPE_UPDATE_FAILED,
            "The update of service %s failed: %s.".formatted(name(), update.getMessage()),
            "Read \"skein service logs %s\", and update the service again%s."
                .formatted(name(), canGoBack ? orBack : ""))
        .build();
  }

  private Problem.Builder problem(ProblemType type, String cause, String repair) {
    return Problems.degraded(type, "service", name(), cause, repair).setService(name());
  }

  private String name() {
    return service.getSpec().getName();
  }
}
