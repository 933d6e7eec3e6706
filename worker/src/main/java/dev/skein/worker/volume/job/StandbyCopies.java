package dev.skein.worker.volume.job;

import dev.skein.model.volume.StandbySettings;
import dev.skein.proto.v1.StandbyRound;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeProgress;
import dev.skein.worker.volume.standby.LocalRound;
import dev.skein.worker.volume.standby.RoundFailure;
import dev.skein.worker.volume.standby.StandbyCopy;
import dev.skein.worker.volume.store.VolumeStaging;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/// Performs the steps on the standbys that this node holds. A job names its standby by
/// [StandbySettings#standbyId]. Each call can be repeated. Thread-safe for different standbys.
record StandbyCopies(VolumeStaging staging) {
  private Path directory(VolumeJob job) throws IOException {
    return staging.standbys().directory(job);
  }

  private StandbyCopy copy(VolumeJob job) throws IOException {
    return new StandbyCopy(directory(job));
  }

  /// Returns the round that the copy has afterwards, or null if it has none.
  @Nullable StandbyRound apply(VolumeJob job) throws IOException {
    var copy = copy(job);
    copy.apply();
    return copy.round();
  }

  /// An old copy that is not spare stays, unless a failover needs it. A standby whose base has gone
  /// begins with a full copy.
  void inherit(VolumeJob job, InstantSource clock, Consumer<VolumeProgress> progress)
      throws IOException, InterruptedException {
    var copy = copy(job);
    if (copy.round() != null) {
      return;
    }
    var base = staging.standbys().base(job);
    if (!StandbySettings.isFailover(job) && staging.standbys().mustStay(base, job)) {
      base = duplicate(job, base, clock, progress);
    }
    if (staging.standbys().inherit(job, base, copy.volumes())) {
      copy.adopt();
    }
  }

  /// A part of a duplicate is deleted at once, because it may fill the disk.
  private Path duplicate(
      VolumeJob job, Path base, InstantSource clock, Consumer<VolumeProgress> progress)
      throws IOException, InterruptedException {
    var duplicate = Files.createDirectories(directory(job)).resolve("duplicate");
    StandbyCopy.delete(duplicate);
    Files.createDirectory(duplicate);
    try {
      var _ = new LocalRound(base, job.getVolumesList(), duplicate, clock).copy(null, progress);
      return duplicate;
    } catch (IOException e) {
      StandbyCopy.delete(duplicate);
      throw switch (RoundFailure.codeOf(e)) {
        case ROUND_CODE_OWNER_FULL, ROUND_CODE_STANDBY_FULL ->
            new VolumeCopier.PermanentFailure(LocalRound.NO_ROOM);
        case ROUND_CODE_ABANDONED, ROUND_CODE_UNSPECIFIED, UNRECOGNIZED -> e;
      };
    }
  }

  /// Returns the standby's directory. A first round fails if a volume is in the way, so that the
  /// user hears of it long before a failover.
  Path beginRound(VolumeJob job) throws IOException {
    if (StandbySettings.isStandby(job) && copy(job).round() == null) {
      staging.standbys().requireFreeNames(job);
    }
    return directory(job);
  }

  void commit(VolumeJob job) throws IOException {
    copy(job).commit();
  }

  /// Gives a job the applied copy of its standby, if it has a standby.
  void stage(VolumeJob job) throws IOException {
    if (job.getStandbyId().isEmpty()) {
      return;
    }
    var copy = copy(job);
    if (copy.round() != null) {
      staging.standbys().stage(job, copy.volumes());
    }
    staging.standbys().delete(job.getStandbyId());
  }

  void shelve(VolumeJob standby) throws IOException {
    if (staging.standbys().has(standby) && apply(standby) != null) {
      staging.standbys().retire(standby, copy(standby).volumes());
    }
    staging.standbys().delete(standby.getId());
  }

  /// Shelves the standbys that are `gone`, with no expiry, and deletes their spools.
  void sweep(Predicate<String> gone) throws IOException {
    staging.standbys().sweepSpools(gone);
    for (var id : staging.standbys().ids().stream().filter(gone).toList()) {
      shelve(VolumeJob.newBuilder().setId(id).setStandbyId(id).build());
    }
  }
}
