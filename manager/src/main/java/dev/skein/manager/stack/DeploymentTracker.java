package dev.skein.manager.stack;

import static dev.skein.proto.v1.StackServiceState.STACK_SERVICE_STATE_DONE;
import static dev.skein.proto.v1.StackServiceState.STACK_SERVICE_STATE_FAILED;
import static dev.skein.proto.v1.StackServiceState.STACK_SERVICE_STATE_STARTING;
import static dev.skein.proto.v1.StackServiceState.STACK_SERVICE_STATE_VERIFYING;
import static dev.skein.proto.v1.StackServiceState.STACK_SERVICE_STATE_WAITING;

import dev.skein.common.text.UserText;
import dev.skein.common.time.GoDuration;
import dev.skein.common.time.Times;
import dev.skein.manager.plan.RecordedWait;
import dev.skein.manager.service.state.DisruptionBudget;
import dev.skein.manager.service.state.SlotHistory;
import dev.skein.manager.service.state.UpdateStates;
import dev.skein.manager.service.state.WorkloadGroups;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.model.cluster.WatchedTime;
import dev.skein.model.service.Defaults;
import dev.skein.proto.v1.Dependency;
import dev.skein.proto.v1.DependencyCondition;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Stack;
import dev.skein.proto.v1.StackService;
import dev.skein.proto.v1.StackServiceState;
import dev.skein.proto.v1.StackServiceStatus;
import dev.skein.proto.v1.TaskState;
import dev.skein.state.ClusterState;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// The progress of the deployment of a stack's latest revision. Depends only on the replicated
/// state and the time.
final class DeploymentTracker {
  /// How long a service may go on crashing after the start of another service that it may need: a
  /// database without a health check runs long before it answers.
  static final Duration START_GRACE = Duration.ofSeconds(30);

  private final ClusterState state;
  private final Stack stack;
  private final Instant now;

  /// The services to deploy, each after those that it depends on.
  private final Map<String, Member> members = new LinkedHashMap<>();

  private final List<ServiceDeployStep> due = new ArrayList<>();
  private final Set<String> inTheWay = new TreeSet<>();

  /// @param health null until the service has its new spec
  private record Member(
      StackService wanted, StackServiceStatus.Builder status, @Nullable DependencyHealth health) {}

  /// @param taskId empty if no task's log explains it
  record Failure(String message, String taskId) {}

  DeploymentTracker(ClusterState state, Stack stack, Instant now) {
    this.state = state;
    this.stack = stack;
    this.now = now;
    var latest = Stacks.latest(stack);
    var services = Stacks.deployed(Stacks.definition(state, latest), latest);
    for (var wanted : services) {
      var name = wanted.getSpec().getName();
      var service = state.serviceByName(name);
      if (service != null && ServiceDeployStep.isTaken(stack, service)) {
        members.put(name, taken(wanted, service));
      }
    }
    members.values().forEach(this::judgeRestarts);
    for (var wanted : services) {
      var name = wanted.getSpec().getName();
      var member = members.remove(name);
      members.put(name, member != null ? member : pending(wanted));
    }
  }

  private Member taken(StackService wanted, Service service) {
    var health = new DependencyHealth(state, service, service.getDeployment().getUnchanged(), now);
    var status = health.status();
    var earlier = earlierFailure(status.getName());
    if (earlier != null) {
      status.setState(STACK_SERVICE_STATE_FAILED).setMessage(earlier.getMessage());
    } else if (health.wasRolledBack()) {
      status
          .setState(STACK_SERVICE_STATE_FAILED)
          .setMessage(service.getUpdateStatus().getMessage());
    } else if (health.awaitsAnswer() && !health.isInDoubt() && isOverdue()) {
      // The timeout ends the wait for a route, and does not fail the deployment for it.
      status.setState(STACK_SERVICE_STATE_DONE);
    }
    return new Member(wanted, status, health);
  }

  /// A failure stands while the deployment waits for the outcome of other services, even if the
  /// service recovers or a user removes it.
  private @Nullable StackServiceStatus earlierFailure(String name) {
    return Stacks.latest(stack).getServicesList().stream()
        .filter(each -> each.getName().equals(name))
        .findFirst()
        .orElse(null);
  }

  private boolean isOverdue() {
    var revision = Stacks.latest(stack);
    var begin = WatchedTime.since(state.cluster(), Times.instant(revision.getCreatedAt()));
    return !new RecordedWait(begin, Times.duration(revision.getTimeout())).end(now).isAfter(now);
  }

