package dev.skein.manager.service.query;

import static dev.skein.proto.v1.Condition.CONDITION_CHANGING;
import static dev.skein.proto.v1.Condition.CONDITION_DEGRADED;
import static dev.skein.proto.v1.Condition.CONDITION_FAILING;
import static dev.skein.proto.v1.Condition.CONDITION_HEALTHY;
import static dev.skein.proto.v1.Condition.CONDITION_IDLE;

import dev.skein.common.time.Times;
import dev.skein.manager.plan.schedule.RequirementsCache;
import dev.skein.manager.plan.schedule.WaitReasons;
import dev.skein.manager.problem.state.ConditionCounts;
import dev.skein.manager.service.restart.RestartPlanner;
import dev.skein.manager.service.state.JobRuns;
import dev.skein.manager.service.state.ServiceStates;
import dev.skein.manager.service.state.Slot;
import dev.skein.manager.service.state.SlotHistory;
import dev.skein.manager.service.state.UpdateStates;
import dev.skein.manager.singleton.state.LeaseHolders;
import dev.skein.manager.vm.state.GuestSilence;
import dev.skein.manager.volume.state.Replicas;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.model.code.ReleasedSentences;
import dev.skein.model.service.Defaults;
import dev.skein.model.service.Mode;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Condition;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskCode;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.VolumeClaim;
import dev.skein.state.ClusterState;
import dev.skein.state.SpecRevisions;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// The condition of a service and of its tasks, for the list of problems and for the views. It only
/// counts, which is much cheaper than an explanation. Made for one state; owned by one thread.
public final class ServiceCondition {
  /// A restarted task counts as failing until it has outlived its predecessor by this time.
  private static final Duration FAILING_MARGIN = Duration.ofSeconds(5);

  /// A restarted task counts as degraded until it has run twice as long as its predecessor, and
  /// this time. A first crash after a longer run is an accident, not a crash loop.
  private static final Duration STABLE = Duration.ofSeconds(30);

  /// Any crash after a longer run than this is an accident.
  private static final Duration LOOP_MAX = Duration.ofMinutes(5);

  /// A task that should start counts as failing when nothing has happened to it for this long.
  private static final Duration STALLED = Duration.ofMinutes(15);

  public final Service service;
  public final Condition condition;

  /// The number of wanted tasks, without those that have completed for good.
  public final long wanted;

  /// The tasks that should run, with their conditions.
  public final List<Rated> tasks = new ArrayList<>();

  private final ClusterState state;
  private final Instant now;
  private final Collection<Task> all;
  private long running;
  private @Nullable Map<Slot, Task> ended;
  private @Nullable RequirementsCache revisions;
  private @Nullable List<VolumeClaim> claims;

  public record Rated(Task task, Condition condition) {}

  public ServiceCondition(ClusterState state, Service service, Instant now) {
    this.state = state;
    this.now = now;
    this.service = service;
    this.all = state.tasksOfService(service.getId());
    var mode = Mode.of(service.getSpec());
    var conditions = new ConditionCounts();
    var filled = new HashSet<Slot>();
    var runningOn = new HashSet<String>();
    var lastRunning = 0;
    var isOutdated = false;
    for (var task : all) {
      if (!TaskStates.wantsToRun(task) || (mode.isJob() && !JobRuns.goesOn(service, task))) {
        continue;
      }
      var rated = conditionOf(task);
      conditions.add(rated);
      if (rated == CONDITION_IDLE) {
        continue;
      }
      tasks.add(new Rated(task, rated));
      if (rated == CONDITION_HEALTHY || isRunning(task)) {
        // Tasks come in the order of their slots, and a slot counts once.
        var isFirst =
            task.getSlot() == 0 ? runningOn.add(task.getNodeId()) : task.getSlot() != lastRunning;
        running += isFirst ? 1 : 0;
        lastRunning = task.getSlot();
      }
      if (mode != Mode.REPLICATED && !(task.getSlot() == 0 && SlotHistory.isLost(task, state))) {
        filled.add(Slot.of(task).inIteration(0));
      }
      isOutdated |= !mode.isJob() && !isCurrent(task);
    }
    wanted =
        mode == Mode.REPLICATED && !ServiceStates.isHalted(service)
            ? Math.max(0, Defaults.replicas(service.getSpec()) - conditions.count(CONDITION_IDLE))
            : filled.size();
    condition = judge(conditions, isOutdated);
  }

  private Condition judge(ConditionCounts of, boolean isOutdated) {
    if (of.count(CONDITION_FAILING) + of.count(CONDITION_DEGRADED) > 0
        || UpdateStates.isPaused(service)) {
      var serving = of.count(CONDITION_HEALTHY) + of.count(CONDITION_DEGRADED);
      return serving == 0 && !tasks.isEmpty() ? CONDITION_FAILING : CONDITION_DEGRADED;
    }
    if (isOutdated || running() != wanted || UpdateStates.isRolling(service)) {
      return CONDITION_CHANGING;
    }
    return wanted == 0 ? CONDITION_IDLE : CONDITION_HEALTHY;
  }

