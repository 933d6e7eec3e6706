package dev.skein.system.sim;

import dev.skein.chaos.month.Check;
import dev.skein.chaos.month.DayRecord.Cost;
import dev.skein.model.volume.StandbySettings;
import dev.skein.proto.v1.MeshEndpoint;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.proto.v1.VolumeJobType;
import dev.skein.state.Commit;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Measures what a month's days cost, by the nodes' tables, processes and disks. It never asks the
/// managers whether a replica is ready.
final class MonthWatch {
  private final SimulatedCluster cluster;
  private final Map<Check, Duration> outages = new EnumMap<>(Check.class);
  private final List<Long> jobRunsMs = new ArrayList<>();
  private final List<Long> backupsMs = new ArrayList<>();

  /// When a client could last reach each node, by the nodes' ids.
  private final Map<String, Instant> reachedAt = new HashMap<>();

  private int lostWrites;

  MonthWatch(SimulatedCluster cluster) {
    this.cluster = cluster;
    cluster.read(this::countLostWrites);
    cluster.read(this::noteRuns);
  }

  void beginDay() {
    outages.clear();
    lostWrites = 0;
  }

  /// Counts a step of the clock against each service without a ready replica.
  void sample() {
    for (var worker : cluster.workers().values()) {
      if (cluster.connects(worker, worker)) {
        reachedAt.put(worker.id(), cluster.now());
      }
    }
    for (var service : Check.SERVICES) {
      if (!isServed(service)) {
        outages.merge(service, MonthClock.STEP, Duration::plus);
      }
    }
  }

  boolean servesAll() {
    return Check.SERVICES.stream().allMatch(this::isServed);
  }

  /// The day's time without a ready replica. No requests are made, so none are counted.
  Map<Check, Cost> costs() {
    var costs = new EnumMap<Check, Cost>(Check.class);
    outages.forEach((service, time) -> costs.put(service, new Cost(time.toMillis() / 1e3, 0, 0)));
    return costs;
  }

  List<Long> jobRunsMs() {
    return jobRunsMs;
  }

  List<Long> backupsMs() {
    return backupsMs;
  }

  /// The day's writes that a failover has left behind on the former owner.
  int lostWrites() {
    return lostWrites;
  }

  /// Whether some node's table has a replica that this node reaches and that answers. Which of
  /// several replicas a request gets is up to the data path, which does not run here.
  boolean isServed(Check check) {
    var name = MonthShop.name(check);
    for (var entry : cluster.workers().values()) {
      for (var service : entry.mesh()) {
        if (entry.isPowered() && service.getServiceName().equals(name)) {
          for (var endpoint : service.getEndpointsList()) {
            if (answers(entry, endpoint)) {
              return true;
            }
          }
        }
      }
    }
    return false;
  }

  private boolean answers(SimulatedWorker entry, MeshEndpoint endpoint) {
    for (var worker : cluster.workers().values()) {
      if (worker.serves(endpoint.getTaskId())) {
        return !endpoint.getDraining() && cluster.connects(entry, worker);
      }
    }
    return false;
  }

  /// Only the scheduled job's tasks complete.
  private void noteRuns(Commit commit) {
    for (var change : commit.changes()) {
      if (isRun(change.after()) && !isRun(change.before())) {
        (change.after() instanceof Task ? jobRunsMs : backupsMs).add(cluster.now().toEpochMilli());
      }
    }
  }

  private static boolean isRun(@Nullable Object object) {
    return (object instanceof Task task
            && task.getStatus().getState() == TaskState.TASK_STATE_COMPLETE)
        || (object instanceof VolumeJob job
            && job.getType() == VolumeJobType.VOLUME_JOB_TYPE_BACKUP
            && job.getPhase() == VolumeJobPhase.VOLUME_JOB_PHASE_DONE);
  }

  /// The former owner is fenced by the time of the switch, so it has all the writes. It has
  /// acknowledged none of those that it made while it was cut off.
  private void countLostWrites(Commit commit) {
    for (var job : SimulatedVolumeJobs.switched(commit)) {
      if (StandbySettings.isFailover(job)) {
        var copies = cluster.worker(job.getTargetNodeId()).rounds().committed(job.getStandbyId());
        var reached = reachedAt.getOrDefault(job.getSourceNodeId(), Instant.MIN);
        for (var copy : copies.values()) {
          lostWrites += (int) copy.lacking().stream().filter(it -> !it.isAfter(reached)).count();
        }
      }
    }
  }
}
