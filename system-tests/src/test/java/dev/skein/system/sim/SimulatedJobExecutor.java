package dev.skein.system.sim;

import static dev.skein.system.sim.CommitInvariants.require;

import dev.skein.manager.vm.state.Migrations;
import dev.skein.model.volume.StandbySettings;
import dev.skein.proto.v1.AgentMessage;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeOrder;
import dev.skein.proto.v1.VolumeOrders;
import dev.skein.proto.v1.VolumeProgress;
import dev.skein.proto.v1.VolumeReport;
import dev.skein.worker.volume.job.JobStep;
import dev.skein.worker.volume.job.VolumeCopier;
import dev.skein.worker.volume.job.VolumeJobEffect;
import dev.skein.worker.volume.job.VolumeJobEvent;
import dev.skein.worker.volume.job.VolumeJobEvent.StepEnded;
import dev.skein.worker.volume.job.VolumeJobEvent.VolumeUse;
import dev.skein.worker.volume.job.VolumeJobScheduler;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Performs the effects of the worker's real [VolumeJobScheduler] and its state machines on a
/// [SimulatedDisk]. Each step takes time before and after it acts, so that any fault can come
/// between two steps. Lives as long as the node's agent.
final class SimulatedJobExecutor {
  /// Shorter than on a real node, so that a copy can give up while the faults last.
  private static final Duration PATIENCE = Duration.ofSeconds(30);

  private static final Set<JobStep> LONG =
      EnumSet.of(
          JobStep.PULL, JobStep.RESTORE, JobStep.BACK_UP, JobStep.CHECKPOINT, JobStep.REVERT);

  private static final Set<JobStep> ON_LEASE =
      EnumSet.of(JobStep.PROMISE, JobStep.HOLD, JobStep.RESUME, JobStep.FORGET, JobStep.DEPOSE);

  private static final Set<JobStep> ON_STANDBY =
      EnumSet.of(JobStep.FETCH, JobStep.COMMIT, JobStep.APPLY, JobStep.SHELVE, JobStep.INHERIT);

  private static final Set<JobStep> READING =
      EnumSet.of(
          JobStep.CHECK, JobStep.INSPECT, JobStep.SERVE, JobStep.STOP_SERVING, JobStep.DEPOSE);

  private final SimulatedWorker worker;
  private final SimulatedDisk disk;
  private final SimulatedCluster cluster;
  private final SimulatedHost host;
  private final Chance chance;
  private final VolumeJobScheduler scheduler;

  // By job.
  private final Map<String, JobStep> running = new HashMap<>();
  private final Set<String> interrupted = new HashSet<>();
  private final Set<String> serving = new HashSet<>();

  /// The time that a [StandbyMutation] has skipped.
  private Duration haste = Duration.ZERO;

  private boolean dead;

  SimulatedJobExecutor(SimulatedWorker worker, SimulatedCluster cluster, Chance chance) {
    this.worker = worker;
    this.disk = worker.volumes();
    this.cluster = cluster;
    this.host = worker.host();
    this.chance = chance;
    scheduler = new VolumeJobScheduler(worker.id(), PATIENCE);
  }

  void follow(VolumeOrders orders) {
    scheduler.follow(orders, now()).forEach(this::perform);
  }

  /// Ends all work.
  void die() {
    dead = true;
    serving.clear();
    running.keySet().forEach(worker.rounds()::ended);
    worker.rounds().interrupt();
  }

  List<VolumeOrder> orders() {
    return scheduler.orders();
  }

  boolean serves(String jobId) {
    return serving.contains(jobId);
  }

  private Instant now() {
    return host.steady().plus(haste);
  }

  private void tell(String jobId, VolumeJobEvent event) {
    scheduler.on(jobId, event, now()).forEach(this::perform);
  }

  private void after(Duration delay, Runnable action) {
    host.after(
        delay,
        () -> {
          if (!dead) {
            action.run();
          }
        });
  }

  private void perform(VolumeJobEffect effect) {
    switch (effect) {
      case VolumeJobEffect.StartStep(var step, var order) -> {
        var id = order.getJob().getId();
        var other = running.put(id, step);
        require(other == null, "job %s starts %s during %s on %s", id, step, other, worker.id());
        var isLong = LONG.contains(step);
        after(isLong ? chance.millis(100, 3_000) : chance.millis(1, 50), () -> run(step, order));
      }
      case VolumeJobEffect.InterruptStep(var id) ->
          require(
              running.containsKey(id) && interrupted.add(id),
              "job %s interrupts a step twice or none on %s",
              id,
              worker.id());
      case VolumeJobEffect.SetTimer(var id, var timer, var delay) ->
          after(delay, () -> tell(id, new VolumeJobEvent.TimerFired(timer)));
      case VolumeJobEffect.SendReport(var report) ->
          worker.send(AgentMessage.newBuilder().setVolumeReport(report).build());
      case VolumeJobEffect.LogFailure(var id, var cause) ->
          cluster.trace("job %s fails on %s: %s", id, worker.id(), cause.getMessage());
      case VolumeJobEffect.AnnounceJobs(var ids, _) -> {
        worker.migrator().retain(ids);
        worker.leases().retain(ids);
      }
      // The simulated disk keeps its other leftovers, so that the check for convergence finds them.
      case VolumeJobEffect.Sweep() -> worker.rounds().sweep(scheduler::isGone);
    }
  }

