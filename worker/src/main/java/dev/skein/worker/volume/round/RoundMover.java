package dev.skein.worker.volume.round;

import dev.skein.host.file.FileTree;
import dev.skein.model.volume.CopySettings;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.proto.v1.VolumeOrder;
import dev.skein.proto.v1.VolumeProgress;
import dev.skein.worker.volume.job.AbandonedRoundException;
import dev.skein.worker.volume.job.VolumeCopier;
import dev.skein.worker.volume.standby.StandbyCopy;
import dev.skein.worker.volume.store.CopiedVolumes;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.function.Consumer;

/// Copies the volumes of a move that takes no standby's copy. Rounds without a freeze bring most of
/// the data while the tasks run, and a round of the sealed volumes brings the rest.
public record RoundMover(RoundCopier rounds, InstantSource clock) implements VolumeCopier {
  private static final int LIVE_ROUNDS_MAX = 6;

  /// Another round follows if a round took less than this share of the previous round's time.
  private static final double SHORTER = 0.8;

  private static final Duration SHORT_ENOUGH = Duration.ofSeconds(1);
  private static final String WORK = ".copy";

  @Override
  public Serving serve(VolumeOrder order, Path volumes) throws IOException {
    requireRounds(order.getJob());
    return rounds.serve(order, volumes);
  }

  @Override
  public long pull(VolumeOrder order, Path staging, Consumer<VolumeProgress> progress)
      throws IOException, InterruptedException {
    var job = order.getJob();
    requireRounds(job);
    var work = staging.resolve(WORK);
    discardIfPartlyMoved(job, staging);
    if (CopySettings.isCopy(job)) {
      return pullCheckpoint(order, staging, progress);
    }
    if (RoundCopier.isCopying(job)) {
      return repeatWhileShorter(order, work, progress);
    }
    var bytes = round(order, work, "copying the rest", progress);
    new StandbyCopy(work).moveInto(staging, job.getVolumesList());
    StandbyCopy.delete(work);
    return bytes;
  }

  /// Fetches another stack's checkpoint in one round, like the last round of a move.
  private long pullCheckpoint(VolumeOrder order, Path staging, Consumer<VolumeProgress> progress)
      throws IOException, InterruptedException {
    var job = order.getJob();
    var names = CopiedVolumes.sourceNames(job);
    var asMove = order.toBuilder();
    asMove
        .getJobBuilder()
        .setSourceNodeId(job.getCheckpointNodeId())
        .setPhase(VolumeJobPhase.VOLUME_JOB_PHASE_FINISHING)
        .setByRounds(true)
        .clearVolumes()
        .addAllVolumes(names);
    var work = staging.resolve(WORK);
    var copies = CopiedVolumes.begin(job, staging);
    long bytes;
    try {
      bytes = round(asMove.build(), work, "copying data", progress);
    } catch (AbandonedRoundException e) {
      // A move goes on without such a round, but here no later one would bring the data.
      var failure = new PermanentFailure(String.valueOf(e.getMessage()));
      failure.initCause(e);
      throw failure;
    }
    new StandbyCopy(work).moveInto(copies, names);
    StandbyCopy.delete(work);
    CopiedVolumes.rename(job, copies, staging);
    return bytes;
  }

  /// Earlier releases stored moves with rsync, and a 0.9.0 leader still orders one if the other
  /// node lacks libxxhash. The failure undoes the move.
  private static void requireRounds(VolumeJob job) throws PermanentFailure {
    if (!job.getByRounds() && !CopySettings.isCopy(job)) {
      throw new PermanentFailure(
          "this move uses rsync, which skein no longer supports: repeat the move; a node that"
              + " still runs 0.9.0 needs libxxhash for it");
    }
  }

  /// The daemon has died between the last round and the mark that the copy is complete.
  private static void discardIfPartlyMoved(VolumeJob job, Path staging) throws IOException {
    for (var name : job.getVolumesList()) {
      for (var part : FileTree.list(staging.resolve(name))) {
        StandbyCopy.delete(staging.resolve(WORK));
        StandbyCopy.delete(part);
      }
    }
  }

  private long repeatWhileShorter(VolumeOrder order, Path work, Consumer<VolumeProgress> progress)
      throws IOException, InterruptedException {
    var bytes = 0L;
    var previous = Long.MAX_VALUE;
    for (var pass = 1; pass <= LIVE_ROUNDS_MAX; pass++) {
      var began = clock.instant();
      bytes = Math.max(bytes, round(order, work, "copying data, pass " + pass, progress));
      var took = Duration.between(began, clock.instant()).toNanos();
      if (took < SHORT_ENOUGH.toNanos() || took > previous * SHORTER) {
        break;
      }
      previous = took;
    }
    return bytes;
  }

  private long round(
      VolumeOrder order, Path work, String activity, Consumer<VolumeProgress> progress)
      throws IOException, InterruptedException {
    progress.accept(VolumeProgress.newBuilder().setActivity(activity).build());
    var bytes = rounds.fetchRound(order, work, activity, progress);
    var copy = new StandbyCopy(work);
    copy.commit();
    copy.apply();
    return bytes;
  }
}
