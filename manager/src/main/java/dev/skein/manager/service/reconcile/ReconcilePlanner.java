package dev.skein.manager.service.reconcile;

import dev.skein.manager.plan.DirtyKey;
import dev.skein.manager.plan.DirtyKeys;
import dev.skein.manager.plan.FairShare;
import dev.skein.manager.plan.Plan;
import dev.skein.manager.plan.Planner;
import dev.skein.manager.plan.TaskFactory;
import dev.skein.manager.plan.schedule.RequirementsCache;
import dev.skein.manager.service.state.Canary;
import dev.skein.manager.service.state.JobRuns;
import dev.skein.manager.service.state.ServiceStates;
import dev.skein.manager.service.state.SingleAttempts;
import dev.skein.manager.service.state.Slot;
import dev.skein.manager.service.successor.Successors;
import dev.skein.manager.service.successor.Successors.Reason;
import dev.skein.model.service.Defaults;
import dev.skein.model.service.Mode;
import dev.skein.model.task.TaskStates;
import dev.skein.model.volume.DataMount;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.state.ClusterState;
import dev.skein.state.SpecRevisions;
import java.time.Instant;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;

/// Gives every service its slots: `replicas` of them, or one on each node that may run a global
/// service. If no node may, one slot without a node says why. A job gets its wanted completions, a
/// limited number at a time. This planner fills empty slots and gives up surplus ones; the restart
/// and update planners handle the tasks within a slot, and [CronJobPlanner] decides when a job
/// runs.
///
/// A round fills and gives up a bounded number of slots, shared among the services, and leaves the
/// rest to the next. While [#WAITING_MAX] tasks wait for a node, few new ones are created: replicas
/// that the cluster has no room for cost the managers nothing.
public final class ReconcilePlanner implements Planner {
  /// Tasks created per round: some hundred milliseconds of work for a service with 100,000 tasks,
  /// most of it for counting them.
  public static final int CREATED_PER_ROUND = 5_000;

  /// Tasks given up per round. This exceeds the number created, because the change is smaller, and
  /// unwanted tasks are still being started until it is made.
  public static final int GIVEN_UP_PER_ROUND = 10_000;

  /// Tasks of all services together that may wait for a node: some seconds of work for the
  /// managers.
  public static final int WAITING_MAX = 10_000;

  /// Tasks of one service that may always wait for a node, however many others do.
  static final int WAITING_OF_SERVICE = 100;

  /// Minimum room that is worth counting a service's slots for.
  private static final int ROOM_MIN = WAITING_MAX / 10;

  private final TaskFactory tasks;

  /// Services with slots to fill once fewer tasks wait. A new leader needs no copy, because it
  /// examines every service first.
  private final Set<String> heldBack = new LinkedHashSet<>();

  public ReconcilePlanner(TaskFactory tasks) {
    this.tasks = tasks;
  }

  @Override
  public Plan plan(ClusterState state, DirtyKeys dirty, Instant now) {
    var ids = whole(state, dirty);
    if (!heldBack.isEmpty()) {
      if (WAITING_MAX - state.taskCountWithoutNode() >= ROOM_MIN) {
        ids.addAll(heldBack);
      }
      dirty.slots().stream().map(Slot::serviceId).filter(heldBack::contains).forEach(ids::add);
      heldBack.removeAll(ids);
    }
    var round = new Round(state, now, ids.size());
    for (var id : ids) {
      var service = state.service(id);
      if (service != null) {
        round.reconcile(service);
      }
    }
    return round.plan.build();
  }

  /// The slots that a service is about to give up. They need not be its highest.
  public static Set<Slot> surplus(ClusterState state, Service service) {
    return Defaults.isReplicated(service.getSpec())
        ? Set.copyOf(
            new ReplicaSlots(state.tasksOfService(service.getId()))
                .surplus(
                    service.getId(),
                    Defaults.replicas(service.getSpec()),
                    new SlotRanking(state, service)))
        : Set.of();
  }

  /// The services to examine as a whole. A changed slot that is still filled does not affect their
  /// number of slots, unless it completed and another slot of its job may run.
  private static Set<String> whole(ClusterState state, DirtyKeys dirty) {
    var ids = new LinkedHashSet<>(dirty.services());
    var histories = dirty.histories(state);
    for (var slot : dirty.slots()) {
      if (!ids.contains(slot.serviceId())
          && (makesRoomInAJob(slot, state) || histories.of(slot).filling().isEmpty())) {
        ids.add(slot.serviceId());
      }
    }
    if (!dirty.nodes().isEmpty()) {
      for (var service : state.services().values()) {
        if (Mode.of(service.getSpec()).isPerNode()) {
          ids.add(service.getId());
        }
      }
    }
    return ids;
  }

  /// Whether a task that ended in the slot may let others of its job begin, or end the run.
  private static boolean makesRoomInAJob(Slot slot, ClusterState state) {
    var service = state.service(slot.serviceId());
    return service != null
        && (Mode.of(service.getSpec()) == Mode.REPLICATED_JOB || JobRuns.allowsSeveral(service));
  }

