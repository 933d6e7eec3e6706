package dev.skein.system.sim;

import static dev.skein.system.sim.CommitInvariants.require;

import com.google.protobuf.Timestamp;
import dev.skein.common.time.Times;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.model.volume.StandbySettings;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.state.Commit;
import dev.skein.state.Kinds;
import dev.skein.system.sim.SimulatedDisk.Copy;
import dev.skein.system.sim.SimulatedDisk.Data;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// One copy serves, a standby is the instant that the state shows, a former owner keeps its last
/// writes, and no task is fenced while one node could renew its lease. Judges by the true time and
/// the tasks' writes, never by what a node or a manager believes.
final class StandbyInvariant {
  static final String TWO_COPIES = "after its successor has served";
  static final String MIXED = "mixes instants";
  static final String STALE = "but lacks the write";
  static final String NEEDLESS_FENCE = "is fenced though";

  /// A fault may cost a task its lease for this long: the lease, and the time to notice its end.
  private static final Duration AFTERMATH = StandbySettings.LEASE.plusSeconds(2);

  /// The age of a round is measured by a clock that drifts.
  private static final Duration DRIFT = Duration.ofMillis(100);

  private final SimulatedCluster cluster;

  /// The true times of the instants that leaders have stored by their clocks.
  private final Map<Timestamp, Instant> shown = new HashMap<>();

  /// What the former owner of each failover had at the switch, by the job's id.
  private final Map<String, List<Data>> replaced = new HashMap<>();

  private final List<VolumeJob> failovers = new ArrayList<>();

  // When the owner of a standby last could not have asked, by the standby's id.
  private final Map<String, Instant> withoutStandby = new HashMap<>();
  private final Map<String, Instant> withoutLeader = new HashMap<>();

  StandbyInvariant(SimulatedCluster cluster) {
    this.cluster = cluster;
  }

  // ---- One instant

  static void requireOneInstant(String jobId, Map<String, Copy> volumes) {
    volumes.forEach((name, copy) ->
        volumes.forEach((otherName, other) ->
            require(
                !copy.since().isAfter(other.until()),
                "the standby of job %s %s: it has the write to %s at %s, but not the write"
                    + " to %s at %s",
                jobId,
                MIXED,
                name,
                copy.since(),
                otherName,
                other.until())));
  }

  private void requireShownInstant(VolumeJob job, Map<String, Copy> volumes) {
    require(
        volumes.keySet().containsAll(job.getVolumesList()),
        "the standby of job %s has only %s",
        job.getId(),
        volumes.keySet());
    var instant =
        shown.computeIfAbsent(
            job.getRound().getInstant(), at -> Times.instant(at).minus(cluster.leaderSkew()));
    volumes.forEach((name, copy) ->
        require(
            !copy.until().isBefore(instant.minus(DRIFT)),
            "job %s shows the instant %s, %s to %s at %s",
            job.getId(),
            instant,
            STALE,
            name,
            copy.until()));
  }

  void check(Commit commit) {
    for (var change : commit.changes()) {
      if (change.after() instanceof VolumeJob job && change.isCreate()) {
        // A later leader may date the first round by this time.
        shown.put(job.getCreatedAt(), cluster.now());
      } else if (change.after() instanceof VolumeJob job
          && change.before() instanceof VolumeJob before
          && !job.getRound().equals(before.getRound())
          && StandbySettings.isStandby(job)) {
        var committed = cluster.worker(job.getTargetNodeId()).rounds().committed(job.getId());
        requireShownInstant(job, committed);
      }
    }
    for (var job : SimulatedVolumeJobs.switched(commit)) {
      // The source's copy may become a standby with this instant.
      shown.put(job.getPhaseSince(), cluster.now());
      if (StandbySettings.isFailover(job)) {
        var volumes = cluster.worker(job.getSourceNodeId()).volumes().volumes;
        var copies = job.getVolumesList().stream().filter(volumes::containsKey).map(volumes::get);
        replaced.put(job.getId(), copies.map(copy -> copy.data).toList());
        failovers.add(job);
      }
    }
  }

  /// Checks the copies that a move or a failover takes, and returns what becomes the volumes. A
  /// move continues the data, which [SimulatedDisk] checks for lost writes.
  Map<String, Copy> taken(VolumeJob job, Map<String, Copy> volumes) {
    requireOneInstant(job.getId(), volumes);
    if (!StandbySettings.isFailover(job)) {
      return volumes;
    }
    requireShownInstant(job, volumes);
    var successors = new TreeMap<String, Copy>();
    volumes.forEach((name, copy) -> {
      var data = new Data(job.getTargetNodeId());
      data.predecessors.add(copy.data);
      data.predecessors.addAll(replaced.get(job.getId()));
      successors.put(name, new Copy(data, 0));
    });
    return successors;
  }

  /// Null if each former owner has all its writes in old copies that never expire.
  @Nullable String whyNotKept() {
    for (var job : failovers) {
      var owner = cluster.worker(job.getSourceNodeId());
      if (!owner.hasLeft()
          && !replaced.get(job.getId()).stream().allMatch(owner.volumes()::keeps)) {
        return "%s has no old copy after failover %s".formatted(owner.id(), job.getId());
      }
    }
    return null;
  }

  // ---- No needless fence

  /// Notes which nodes the owner could ask for the standby's lease. Its daemon calls this
  /// regularly.
  void observe(VolumeJob standby) {
    var id = standby.getId();
    var now = cluster.now();
    var owner = cluster.worker(standby.getSourceNodeId());
    var other = cluster.worker(standby.getTargetNodeId());
    var isHampered = cluster.standbys().faults().isLossy(owner) || isTakenOver(standby);
    var stored = cluster.state().objects(Kinds.VOLUME_JOB).get(id);
    var isLost =
        !other.isUp()
            || !cluster.connects(owner, other)
            || other.leases().promise(id).record().getRefused()
            || (!standby.getBaseId().isEmpty() && !other.leases().promise(id).record().hasOwner())
            || stored == null
            || VolumeJobs.isFinished(stored);
    if (isHampered || isLost) {
      withoutStandby.put(id, now);
    }
    var leader = owner.knownLeader();
    if (isHampered || leader == null || leader != cluster.leader() || owner.isCutOff()) {
      withoutLeader.put(id, now);
    }
  }

  private boolean isTakenOver(VolumeJob standby) {
    return cluster.state().objects(Kinds.VOLUME_JOB).values().stream()
        .anyMatch(job ->
            job.getSourceLost()
                && job.getSourceNodeId().equals(standby.getSourceNodeId())
                && job.getPhase() != VolumeJobPhase.VOLUME_JOB_PHASE_FAILED
                && VolumeJobs.hasWork(job, job.getSourceNodeId()));
  }

  /// The owner must have been out of action, or without both renewers of one of its leases.
  void fenced(String task, SimulatedWorker owner, List<VolumeJob> standbys) {
    var since = cluster.now().minus(AFTERMATH);
    require(
        owner.wasOutOfActionAfter(since)
            || standbys.stream()
                .map(VolumeJob::getId)
                .anyMatch(id ->
                    withoutStandby.getOrDefault(id, since).isAfter(since)
                        && withoutLeader.getOrDefault(id, since).isAfter(since)),
        "task %s on %s %s the leader or the standby's node was within reach",
        task,
        owner.id(),
        NEEDLESS_FENCE);
  }
}
