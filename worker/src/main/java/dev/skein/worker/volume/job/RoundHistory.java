package dev.skein.worker.volume.job;

import dev.skein.common.time.Backoff;
import dev.skein.common.time.Times;
import dev.skein.model.volume.StandbySettings;
import dev.skein.proto.v1.StandbyRound;
import dev.skein.proto.v1.VolumeOrder;
import dev.skein.proto.v1.VolumeReport;
import java.time.Duration;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/// What a job knows of its standby's rounds, by the node's steady clock, and when the next one is
/// due.
///
/// @param round the latest complete round; null if there is none
/// @param began when the fetch of that round began, which is before its instant. Null if this
///   daemon has committed no round
/// @param error why the latest try has failed; "" if it has not
/// @param lacksRoom whether that was for lack of room on this node
/// @param failures the number of tries that have failed in a row
record RoundHistory(
    @Nullable StandbyRound round,
    @Nullable Instant began,
    String error,
    boolean lacksRoom,
    int failures) {
  static final RoundHistory NONE = new RoundHistory(null, null, "", false, 0);

  private static final Duration RETRY_FIRST = Duration.ofMillis(500);

  /// The interval while the owner shuts down.
  private static final Duration HURRIED = Duration.ofSeconds(1);

  RoundHistory found(@Nullable StandbyRound onDisk) {
    return new RoundHistory(onDisk, began, error, lacksRoom, failures);
  }

  /// Forgets the round, so that no report gives it the age of the next one.
  RoundHistory committed(Instant fetchBegan) {
    return new RoundHistory(null, fetchBegan, "", false, 0);
  }

  RoundHistory failed(String why, boolean isForRoom) {
    return new RoundHistory(round, began, why, isForRoom, failures + 1);
  }

  RoundHistory mended() {
    return new RoundHistory(round, began, "", false, 0);
  }

  Instant nextRound(VolumeOrder standby) {
    return began == null ? Instant.MIN : began.plus(every(standby));
  }

  /// Returns the pause after a failure, which doubles until it is the interval.
  Duration retryPause(VolumeOrder standby, Exception cause) {
    return cause instanceof AbandonedRoundException
        ? every(standby)
        : new Backoff(RETRY_FIRST, every(standby)).delay(failures - 1);
  }

  private static Duration every(VolumeOrder standby) {
    return standby.getLastRound()
        ? HURRIED
        : Times.duration(StandbySettings.withDefaults(standby.getJob().getStandby()).getEvery());
  }

  /// Adds the round with its present age, and the error.
  VolumeReport addedTo(VolumeReport bare, Instant now) {
    var report = bare.toBuilder();
    if (round != null) {
      report.setRound(round);
      if (began != null) {
        report.setRoundAge(Times.proto(Duration.between(began, now)));
      }
    }
    return (error.isEmpty() ? report : report.setError(error).setNoRoom(lacksRoom)).build();
  }
}
