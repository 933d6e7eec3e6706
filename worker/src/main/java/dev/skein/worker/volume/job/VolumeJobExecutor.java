package dev.skein.worker.volume.job;

import dev.skein.proto.v1.VolumeOrder;
import dev.skein.proto.v1.VolumeOrders;
import dev.skein.proto.v1.VolumeProgress;
import dev.skein.proto.v1.VolumeReport;
import dev.skein.worker.volume.store.VolumeStaging;
import java.io.IOException;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Passes the leader's orders about volumes to a [VolumeJobScheduler], and performs the effects.
/// Each running step has a thread. The orders hold secrets and stay in memory; what a job has
/// achieved is on the disk. Thread-safe; only [#close] and [#straySeals] block.
public final class VolumeJobExecutor implements AutoCloseable {
  /// A copy waits this long for its source in all, and a fifth of that while tasks are stopped.
  public static final Duration PATIENCE = Duration.ofMinutes(5);

  private static final Logger LOG = LoggerFactory.getLogger(VolumeJobExecutor.class);
  private static final long CLOSE_SECONDS = 10;

  /// The dependencies of a volume job.
  ///
  /// @param copier copies for the moves that take no standby's copy
  /// @param rounds carries the rounds of standbys; it pulls into a standby's directory
  /// @param reports sends a report to the leader, or drops it; must not block
  /// @param patience see [#PATIENCE]
  public record Parts(
      String nodeId,
      VolumeStaging staging,
      VolumeCopier copier,
      VolumeCopier rounds,
      StandbyLeases leases,
      VmMigrator migrator,
      BackupEngine backups,
      CheckpointEngine checkpoints,
      Consumer<VolumeReport> reports,
      InstantSource clock,
      Duration patience) {}

  private final Parts parts;
  private final ExpiredCopySweeper sweeper;
  private final VolumeJobScheduler scheduler;
  private final VolumeStepExecutor executor;
  private final CompletableFuture<Void> stopped = new CompletableFuture<>();

  /// The threads of the running steps, by the ids of their jobs.
  private final Map<String, Thread> threads = new HashMap<>();

  public VolumeJobExecutor(Parts parts) {
    this.parts = parts;
    scheduler = new VolumeJobScheduler(parts.nodeId(), parts.patience());
    executor = new VolumeStepExecutor(parts);
    sweeper = new ExpiredCopySweeper(parts.staging(), parts.clock(), this::isGone);
    parts.staging().store().onSetAside(sweeper::wake);
  }

  /// Deletes the copies that have expired or are empty.
  public void sweep() {
    sweeper.wake();
  }

  public synchronized void follow(VolumeOrders orders) {
    perform(scheduler.follow(orders, parts.clock().instant()));
  }

  private synchronized void tell(String jobId, VolumeJobEvent event) {
    if (event instanceof VolumeJobEvent.StepEnded) {
      threads.remove(jobId);
    }
    perform(scheduler.on(jobId, event, parts.clock().instant()));
  }

  private synchronized void perform(List<VolumeJobEffect> effects) {
    for (var effect : effects) {
      switch (effect) {
        case VolumeJobEffect.StartStep(var step, var order) -> {
          // INSPECT is a short poll that repeats often. Other steps may block on the disk for long.
          var thread = step == JobStep.INSPECT ? Thread.ofVirtual() : Thread.ofPlatform().daemon();
          threads.put(
              order.getJob().getId(), thread.name("volume-job").start(() -> run(step, order)));
        }
        case VolumeJobEffect.InterruptStep(var jobId) ->
            Objects.requireNonNull(threads.get(jobId)).interrupt();
        case VolumeJobEffect.SetTimer(var jobId, var timer, var delay) ->
            CompletableFuture.delayedExecutor(
                    delay.toNanos(), TimeUnit.NANOSECONDS, Thread::startVirtualThread)
                .execute(() -> tell(jobId, new VolumeJobEvent.TimerFired(timer)));
        case VolumeJobEffect.SendReport(var report) -> parts.reports().accept(report);
        case VolumeJobEffect.LogFailure(var jobId, var cause) ->
            LOG.warn("volume job {}: {}", jobId, cause.toString());
        case VolumeJobEffect.AnnounceJobs(var ids, var undecided) -> {
          parts.staging().store().guard().setJobs(undecided);
          parts.migrator().retain(ids);
          parts.leases().retain(ids);
        }
        case VolumeJobEffect.Sweep() -> sweeper.wake();
      }
    }
    if (scheduler.hasStopped()) {
      stopped.complete(null);
    }
  }

  private void run(JobStep step, VolumeOrder order) {
    var job = order.getJob();
    Consumer<VolumeProgress> progress =
        shown -> tell(job.getId(), new VolumeJobEvent.Progressed(job.getPhase(), shown));
    VolumeJobEvent end = new VolumeJobEvent.Aborted();
    try {
      end = executor.run(step, order, progress);
    } catch (InterruptedException e) {
      LOG.debug("volume job {} leaves {}", job.getId(), job.getPhase());
    } catch (IOException e) {
      end = new VolumeJobEvent.Failed(e);
    } catch (RuntimeException e) {
      if (step == JobStep.STOP_SERVING) {
        // No report can tell of this bug.
        throw e;
      }
      end = new VolumeJobEvent.Failed(e);
    } finally {
      tell(job.getId(), end);
    }
  }

  /// Returns the latest orders.
  public synchronized List<VolumeOrder> orders() {
    return scheduler.orders();
  }

  /// Returns advice for each volume that is sealed by a job without an order. Blocks.
  public List<String> straySeals() throws IOException {
    var store = parts.staging().store();
    var texts = new ArrayList<String>();
    for (var name : store.names()) {
      var seal = store.guard().sealOf(name);
      if (!seal.isEmpty() && !isOrdered(seal)) {
        texts.add(store.guard().sealed(name, seal));
      }
    }
    return texts;
  }

  /// Returns whether a job has an order, or still works.
  synchronized boolean isOrdered(String jobId) {
    return scheduler.isOrdered(jobId);
  }

  private synchronized boolean isGone(String jobId) {
    return scheduler.isGone(jobId);
  }

  /// Stops all work, and waits a while for its programs to end. The next daemon goes on with it.
  @Override
  public void close() {
    sweeper.close();
    synchronized (this) {
      perform(scheduler.close(parts.clock().instant()));
    }
    stopped.completeOnTimeout(null, CLOSE_SECONDS, TimeUnit.SECONDS).join();
  }
}