  private Member pending(StackService wanted) {
    var name = wanted.getSpec().getName();
    var earlier = earlierFailure(name);
    if (earlier != null) {
      return new Member(wanted, earlier.toBuilder(), null);
    }
    var service = state.serviceByName(name);
    var waiting =
        StackServiceStatus.newBuilder().setName(name).setState(STACK_SERVICE_STATE_WAITING);
    var awaited = Stacks.latest(stack).getAwaited();
    if (!awaited.isEmpty()) {
      return new Member(wanted, waiting.setMessage("waits for " + awaited), null);
    }
    for (var dependency : wanted.getDependsOnList()) {
      if (!holds(dependency) && !isAwaitedBy(dependency, service)) {
        return new Member(wanted, waiting.setMessage("waits for " + awaited(dependency)), null);
      }
    }
    if (!Stacks.latest(stack).getPrepared()) {
      return new Member(
          wanted, waiting.setMessage("waits for networks, secrets and configs"), null);
    }
    if (service == null && isLeaving(name)) {
      return new Member(wanted, waiting.setMessage("waits for its former tasks to stop"), null);
    }
    var former = OrphanedServices.predecessors(state, Stacks.latest(stack), wanted.getSpec());
    if (!former.isEmpty()) {
      former.forEach(each -> inTheWay.add(each.getSpec().getName()));
      var message = "waits for %s to stop".formatted(former.getFirst().getSpec().getName());
      return new Member(wanted, waiting.setMessage(message), null);
    }
    var step = new ServiceDeployStep(state, stack, wanted, this::wasReplaced, now);
    if (service == null || step.action() != ServiceDeployStep.Action.NONE) {
      due.add(step);
      return new Member(wanted, waiting, null);
    }
    var health = new DependencyHealth(state, service, true, now);
    return new Member(wanted, health.status().setState(STACK_SERVICE_STATE_DONE), health);
  }

  /// Whether the dependency's update waits for this missing member of its workload group.
  private boolean isAwaitedBy(Dependency dependency, @Nullable Service service) {
    var other = state.serviceByName(dependency.getService());
    return service != null
        && other != null
        && UpdateStates.isRolling(other)
        && WorkloadGroups.key(other).equals(WorkloadGroups.key(service))
        && DisruptionBudget.missing(state, service) > 0;
  }

  /// Tasks of a removed service of this name may still write to the volumes of the new service.
  private boolean isLeaving(String name) {
    return state.services().values().stream()
        .filter(each -> each.getPendingDelete() && each.getSpec().getName().equals(name))
        .flatMap(each -> state.tasksOfService(each.getId()).stream())
        .anyMatch(task -> SlotHistory.mayStillRun(task, state));
  }

  private boolean wasReplaced(String name) {
    var service = state.serviceByName(name);
    return service != null
        && ServiceDeployStep.isTaken(stack, service)
        && service.getDeployment().getReplaced();
  }

  private boolean holds(Dependency dependency) {
    var member = members.get(dependency.getService());
    DependencyHealth health;
    StackServiceState stands;
    if (member != null) {
      health = member.health();
      stands = member.status().getState();
    } else {
      // A service that this deployment leaves alone counts as it is.
      var service = state.serviceByName(dependency.getService());
      health = service == null ? null : new DependencyHealth(state, service, now);
      stands = health == null ? STACK_SERVICE_STATE_FAILED : health.state();
    }
    return holds(dependency, health, stands);
  }

  static boolean holds(
      Dependency dependency, @Nullable DependencyHealth health, StackServiceState stands) {
    if (stands == STACK_SERVICE_STATE_FAILED || health == null) {
      return stands == STACK_SERVICE_STATE_FAILED && dependency.getOptional();
    }
    return switch (dependency.getCondition()) {
      case DEPENDENCY_CONDITION_COMPLETED -> health.hasCompleted();
      case DEPENDENCY_CONDITION_HEALTHY -> stands != STACK_SERVICE_STATE_STARTING;
      default -> stands != STACK_SERVICE_STATE_STARTING || health.hasStarted();
    };
  }

  static String awaited(Dependency dependency) {
    return dependency.getService()
        + switch (dependency.getCondition()) {
          case DEPENDENCY_CONDITION_COMPLETED -> " to complete";
          case DEPENDENCY_CONDITION_HEALTHY -> " to be healthy";
          default -> " to start";
        };
  }

  /// Fails a service whose tasks end again and again, unless it may just wait for another service.
  private void judgeRestarts(Member member) {
    var health = member.health();
    var next = health == null ? null : health.failingTask();
    if (health == null
        || next == null
        || member.status().getState() == STACK_SERVICE_STATE_FAILED) {
      return;
    }
    var ended = health.endedTask(state);
    var neverRan = ended != null && ended.getStatus().getState() == TaskState.TASK_STATE_REJECTED;
    var endedAt = Times.instant(next.getCreatedAt());
    if (neverRan
        || members.values().stream().noneMatch(other -> mayExcuse(other, member, endedAt))) {
      member
          .status()
          .setState(STACK_SERVICE_STATE_FAILED)
          .setMessage(DeploymentOutcome.crashes(ended, next.getRestarts()));
    }
  }

