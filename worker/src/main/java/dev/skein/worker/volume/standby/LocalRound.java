package dev.skein.worker.volume.standby;

import dev.skein.common.time.Times;
import dev.skein.host.file.FileStatus;
import dev.skein.proto.v1.VolumeProgress;
import java.io.IOException;
import java.nio.channels.Channels;
import java.nio.channels.Pipe;
import java.nio.file.Path;
import java.time.Instant;
import java.time.InstantSource;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/// Copies one instant of volumes within their file system, by running both ends of a standby's
/// first round. With reflinks, it clones the files instead of sending their pages.
///
/// @param volumes has a directory for each of the names
/// @param into gets these directories, each in place of an empty one if there is one. After a
///   failure, the caller deletes what else is in it
public record LocalRound(Path volumes, List<String> names, Path into, InstantSource clock) {
  public static final String NO_ROOM =
      "the disk has no room for the copy, which leaves a tenth of it or 10 GiB free: delete old"
          + " copies or checkpoints with \"skein volume discard\"";

  private static final String WORK = ".round";

  /// Clones send only their names, whose size would mislead.
  private static final long SHOWN_BYTES_MIN = 16 << 20;

  /// Returns the copy's instant. Blocks, and belongs on a platform thread.
  ///
  /// @param pause null if nothing writes to the volumes
  public Instant copy(RoundSender.@Nullable Pause pause, Consumer<VolumeProgress> progress)
      throws IOException, InterruptedException {
    var copy = new StandbyCopy(into.resolve(WORK).resolve("copy"));
    try {
      transfer(copy, pause, progress);
    } catch (IOException e) {
      throw switch (RoundFailure.codeOf(e)) {
        case ROUND_CODE_OWNER_FULL, ROUND_CODE_STANDBY_FULL -> new IOException(NO_ROOM, e);
        case ROUND_CODE_ABANDONED, ROUND_CODE_UNSPECIFIED, UNRECOGNIZED -> e;
      };
    }
    copy.commit();
    copy.apply();
    var instant = Times.instant(Objects.requireNonNull(copy.round()).getInstant());
    copy.moveInto(into, names);
    new StandbyFiles(into).erase(into.resolve(WORK));
    return instant;
  }

  /// Each end closes its halves of the pipes when it is over, which ends the other one too.
  private void transfer(
      StandbyCopy copy, RoundSender.@Nullable Pause pause, Consumer<VolumeProgress> progress)
      throws IOException, InterruptedException {
    var spool = into.resolve(WORK).resolve("spool");
    // Each large file that is busy gets ready for its clone before the freeze.
    var limits =
        new RoundSender.Limits(FileStatus.SETTLED, 0, copy.incoming(), BusyEntries.ENTRIES_MIN);
    var sender = new RoundSender(volumes, names, spool, clock, limits);
    var shown = VolumeProgress.newBuilder().setActivity("copying files");
    var down = Pipe.open();
    var up = Pipe.open();
    try (var thread = Executors.newSingleThreadExecutor()) {
      var fetch =
          thread.submit(() -> {
            try (var in = Channels.newInputStream(down.source());
                var out = Channels.newOutputStream(up.sink())) {
              copy.fetch(
                  names,
                  FetchPlan.plain(clock),
                  in,
                  out,
                  bytes ->
                      progress.accept(
                          shown.setBytesDone(bytes < SHOWN_BYTES_MIN ? 0 : bytes).build()));
            }
            return copy;
          });
      IOException failure = null;
      try (var in = Channels.newInputStream(up.source());
          var out = Channels.newOutputStream(down.sink())) {
        sender.answer(in, out, pause);
      } catch (IOException e) {
        failure = e;
      }
      try {
        fetch.get();
      } catch (ExecutionException e) {
        // If the receiver has given up first, the sender has only met the closed pipe.
        var why = Objects.requireNonNull(e.getCause()).getMessage();
        if (failure == null || !Objects.equals(why, failure.getMessage())) {
          failure = new IOException(why, e);
        }
      }
      if (failure != null) {
        throw failure;
      }
    }
  }
}
