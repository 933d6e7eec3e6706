package dev.skein.worker.volume.checkpoint;

import dev.skein.common.time.GoDuration;
import dev.skein.common.time.Times;
import dev.skein.host.file.DiskCaches;
import dev.skein.model.volume.BackupSettings;
import dev.skein.model.volume.CopySettings;
import dev.skein.model.volume.Mounts;
import dev.skein.proto.v1.RecoverQuestion;
import dev.skein.proto.v1.VolumeCheckpoint;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeProgress;
import dev.skein.worker.volume.Frozen;
import dev.skein.worker.volume.freeze.VolumeFreezer;
import dev.skein.worker.volume.job.CheckpointEngine;
import dev.skein.worker.volume.job.GuestCheckpoints;
import dev.skein.worker.volume.job.VolumeSizes;
import dev.skein.worker.volume.standby.LocalRound;
import dev.skein.worker.volume.store.CheckpointStore;
import dev.skein.worker.volume.store.CopiedVolumes;
import dev.skein.worker.volume.store.VolumeStore;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Function;

/// Leaves guests' disks to [GuestCheckpoints], and copies all other volumes with a [LocalRound].
///
/// @param clock the sweeper's, which does not jump
/// @param wallClock the time by which files are dated
public record NodeCheckpoints(
    VolumeStore store,
    GuestCheckpoints guests,
    Function<VolumeJob, VolumeFreezer> freezers,
    InstantSource clock,
    InstantSource wallClock)
    implements CheckpointEngine {
  /// A container that starts or stops during the freeze spoils a try.
  private static final int TRIES = 3;

  private static final String DATA = "_data";

  @Override
  public long take(VolumeJob job, Consumer<VolumeProgress> progress)
      throws IOException, InterruptedException {
    var taken = store.checkpoints().find(job.getId());
    if (taken.isPresent()) {
      return taken.get().getBytes();
    }
    for (var tries = 1; ; tries++) {
      try {
        return takeAnew(job, progress);
      } catch (VolumeFreezer.TaskChangedException e) {
        if (tries == TRIES) {
          throw e;
        }
      }
    }
  }

  private long takeAnew(VolumeJob job, Consumer<VolumeProgress> progress)
      throws IOException, InterruptedException {
    var volumes = store.roots().of(job.getVolumesList());
    if (!DiskCaches.makeRoomAboveReserve(volumes, 0)) {
      throw new IOException(LocalRound.NO_ROOM);
    }
    var directory = store.checkpoints().begin(job);
    var isGuest = guests.covers(job);
    Instant instant;
    if (isGuest) {
      for (var name : job.getVolumesList()) {
        prepare(volumes, directory, name);
      }
      instant = guests.take(job, directory, progress);
    } else {
      var round = new LocalRound(volumes, job.getVolumesList(), directory, wallClock);
      instant = round.copy(work -> freeze(job, work), progress);
    }
    var checkpoint =
        VolumeCheckpoint.newBuilder()
            .setId(job.getId())
            .setName(job.getCheckpointName())
            .addAllVolumes(job.getVolumesList())
            .addAllClaims(job.getClaimsList())
            .setGuest(isGuest)
            .setInstant(Times.timestamp(instant))
            .setBytes(VolumeSizes.bytes(directory))
            .setExpiresAt(Times.timestamp(clock.instant().plus(Times.duration(job.getKeepOld()))))
            .build();
    store.checkpoints().complete(checkpoint);
    return checkpoint.getBytes();
  }

  private Duration freeze(VolumeJob job, Frozen work) throws IOException, InterruptedException {
    var limit = BackupSettings.pauseLimit(job.getBackup());
    try {
      return freezers.apply(job).whileFrozen(limit, work);
    } catch (VolumeFreezer.PauseTimeoutException e) {
      throw new IOException(
          "it would freeze the tasks for more than %s: raise --pause-limit of \"skein volume checkpoint\", or keep the volumes on XFS or Btrfs"
              .formatted(GoDuration.format(limit.toNanos())),
          e);
    }
  }

  /// Begins the copy of a guest's volume with its description, and returns its empty `_data`.
  private static Path prepare(Path from, Path into, String name) throws IOException {
    var data = Files.createDirectories(into.resolve(name).resolve(DATA));
    Files.copy(from.resolve(name).resolve("volume"), data.resolveSibling("volume"));
    return data;
  }

  @Override
  public void revert(VolumeJob job, Path staging, Consumer<VolumeProgress> progress)
      throws IOException, InterruptedException {
    try (var kept = store.checkpoints().open(job.getCheckpointId())) {
      if (CopySettings.isCopy(job)) {
        var copies = CopiedVolumes.begin(job, staging);
        copy(kept, CopiedVolumes.sourceNames(job), copies, progress);
        CopiedVolumes.rename(job, copies, staging);
      } else {
        copy(kept, job.getVolumesList(), staging, progress);
      }
    }
  }

  @Override
  public void recover(RecoverQuestion question) throws IOException, InterruptedException {
    Mounts.checkName(question.getName());
    store.requireFreeName(question.getName());
    try (var kept = store.checkpoints().open(question.getId());
        var scratch = store.checkpoints().scratch(question.getId())) {
      copy(kept, List.of(question.getVolume()), scratch.directory(), _ -> {});
      var data = scratch.directory().resolve(question.getVolume()).resolve(DATA);
      store.createWith(question.getName(), data);
    }
  }

  private void copy(
      CheckpointStore.Reading kept,
      List<String> names,
      Path into,
      Consumer<VolumeProgress> progress)
      throws IOException, InterruptedException {
    var checkpoint = kept.checkpoint();
    if (!checkpoint.getVolumesList().containsAll(names)) {
      throw new IOException(
          "checkpoint %.12s has only the volumes %s"
              .formatted(checkpoint.getId(), String.join(", ", checkpoint.getVolumesList())));
    }
    if (!checkpoint.getGuest()) {
      var _ = new LocalRound(kept.directory(), names, into, wallClock).copy(null, progress);
      return;
    }
    for (var name : names) {
      var data = prepare(kept.directory(), into, name);
      guests.extract(kept.directory().resolve(name).resolve(DATA), data, progress);
    }
  }
}
