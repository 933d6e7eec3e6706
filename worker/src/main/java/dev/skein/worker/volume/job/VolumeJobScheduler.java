package dev.skein.worker.volume.job;

import dev.skein.common.time.Times;
import dev.skein.model.volume.StandbySettings;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.proto.v1.VolumeOrder;
import dev.skein.proto.v1.VolumeOrders;
import dev.skein.worker.volume.job.VolumeJobState.Stage;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;

/// Passes a node's orders to a [VolumeJobStateMachine] for each job, and decides which job waits
/// for another. It has no thread, clock or I/O, so it runs in the simulator as on a node. Not
/// thread-safe.
public final class VolumeJobScheduler {
  /// How many transfers of each [VolumeJobState.Slot] a node runs at once.
  static final int SLOTS = 2;

  private final VolumeJobState unordered;
  private final Map<String, VolumeJobState> jobs = new TreeMap<>();

  /// The jobs that wait for other jobs, the longest wait first.
  private final Set<String> queue = new LinkedHashSet<>();

  private final List<VolumeJobEffect> effects = new ArrayList<>();

  /// The index of the latest orders; negative before the first.
  private long index = -1;

  private boolean closed;

  /// @param patience see [VolumeJobExecutor#PATIENCE]
  public VolumeJobScheduler(String nodeId, Duration patience) {
    unordered = new VolumeJobState(nodeId, patience);
  }

  /// Takes the leader's orders, unless later orders have come before.
  public List<VolumeJobEffect> follow(VolumeOrders orders, Instant now) {
    if (closed || orders.getIndex() < index) {
      return List.of();
    }
    if (index < 0) {
      effects.add(new VolumeJobEffect.Sweep());
    }
    index = orders.getIndex();
    var named = new TreeSet<String>();
    var undecided = new HashMap<String, String>();
    for (var order : orders.getOrdersList()) {
      var job = order.getJob();
      named.add(job.getId());
      if (!JobStep.isDecided(job) && !StandbySettings.isStandby(job)) {
        job.getVolumesList().forEach(name -> undecided.put(name, job.getId()));
      }
    }
    effects.add(new VolumeJobEffect.AnnounceJobs(named, undecided));
    for (var order : orders.getOrdersList()) {
      apply(order.getJob().getId(), new VolumeJobEvent.Ordered(order), now);
    }
    return dismissAllBut(named, now);
  }

  /// Takes the answer to an effect.
  public List<VolumeJobEffect> on(String jobId, VolumeJobEvent event, Instant now) {
    if (jobs.containsKey(jobId)) {
      apply(jobId, event, now);
    }
    return schedule(now);
  }

  /// Dismisses all jobs, and ignores further orders.
  List<VolumeJobEffect> close(Instant now) {
    closed = true;
    return dismissAllBut(Set.of(), now);
  }

  /// Returns whether the scheduler is closed and every step has ended.
  boolean hasStopped() {
    return closed && jobs.isEmpty();
  }

  /// Returns whether a job has an order or still works, or is the standby, the base or the
  /// checkpoint of such a job.
  boolean isOrdered(String jobId) {
    return jobs.containsKey(jobId)
        || takersOf(jobId).findAny().isPresent()
        || jobs.values().stream()
            .map(other -> other.job)
            .anyMatch(job -> job.getCheckpointId().equals(jobId) || job.getBaseId().equals(jobId));
  }

  /// Returns the latest orders of the jobs that are not dismissed.
  public List<VolumeOrder> orders() {
    return jobs.values().stream().filter(it -> !it.dismissed).map(it -> it.order).toList();
  }

  /// Returns whether it is certain that the job has no order and does not work.
  public boolean isGone(String jobId) {
    return index >= 0 && !closed && !isOrdered(jobId);
  }

  private List<VolumeJobEffect> dismissAllBut(Set<String> named, Instant now) {
    for (var id : List.copyOf(jobs.keySet())) {
      if (!named.contains(id)) {
        apply(id, new VolumeJobEvent.Dismissed(), now);
      }
    }
    return schedule(now);
  }