  private final class Round {
    private final ClusterState state;
    private final Instant now;
    private final Successors successors;
    private final FairShare creations;
    private final FairShare ends;
    private final Plan.Builder plan = Plan.builder();
    // The remainder of the current service's quotas.
    private int mayCreate;
    private int mayEnd;
    // How many more tasks without a node are allowed: for the current service, and in total.
    private int mayWait;
    private int mayWaitInAll;

    Round(ClusterState state, Instant now, int services) {
      this.state = state;
      this.now = now;
      this.successors = new Successors(state, tasks, now);
      this.creations = new FairShare(CREATED_PER_ROUND, services);
      this.ends = new FairShare(GIVEN_UP_PER_ROUND, services);
      this.mayWaitInAll = WAITING_MAX - state.taskCountWithoutNode();
    }

    void reconcile(Service service) {
      var created = creations.next();
      var ended = ends.next();
      mayCreate = created;
      mayEnd = ended;
      mayWait = Integer.MAX_VALUE;
      if (service.getPendingDelete()) {
        giveUpAll(service);
      } else if (ServiceStates.isHalted(service)) {
        halt(service);
      } else if (!service.hasOneOff()) {
        switch (Mode.of(service.getSpec())) {
          case REPLICATED -> reconcileReplicated(service);
          case GLOBAL -> reconcilePerNode(service);
          case REPLICATED_JOB, GLOBAL_JOB -> reconcileJob(service);
        }
      }
      creations.used(created - Math.max(0, mayCreate));
      ends.used(ended - mayEnd);
    }

    /// Stops the tasks, whose logs stay. Finished work keeps its slot, so that a start does not
    /// repeat it. Work that [must not be repeated][SingleAttempts] fails as interrupted.
    private void halt(Service service) {
      for (var task : state.tasksOfService(service.getId())) {
        var isFinished =
            JobRuns.isJob(service)
                ? !TaskStates.isLive(task)
                : ServiceStates.hasCompleted(service, task);
        if (TaskStates.wantsToRun(task) && (!isFinished || ServiceStates.isSkipped(service))) {
          if (mayEnd > 0 && !isFinished && SingleAttempts.isUsed(service, task)) {
            plan.create(successors.create(Reason.INTERRUPTED, service, task).build());
          }
          shutDown(task);
        }
      }
    }

    private void reconcileReplicated(Service service) {
      var wanted = Defaults.replicas(service.getSpec());
      var slots = new ReplicaSlots(state.tasksOfService(service.getId()));
      var ranking = new SlotRanking(state, service);
      // Fetch one more slot than may be filled now, which is the slot to continue with.
      var missing = Math.min(wanted - slots.filledCount(), mayCreate + 1L);
      var free = missing > 0 ? slots.free(missing, ranking.preferred()) : List.<Integer>of();
      var reordered = ranking.withOrder(slots.inUse(), free);
      if (reordered != null) {
        plan.update(reordered);
      }
      if (wanted == 0) {
        giveUpAll(service);
        return;
      }
      giveUpSlots(slots.surplus(service.getId(), wanted, ranking));
      boundWaiting(slots.waitingCount());
      var specVersion = free.isEmpty() ? 0 : versionOfNewSlots(service);
      for (var number : free) {
        fill(service, Slot.numbered(service.getId(), number), specVersion);
      }
    }

    /// Gives up all tasks, or leaves the rest to the next round. That needs a wakeup: this round
    /// may only have changed the history of slots that are still filled.
    private void giveUpAll(Service service) {
      for (var task : state.tasksOfService(service.getId())) {
        if (mayEnd <= 0) {
          plan.wake(new DirtyKey.OfService(service.getId()), now);
          return;
        }
        giveUp(task);
      }
    }

    /// Gives up slots with their history, because an empty slot is not examined again.
    private void giveUpSlots(List<Slot> surplus) {
      for (var slot : surplus) {
        if (mayEnd <= 0) {
          return;
        }
        slot.tasks(state).forEach(this::giveUp);
      }
    }

    /// Returns the revision for new slots. While an update holds at its canaries, new replicas must
    /// not add to them.
    private long versionOfNewSlots(Service service) {
      var older = 0L;
      if (Canary.isInForce(service)) {
        var revisions = new RequirementsCache(service);
        for (var task : state.tasksOfService(service.getId())) {
          if (TaskStates.wantsToRun(task)
              && revisions.has(task)
              && !revisions.isUpToDate(task, state.node(task.getNodeId()))) {
            older = Math.max(older, task.getSpecVersion());
          }
        }
      }
      return older == 0 || writesElsewhere(service, older) ? service.getSpecVersion() : older;
    }

