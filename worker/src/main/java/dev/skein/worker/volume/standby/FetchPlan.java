package dev.skein.worker.volume.standby;

import dev.skein.host.file.DiskSpace;
import dev.skein.worker.volume.store.BaseCopies;
import java.io.IOException;
import java.nio.file.FileStore;
import java.time.Duration;
import java.time.InstantSource;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/// How a target fetches one round.
///
/// @param isForMove whether the copy is about to become the volume, and so may use the disk's
///   reserve
/// @param checkFor how long a scheduled check may read the copy in this round
/// @param bases null if a first round downloads everything
/// @param clock times the checks
/// @param size gets what the volumes occupy, if the round begins anew
public record FetchPlan(
    boolean isForMove,
    Check check,
    Duration checkFor,
    @Nullable BaseCopies bases,
    InstantSource clock,
    LongConsumer size) {

  /// What is read to find damage to the copy.
  public enum Check {
    NONE,
    /// A part of the copy, if a pass is due.
    SCHEDULED,
    /// The whole copy.
    WHOLE,
    /// The whole copy, and all of the volumes.
    BOTH_SIDES
  }

  /// Returns the plan of a copy that nothing checks.
  static FetchPlan plain(InstantSource clock) {
    return new FetchPlan(false, Check.NONE, Duration.ZERO, null, clock, _ -> {});
  }

  /// Returns how many bytes of the disk the round leaves free. A standby that exists may use half
  /// of the reserve, so that it protects the volumes until another node has one.
  long floor(FileStore disk, boolean isFirst) throws IOException {
    return DiskSpace.reserve(disk) / (isForMove ? 10 : isFirst ? 1 : 2);
  }
}