  private void apply(String jobId, VolumeJobEvent event, Instant now) {
    var transition = VolumeJobStateMachine.on(jobs.getOrDefault(jobId, unordered), event, now);
    var stage = transition.state().stage;
    effects.addAll(transition.effects());
    jobs.put(jobId, transition.state());
    if (stage == Stage.AWAITING_EARLIER_JOB || stage == Stage.AWAITING_SLOT) {
      queue.add(jobId);
    } else {
      queue.remove(jobId);
    }
    if (stage == Stage.ENDED) {
      jobs.remove(jobId);
      effects.add(new VolumeJobEffect.Sweep());
    }
  }

  /// Admits the queued jobs that can go on, and returns the effects since the last call.
  private List<VolumeJobEffect> schedule(Instant now) {
    for (var taker : List.copyOf(jobs.values())) {
      if (taker.isTarget() && usesStandby(taker) && jobs.containsKey(taker.job.getStandbyId())) {
        apply(taker.job.getStandbyId(), new VolumeJobEvent.Displaced(), now);
      }
    }
    // A job that has no steps is done at once, which may free a job before it in the queue.
    var next = queue.stream().filter(this::mayGoOn).findFirst();
    if (next.isPresent()) {
      apply(next.get(), new VolumeJobEvent.Scheduled(true), now);
      return schedule(now);
    }
    List.copyOf(queue).forEach(id -> apply(id, new VolumeJobEvent.Scheduled(false), now));
    var all = List.copyOf(effects);
    effects.clear();
    return all;
  }

  private boolean mayGoOn(String jobId) {
    var state = jobs.getOrDefault(jobId, unordered);
    if (state.stage == Stage.AWAITING_SLOT) {
      return jobs.values().stream().filter(other -> other.slot == state.neededSlot()).count()
          < SLOTS;
    }
    return !hasEarlierWork(state.job) && !(state.isTarget() && awaitsStandby(state.job));
  }

  /// Returns the moves and failovers that use the standby with this id.
  private Stream<VolumeJobState> takersOf(String standbyId) {
    return jobs.values().stream().filter(other -> other.job.getStandbyId().equals(standbyId));
  }

  /// Returns whether a move or a failover uses its standby's copy, or may still use it.
  private static boolean usesStandby(VolumeJobState taker) {
    return taker.working || !hasFailed(taker.job);
  }

  /// Returns whether another job keeps this job from its standby's copy. A failed failover does so
  /// until the state shows it as undone: a restart would repeat its [JobStep#RESUME], and lift the
  /// next failover's refusal.
  private boolean awaitsStandby(VolumeJob job) {
    if (job.getStandbyId().isEmpty()) {
      return takersOf(job.getId()).anyMatch(VolumeJobScheduler::usesStandby);
    }
    var standby = jobs.getOrDefault(job.getStandbyId(), unordered);
    return standby.stage == Stage.SUPERSEDING
        || (!hasFailed(job) && takersOf(job.getStandbyId()).anyMatch(it -> hasFailed(it.job)));
  }

  private static boolean hasFailed(VolumeJob job) {
    return job.getPhase() == VolumeJobPhase.VOLUME_JOB_PHASE_FAILED;
  }

  /// Returns whether an earlier job has yet to unseal, place, retire or delete one of the volumes.
  /// An ended standby holds up only the jobs that may begin with its copy.
  private boolean hasEarlierWork(VolumeJob job) {
    return jobs.values().stream()
        .filter(other -> other.working)
        .map(other -> other.order.getJob())
        .filter(JobStep::isDecided)
        .filter(other ->
            !StandbySettings.isStandby(other)
                || other.getId().equals(job.getBaseId())
                || (StandbySteps.repeats(job) && job.getTargetNodeId().equals(unordered.nodeId)))
        .filter(other ->
            !JobStep.isDecided(job) || Times.compare(other.getCreatedAt(), job.getCreatedAt()) < 0)
        .anyMatch(other -> !Collections.disjoint(other.getVolumesList(), job.getVolumesList()));
  }
}
