package dev.skein.worker.volume.job;

import dev.skein.common.time.Times;
import dev.skein.model.volume.StandbySettings;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeOrder;
import dev.skein.proto.v1.VolumeProgress;
import dev.skein.proto.v1.VolumeReport;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;

/// Performs [JobStep]s on the node's disk, ports and VMs, and decides nothing. Thread-safe for
/// different jobs; calls block.
final class VolumeStepExecutor {
  private final VolumeJobExecutor.Parts parts;

  /// The open ports, by the ids of their jobs.
  private final Map<String, VolumeCopier.Serving> servings = new ConcurrentHashMap<>();

  VolumeStepExecutor(VolumeJobExecutor.Parts parts) {
    this.parts = parts;
  }

  /// @param progress may be called on any thread
  VolumeJobEvent.StepEnded run(JobStep step, VolumeOrder order, Consumer<VolumeProgress> progress)
      throws IOException, InterruptedException {
    var job = order.getJob();
    var staging = parts.staging();
    var migrator = parts.migrator();
    var backups = parts.backups();
    var leases = parts.leases();
    var standbys = new StandbyCopies(staging);
    var result = VolumeReport.newBuilder();
    switch (step) {
      case CHECK -> staging.check(job);
      case SERVE -> result.setPort(serve(order));
      case STOP_SERVING -> Objects.requireNonNull(servings.remove(job.getId())).close();
      case SEAL -> staging.seal(job);
      case INSPECT -> {}
      case BACK_UP ->
          result.mergeFrom(backups.backUp(order, staging.store().directory(), progress));
      case CHECKPOINT -> {
        result.setBytes(parts.checkpoints().take(job, progress));
        staging
            .store()
            .checkpoints()
            .find(job.getId())
            .ifPresent(taken -> result.setDataTime(taken.getInstant()));
      }
      case RESERVE -> staging.reserve(job);
      case PULL -> result.setBytes(parts.copier().pull(order, staging.staging(job), progress));
      case RESTORE -> result.mergeFrom(backups.restore(order, staging.staging(job), progress));
      case REVERT -> parts.checkpoints().revert(job, staging.staging(job), progress);
      case COMPLETE -> staging.complete(job);
      case RETIRE -> staging.retire(order);
      case PLACE -> {
        standbys.stage(job);
        staging.place(job);
      }
      case UNSEAL -> staging.unseal(job);
      case TIDY -> result.mergeFrom(backups.tidy(order, progress));
      case DISCARD -> staging.discard(job);
      case MIRROR -> migrator.mirror(job, progress);
      case HAND_OVER -> migrator.handOver(job, progress);
      case LEAVE -> migrator.leave(job);
      case RECEIVE -> migrator.receive(order, staging.staging(job), progress);
      case SYNC -> staging.sync(job);
      case MARK -> staging.markComplete(job);
      case AWAIT_GUEST -> result.addAllTaskPorts(migrator.awaitGuest(job));
      case CONTINUE -> migrator.continueGuest(job);
      case MOVE_IN -> result.setPause(Times.proto(migrator.moveIn(job)));
      case UNDO -> migrator.undo(job);
      case PROMISE -> leases.promise(order);
      case APPLY -> {
        return new VolumeJobEvent.Applied(standbys.apply(job));
      }
      case FETCH -> parts.rounds().pull(order, standbys.beginRound(job), progress);
      case COMMIT -> standbys.commit(job);
      case FORGET -> leases.forget(job);
      case SHELVE -> standbys.shelve(job);
      case INHERIT -> standbys.inherit(job, parts.clock(), progress);
      case HOLD -> leases.hold(StandbySteps.next(order));
      case REFUSE -> {
        return new VolumeJobEvent.Refused(leases.refuse(order));
      }
      case RESUME -> leases.resume(job.getStandbyId());
      case DEPOSE -> leases.depose(job);
      case AWAIT_ROUND, AWAIT_LEASE -> throw new IllegalArgumentException(step + " only waits");
    }
    return switch (step) {
      case CHECK, SEAL, INSPECT -> inspect(job);
      case RESERVE -> new VolumeJobEvent.Reserved(staging.isComplete(job));
      default -> new VolumeJobEvent.Succeeded(result.build());
    };
  }

  private int serve(VolumeOrder order) throws IOException, InterruptedException {
    var volumes = parts.staging().volumes(order.getJob());
    var copier =
        StandbySettings.standbyId(order.getJob()).isEmpty() ? parts.copier() : parts.rounds();
    var serving =
        JobStep.migrates(order.getJob())
            ? parts.migrator().serve(order, volumes)
            : copier.serve(order, volumes);
    servings.put(order.getJob().getId(), serving);
    return serving.port();
  }

  private VolumeJobEvent.Inspected inspect(VolumeJob job) throws IOException {
    var staging = parts.staging();
    var volumes = new ArrayList<VolumeJobEvent.VolumeUse>();
    for (var name : job.getVolumesList()) {
      volumes.add(
          new VolumeJobEvent.VolumeUse(name, staging.isSealed(name, job), staging.running(name)));
    }
    return new VolumeJobEvent.Inspected(volumes);
  }
}