    /// Admission has allowed more writers only for the mounts of the current spec.
    private static boolean writesElsewhere(Service service, long specVersion) {
      var current = DataMount.written(service.getSpec().getTaskTemplate());
      return DataMount.written(SpecRevisions.template(service, specVersion)).stream()
          .anyMatch(mount -> !mount.isPerSlot() && current.stream().noneMatch(mount::isSameAs));
    }

    private void reconcileJob(Service job) {
      var earlier = new TreeSet<Long>();
      for (var task : state.tasksOfService(job.getId())) {
        if (TaskStates.wantsToRun(task)) {
          if (!JobRuns.goesOn(job, task)) {
            shutDown(task);
          } else if (!JobRuns.isPresent(job, task)) {
            earlier.add(JobRuns.iteration(task));
          } else if (task.getSpecVersion() != job.getSpecVersion()
              && task.getStatus().getState() == TaskState.TASK_STATE_NEW) {
            // It may wait for a network that only its former spec has. Its slot is filled again.
            giveUp(task);
          }
        }
      }
      var replicated = Mode.of(job.getSpec()) == Mode.REPLICATED_JOB;
      for (var iteration : earlier) {
        if (!replicated || !goOn(job, iteration)) {
          forgetEnded(job, iteration);
        }
      }
      if (!job.getJobStatus().getWaiting()) {
        if (replicated) {
          goOn(job, JobRuns.iteration(job));
        } else {
          reconcilePerNode(job);
        }
      }
    }

    /// Fills the slots of a replicated job's iteration that may run now; false when the iteration
    /// is over.
    private boolean goOn(Service job, long iteration) {
      var total = Defaults.totalCompletions(job.getSpec());
      var slots = new JobSlots(job, state.tasksOfService(job.getId()), iteration);
      for (var slot : slots.surplus(total)) {
        if (mayEnd <= 0) {
          break;
        }
        for (var task : slot.tasks(state)) {
          if (slot.isIterationOf(task) || !TaskStates.wantsToRun(task)) {
            giveUp(task);
          }
        }
      }
      boundWaiting(slots.waitingCount());
      for (var slot : slots.next(total, Defaults.maxConcurrent(job.getSpec()))) {
        if (mayCreate < 0) {
          break;
        }
        fill(job, slot, job.getSpecVersion());
      }
      return !slots.isOver(total);
    }

    /// Turns the ended tasks of an earlier iteration into history.
    private void forgetEnded(Service job, long iteration) {
      var revisions = new RequirementsCache(job);
      for (var task : state.tasksOfService(job.getId())) {
        if (TaskStates.wantsToRun(task)
            && JobRuns.iteration(task) == iteration
            && !JobSlots.isActive(task, revisions)) {
          shutDown(task);
        }
      }
    }

    private void reconcilePerNode(Service service) {
      var slots = GlobalServiceSlots.of(service, state);
      slots.unfilled().forEach(slot -> fill(service, slot, service.getSpecVersion()));
      var nowhere = Slot.ofNode(service.getId(), "").inIteration(JobRuns.iteration(service));
      if (slots.any() || isFilledSomewhere(service)) {
        nowhere.tasks(state).forEach(this::giveUp);
      } else if (!GlobalServiceSlots.isFilled(nowhere, state)) {
        // This task tells users why the service has no other task.
        fill(service, nowhere, service.getSpecVersion());
      }
    }

    private boolean isFilledSomewhere(Service service) {
      return state.tasksOfService(service.getId()).stream()
          .filter(task -> TaskStates.wantsToRun(task) && !task.getNodeId().isEmpty())
          .anyMatch(task -> JobRuns.isPresent(service, task));
    }

    /// @param waiting number of the current service's tasks without a node
    private void boundWaiting(int waiting) {
      mayWait = Math.max(mayWaitInAll, WAITING_OF_SERVICE - waiting);
    }

    /// Fills a slot, or leaves it and all later ones to the next round, or until fewer tasks wait
    /// for a node.
    private void fill(Service service, Slot slot, long specVersion) {
      if (mayWait <= 0) {
        heldBack.add(service.getId());
        return;
      }
      if (mayCreate <= 0) {
        if (mayCreate == 0) {
          plan.goOn(slot);
        }
        mayCreate = -1;
        return;
      }
      mayCreate--;
      mayWait--;
      if (!slot.isOfGlobalService()) {
        mayWaitInAll--;
      }
      plan.create(successors.fill(service, slot, specVersion).build());
    }

    private void giveUp(Task task) {
      if (task.getDesiredState() != TaskState.TASK_STATE_REMOVE) {
        plan.desire(task, TaskState.TASK_STATE_REMOVE);
        mayEnd--;
      }
    }

    /// Ends a job's task, or leaves it to the next round, which the tasks ended in this round
    /// trigger.
    private void shutDown(Task task) {
      if (mayEnd > 0) {
        plan.desire(task, TaskState.TASK_STATE_SHUTDOWN);
        mayEnd--;
      }
    }
  }
}