  /// The number of slots with a running task.
  public long running() {
    return running;
  }

  public boolean isOn(String nodeId) {
    return tasks.stream().anyMatch(each -> each.task.getNodeId().equals(nodeId));
  }

  /// The number of tasks that run the current spec.
  public long updated() {
    return tasks.stream().filter(each -> isRunning(each.task) && isCurrent(each.task)).count();
  }

  private boolean isRunning(Task task) {
    return SlotStatusText.isWell(task, state);
  }

  public boolean isCurrent(Task task) {
    return SpecRevisions.isCurrent(service, task)
        || revisions().isUpToDate(task, state.node(task.getNodeId()));
  }

  public RequirementsCache revisions() {
    if (revisions == null) {
      revisions = new RequirementsCache(service);
    }
    return revisions;
  }

  /// Returns the condition of any task of the service.
  public Condition conditionOf(Task task) {
    if (TaskStates.isTerminal(task.getStatus().getState())) {
      return hasCrashed(task)
          ? CONDITION_FAILING
          : isReplaced(task) ? CONDITION_CHANGING : CONDITION_IDLE;
    }
    if (!TaskStates.wantsToRun(task)) {
      return SlotHistory.isLost(task, state) ? CONDITION_IDLE : CONDITION_CHANGING;
    }
    if (SlotStatusText.lostLan(task, state) != null) {
      return CONDITION_FAILING;
    }
    var silence = GuestSilence.of(state, task);
    if (silence != null) {
      return silence.isTotal() ? CONDITION_FAILING : CONDITION_DEGRADED;
    }
    if (task.getStatus().getErrCode() == TaskCode.TASK_CODE_UNCHECKED) {
      return isRunning(task) ? CONDITION_DEGRADED : CONDITION_FAILING;
    }
    if (isRunning(task)) {
      return task.getRestarts() == 0 ? CONDITION_HEALTHY : afterRestart(task);
    }
    return isStuck(task) || crashBefore(task) != null ? CONDITION_FAILING : CONDITION_CHANGING;
  }

  /// Whether a task that should run, and is not well, won't get well by waiting a little.
  private boolean isStuck(Task task) {
    var status = task.getStatus();
    if (SlotHistory.wasNeverAssigned(task) && waitsForVolumes(task)) {
      return false;
    }
    return status.getState() == TaskState.TASK_STATE_RUNNING
        || SlotHistory.isLost(task, state)
        || findsNoNode(task)
        || isStalled(task)
        || waitsForWriter(task);
  }

  /// Any other task would have started by now, beside a predecessor that does not stop.
  private boolean waitsForWriter(Task task) {
    if (task.getDesiredState() != TaskState.TASK_STATE_READY) {
      return false;
    }
    if (LeaseHolders.waitOf(state, task) != null) {
      return now.isAfter(
          Times.instant(task.getCreatedAt())
              .plus(Defaults.stopGracePeriod(revisions().of(task).getTask()))
              .plus(RestartPlanner.PREDECESSOR_WAIT_MAX));
    }
    var writer = Replicas.stoppingSoleWriter(state, service, SlotHistory.of(state, Slot.of(task)));
    return writer != null
        && now.isAfter(
            Times.instant(task.getCreatedAt())
                .plus(Defaults.stopGracePeriod(revisions().of(writer).getTask()))
                .plus(RestartPlanner.PREDECESSOR_WAIT_MAX));
  }

  /// A predecessor holds its ports and reservations until it has stopped.
  private boolean findsNoNode(Task task) {
    return SlotHistory.wasNeverAssigned(task)
        && !task.getStatus().getErr().isEmpty()
        && !SlotHistory.of(state, Slot.of(task)).hasOneStoppingBeside(task, state);
  }

  /// A restart delay, a predecessor's stop and a health check have time limits of their own.
  private boolean isStalled(Task task) {
    return task.getDesiredState() == TaskState.TASK_STATE_RUNNING
        && !task.getStatus().hasHealth()
        && now.isAfter(Times.instant(task.getUpdatedAt()).plus(STALLED));
  }

  /// Whether a move, a backup or a restore has the replica's volumes.
  private boolean waitsForVolumes(Task task) {
    if (claims == null) {
      claims =
          VolumeJobs.unfinished(state).stream()
              .flatMap(job -> job.getClaimsList().stream())
              .filter(claim -> claim.getService().equals(service.getSpec().getName()))
              .toList();
    }
    return claims.stream().anyMatch(claim -> claim.getSlotsList().contains(task.getSlot()));
  }

  /// Whether the task's node has stopped it by itself.
  private static boolean isReplaced(Task task) {
    return TaskStates.wantsToRun(task) && !JobRuns.isComplete(task);
  }