  /// An interrupted step may still act, as a real step does that has passed its last wait.
  private void run(JobStep step, VolumeOrder order) {
    var job = order.getJob();
    var aborts = interrupted.contains(job.getId()) && chance.in(2);
    var end = aborts ? new VolumeJobEvent.Aborted() : attempt(step, order);
    disk.check();
    var delay = chance.millis(1, 150);
    if (Migrations.is(job) && !aborts && (end != null || step == JobStep.HAND_OVER)) {
      cluster.aimAt(job, step, delay);
    } else if (!StandbySettings.standbyId(job).isEmpty() && !aborts) {
      cluster.standbys().faults().aimAt(job, step, end != null, delay);
    }
    after(delay, end == null ? () -> run(step, order) : () -> ended(job.getId(), end));
  }

  private void ended(String jobId, StepEnded end) {
    if (running.remove(jobId) == JobStep.APPLY
        && cluster.has(StandbyMutation.A_TAKEOVER_DOES_NOT_WAIT_FOR_THE_LEASE)) {
      haste = haste.plus(StandbySettings.TAKEOVER_WAIT);
    }
    interrupted.remove(jobId);
    worker.rounds().ended(jobId);
    tell(jobId, end);
  }

  /// Returns null where the real step would block.
  private @Nullable StepEnded attempt(JobStep step, VolumeOrder order) {
    var job = order.getJob();
    var result = VolumeReport.newBuilder();
    if (worker.ailments().has(Ailments.Kind.HUNG_DISK)) {
      return null;
    }
    try {
      if (worker.ailments().has(Ailments.Kind.READ_ONLY_DISK) && !READING.contains(step)) {
        throw new IOException("the disk is read-only");
      }
      if (step == JobStep.MIRROR) {
        var waiting = VolumeProgress.newBuilder().setActivity("waiting for the target").build();
        tell(job.getId(), new VolumeJobEvent.Progressed(job.getPhase(), waiting));
      }
      if (Migrations.is(job) && SimulatedMigrator.STEPS.contains(step)) {
        if (!worker.migrator().take(step, order, result)) {
          return null;
        }
      } else if (step == JobStep.REFUSE) {
        return new VolumeJobEvent.Refused(worker.leases().refuse(order));
      } else if (ON_LEASE.contains(step)) {
        if (!worker.leases().take(step, order)) {
          return null;
        }
      } else if (ON_STANDBY.contains(step)) {
        if (!worker.rounds().take(step, job)) {
          return null;
        }
      } else if (step == JobStep.SERVE) {
        serving.add(job.getId());
        result.setPort(1);
      } else if (step == JobStep.STOP_SERVING) {
        serving.remove(job.getId());
      } else {
        if (!job.getStandbyId().isEmpty()) {
          prepareTakeover(step, job);
        }
        for (var name : job.getVolumesList()) {
          if (step == JobStep.PULL) {
            pull(job, name);
          } else {
            disk.take(step, job, name);
          }
          var storage = cluster.storage();
          if (storage != null) {
            storage.copyMarkers(worker, step, job, name);
          }
        }
      }
    } catch (IOException e) {
      return new VolumeJobEvent.Failed(e);
    }
    return switch (step) {
      case CHECK, SEAL, INSPECT -> new VolumeJobEvent.Inspected(uses(job));
      case RESERVE -> new VolumeJobEvent.Reserved(disk.isComplete(job));
      case APPLY -> new VolumeJobEvent.Applied(worker.rounds().round(job));
      default -> new VolumeJobEvent.Succeeded(result.build());
    };
  }

  /// A standby's copy displaces a volume of its name, unless a task uses that volume.
  private void prepareTakeover(JobStep step, VolumeJob job) throws IOException {
    var arrives = step == JobStep.RESERVE || (step == JobStep.PLACE && !disk.isComplete(job));
    if (arrives && !worker.runningWithAny(job.getVolumesList()).isEmpty()) {
      throw new IOException("a container runs with another volume of that name");
    } else if (step == JobStep.PLACE) {
      worker.rounds().take(step, job);
    }
  }

  private List<VolumeUse> uses(VolumeJob job) {
    return job.getVolumesList().stream()
        .map(name -> new VolumeUse(name, disk.isSealed(name, job), worker.runningWith(name)))
        .toList();
  }

  private void pull(VolumeJob job, String name) throws IOException {
    var source = cluster.worker(job.getSourceNodeId());
    var copy = source.volumes().volumes.get(name);
    if (copy == null || !source.site().serves(job.getId()) || !cluster.connects(source, worker)) {
      throw new IOException("cannot copy volume " + name);
    }
    if (worker.isDiskFull()) {
      throw new VolumeCopier.PermanentFailure("the disk is full");
    }
    disk.staging(job).put(name, new SimulatedDisk.Copy(copy.data, copy.writes));
    if (source.runsWith(name, "") && !cluster.hasStandbys()) {
      source.volumes().write(name);
    }
  }
}