  private boolean mayExcuse(Member other, Member crashing, Instant endedAt) {
    var health = other.health();
    var name = other.status().getName();
    var wasAwaited =
        crashing.wanted().getDependsOnList().stream()
            .filter(each -> each.getService().equals(name))
            .anyMatch(each ->
                each.getCondition() == DependencyCondition.DEPENDENCY_CONDITION_COMPLETED
                    || (each.getCondition() == DependencyCondition.DEPENDENCY_CONDITION_HEALTHY
                        && Defaults.hasHealthcheck(
                            other.wanted().getSpec().getTaskTemplate().getContainerSpec())));
    if (health == null || wasAwaited || health.restarts() > 0 || !wasReplaced(name)) {
      return false;
    }
    return other.status().getState() == STACK_SERVICE_STATE_STARTING
        || endedAt.isBefore(health.upSince().plus(START_GRACE));
  }

  /// The steps whose dependencies hold.
  List<ServiceDeployStep> due() {
    return due;
  }

  /// The services that write to the data of a successor whose turn has come.
  Set<String> inTheWay() {
    return inTheWay;
  }

  List<StackServiceStatus> statuses() {
    return members.values().stream().map(member -> member.status().build()).toList();
  }

  /// Whether all services are in one of these states.
  boolean allAre(StackServiceState... states) {
    return members.values().stream()
        .allMatch(member -> List.of(states).contains(member.status().getState()));
  }

  /// Whether a service fails the deployment. The failure of a service that others need only
  /// optionally counts once those others are done.
  boolean hasFailed() {
    var isOver = allAre(STACK_SERVICE_STATE_DONE, STACK_SERVICE_STATE_FAILED);
    return failed().stream().anyMatch(status -> isOver || !isOptional(status.getName()));
  }

  List<StackServiceStatus> failed() {
    return statuses().stream()
        .filter(status -> status.getState() == STACK_SERVICE_STATE_FAILED)
        .toList();
  }

  /// Returns the outcome of each service, if the deployment ends now.
  DeploymentOutcome outcome() {
    var outcome = new DeploymentOutcome(state);
    members.values().forEach(each -> outcome.add(each.wanted(), each.status(), each.health()));
    return outcome;
  }

  private boolean isOptional(String name) {
    var dependencies =
        members.values().stream()
            .flatMap(member -> member.wanted().getDependsOnList().stream())
            .filter(dependency -> dependency.getService().equals(name))
            .toList();
    return !dependencies.isEmpty() && dependencies.stream().allMatch(Dependency::getOptional);
  }

  /// Returns the failure at the timeout, which first names the services that hold the others up.
  Failure overdue(Duration timeout) {
    var late =
        members.values().stream()
            .filter(member -> member.status().getState() != STACK_SERVICE_STATE_DONE)
            .sorted(Comparator.comparing(member -> member.health() == null))
            .toList();
    return new Failure(
        "not deployed within %s: %s"
            .formatted(
                GoDuration.format(timeout.toNanos()),
                late.stream().map(DeploymentTracker::describe).collect(Collectors.joining("; "))),
        late.stream().map(this::taskId).filter(id -> !id.isEmpty()).findFirst().orElse(""));
  }

  private static String describe(Member member) {
    var status = member.status();
    if (member.health() == null) {
      return status.getName()
          + " "
          + (status.getMessage().isEmpty() ? "waits for a port or a route" : status.getMessage());
    }
    return "%s has %d of %d tasks%s"
        .formatted(
            status.getName(),
            status.getAchievedTasks(),
            status.getWantedTasks(),
            status.getState() == STACK_SERVICE_STATE_VERIFYING && status.getMessage().isEmpty()
                ? " and is still monitored"
                : status.getMessage().isEmpty()
                    ? ""
                    : " (" + UserText.clause(status.getMessage()) + ")");
  }

  private String taskId(Member member) {
    var health = member.health();
    return health == null ? "" : health.explainingTaskId(state);
  }

  /// Returns when the next monitoring period ends, or null if none runs.
  @Nullable Instant changesAt() {
    Instant first = null;
    for (var member : members.values()) {
      var health = member.health();
      if (health != null && health.stableIn().isPositive()) {
        first = Times.earlier(first, now.plus(health.stableIn()));
      }
    }
    return first;
  }
}