  /// For a server that is restarted whenever it ends, or that clients ask for, every exit is a
  /// crash.
  private boolean hasCrashed(Task task) {
    if (!JobRuns.isComplete(task)) {
      return task.getStatus().getState() != TaskState.TASK_STATE_SHUTDOWN;
    }
    return !JobRuns.isJob(service) && !ServiceStates.isDone(service, task);
  }

  /// A task of a crash loop is not healthy between its crashes.
  private Condition afterRestart(Task task) {
    var age = Times.instant(task.getRunningSince()).until(now);
    var crashed =
        age.compareTo(LOOP_MAX.multipliedBy(2).plus(STABLE)) > 0 ? null : crashBefore(task);
    if (crashed == null) {
      return CONDITION_HEALTHY;
    }
    var ran =
        crashed.hasRunningSince()
            ? Times.instant(crashed.getRunningSince()).until(Times.instant(crashed.getUpdatedAt()))
            : Duration.ZERO;
    if (ran.compareTo(task.getRestarts() == 1 ? STABLE : LOOP_MAX) > 0
        || age.compareTo(ran.multipliedBy(2).plus(STABLE)) > 0) {
      return CONDITION_HEALTHY;
    }
    return age.compareTo(ran.plus(FAILING_MARGIN)) > 0 ? CONDITION_DEGRADED : CONDITION_FAILING;
  }

  /// Returns the text after the name of a task whose only problem is its predecessor's crash, or an
  /// empty string. The text stays the same while the task waits, starts and runs, so that a crash
  /// loop is readable.
  public String restart(Task task) {
    var crashed = crashBefore(task);
    if (crashed == null
        || !task.getStatus().getErr().isEmpty()
        || SlotHistory.isLost(task, state)
        || !ConditionCounts.isBad(conditionOf(task))) {
      return "";
    }
    var error = JobRuns.isComplete(crashed) ? "exit code 0" : crashed.getStatus().getErr();
    return (task.getRestarts() == 1
            ? "was restarted"
            : "was restarted " + task.getRestarts() + " times")
        + (error.isEmpty() ? "" : "; the task before it ended: " + error);
  }

  /// Returns a task's name: `web.3`, or `agent.HOSTNAME` in a global service.
  public String name(Task task) {
    return Slot.of(task).name(state, service);
  }

  /// The tasks in a bad condition, without silent guests and lost LANs, which are other problems.
  Stream<Rated> troubled() {
    return tasks.stream()
        .filter(rated -> ConditionCounts.isBad(rated.condition))
        .filter(rated -> SlotStatusText.lostLan(rated.task, state) == null)
        .filter(rated -> GuestSilence.of(state, rated.task) == null);
  }

  /// Says in a sentence what is wrong with the worst task, or returns an empty string.
  String worstTask() {
    var worst = worstRated();
    if (worst.isEmpty()) {
      return "";
    }
    var task = new WaitReasons(state).explained(worst.get().task);
    var restart = restart(task);
    var text = new SlotStatusText(state, service, revisions(), now);
    return name(task) + " " + (restart.isEmpty() ? text.what(task) : restart) + ".";
  }

  /// Whether the error that [#worstTask] quotes is a lack of memory. After a restart, that is the
  /// error of the task before.
  ///
  /// @param sentence the result of [#worstTask]
  boolean lacksMemory(String sentence) {
    var code =
        worstRated()
            .map(rated -> restart(rated.task).isEmpty() ? rated.task : crashBefore(rated.task))
            .map(task -> task.getStatus().getErrCode())
            .orElse(TaskCode.TASK_CODE_UNSPECIFIED);
    return code == TaskCode.TASK_CODE_UNSPECIFIED
        ? ReleasedSentences.mentionsLackOfMemory(sentence)
        : code == TaskCode.TASK_CODE_MEMORY_KILL;
  }

  private Optional<Rated> worstRated() {
    return troubled().min(Comparator.comparingInt(rated -> ConditionCounts.rank(rated.condition)));
  }

  /// Returns the crashed task that this task replaces, an empty task if the history no longer has
  /// it, or null if this task is not a restart.
  private @Nullable Task crashBefore(Task task) {
    if (task.getRestarts() == 0) {
      return null;
    }
    if (ended == null) {
      ended = new HashMap<>();
      for (var each : all) {
        if (!TaskStates.wantsToRun(each)) {
          ended.merge(Slot.of(each), each, ServiceCondition::later);
        }
      }
    }
    var before = ended.get(Slot.of(task));
    if (before == null) {
      return task.hasStartAfter() ? Task.getDefaultInstance() : null;
    }
    // The new task of a drain or move inherits the restart count, but an old crash is not its own.
    var isOld =
        Times.instant(before.getUpdatedAt())
            .plus(STABLE)
            .isBefore(Times.instant(task.getCreatedAt()));
    return !isOld && TaskStates.isTerminal(before.getStatus().getState()) && hasCrashed(before)
        ? before
        : null;
  }

  static Task later(Task a, Task b) {
    return Times.compare(a.getCreatedAt(), b.getCreatedAt()) >= 0 ? a : b;
  }
}
