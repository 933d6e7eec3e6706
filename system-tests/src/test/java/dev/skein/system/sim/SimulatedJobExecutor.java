package dev.skein.system.sim;

import static dev.skein.system.sim.CommitInvariants.require;

import dev.skein.manager.vm.state.Migrations;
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

  private final SimulatedWorker worker;
  private final SimulatedDisk disk;
  private final SimulatedCluster cluster;
  private final SimulatedTime time;
  private final Chance chance;
  private final VolumeJobScheduler scheduler;

  // By job.
  private final Map<String, JobStep> running = new HashMap<>();
  private final Set<String> interrupted = new HashSet<>();
  private final Set<String> serving = new HashSet<>();

  private boolean dead;

  SimulatedJobExecutor(
      SimulatedWorker worker, SimulatedCluster cluster, SimulatedTime time, Chance chance) {
    this.worker = worker;
    this.disk = worker.volumes();
    this.cluster = cluster;
    this.time = time;
    this.chance = chance;
    scheduler = new VolumeJobScheduler(worker.id(), PATIENCE);
  }

  void follow(VolumeOrders orders) {
    scheduler.follow(orders, time.now()).forEach(this::perform);
  }

  /// Ends all work.
  void die() {
    dead = true;
    serving.clear();
  }

  private void tell(String jobId, VolumeJobEvent event) {
    scheduler.on(jobId, event, time.now()).forEach(this::perform);
  }

  private void after(Duration delay, Runnable action) {
    time.after(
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
        var isLong = step == JobStep.PULL || step == JobStep.RESTORE || step == JobStep.BACK_UP;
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
      case VolumeJobEffect.AnnounceJobs(var ids, _) -> worker.migrator().retain(ids);
      // The simulated disk keeps its leftovers, so that the check for convergence finds them.
      case VolumeJobEffect.Sweep() -> {}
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
    }
    after(delay, end == null ? () -> run(step, order) : () -> ended(job.getId(), end));
  }

  private void ended(String jobId, StepEnded end) {
    running.remove(jobId);
    interrupted.remove(jobId);
    tell(jobId, end);
  }

  /// Returns null where the real step would block.
  private @Nullable StepEnded attempt(JobStep step, VolumeOrder order) {
    var job = order.getJob();
    var result = VolumeReport.newBuilder();
    try {
      if (step == JobStep.MIRROR) {
        var waiting = VolumeProgress.newBuilder().setActivity("waiting for the target").build();
        tell(job.getId(), new VolumeJobEvent.Progressed(job.getPhase(), waiting));
      }
      if (Migrations.is(job) && SimulatedMigrator.STEPS.contains(step)) {
        if (!worker.migrator().take(step, order, result)) {
          return null;
        }
      } else if (step == JobStep.SERVE) {
        serving.add(job.getId());
        result.setPort(1);
      } else if (step == JobStep.STOP_SERVING) {
        serving.remove(job.getId());
      } else {
        for (var name : job.getVolumesList()) {
          if (step == JobStep.PULL) {
            pull(job, name);
          } else {
            disk.take(step, job, name);
          }
        }
      }
    } catch (IOException e) {
      return new VolumeJobEvent.Failed(e);
    }
    return switch (step) {
      case CHECK, SEAL, INSPECT -> new VolumeJobEvent.Inspected(uses(job));
      case RESERVE -> new VolumeJobEvent.Reserved(disk.isComplete(job));
      default -> new VolumeJobEvent.Succeeded(result.build());
    };
  }

  private List<VolumeUse> uses(VolumeJob job) {
    return job.getVolumesList().stream()
        .map(name -> new VolumeUse(name, disk.isSealed(name, job), worker.runningWith(name)))
        .toList();
  }

  private void pull(VolumeJob job, String name) throws IOException {
    var source = cluster.worker(job.getSourceNodeId());
    var copy = source.volumes().volumes.get(name);
    if (copy == null
        || !source.site().serving.contains(job.getId())
        || source.isCutOff()
        || worker.isCutOff()) {
      throw new IOException("cannot copy volume " + name);
    }
    if (worker.isDiskFull()) {
      throw new VolumeCopier.PermanentFailure("the disk is full");
    }
    disk.staging(job).put(name, new SimulatedDisk.Copy(copy.data, copy.writes));
    if (source.runsWith(name, "")) {
      source.volumes().write(name);
    }
  }
}
