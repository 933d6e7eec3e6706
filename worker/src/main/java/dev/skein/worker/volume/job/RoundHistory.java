package dev.skein.worker.volume.job;

import dev.skein.common.time.Backoff;
import dev.skein.common.time.Times;
import dev.skein.model.volume.StandbySettings;
import dev.skein.proto.v1.StandbyRound;
import dev.skein.proto.v1.VolumeJob;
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
/// @param failures the number of tries that have failed in a row
record RoundHistory(
    @Nullable StandbyRound round, @Nullable Instant began, String error, int failures) {
  static final RoundHistory NONE = new RoundHistory(null, null, "", 0);

  private static final Duration RETRY_FIRST = Duration.ofMillis(500);

  RoundHistory found(@Nullable StandbyRound onDisk) {
    return new RoundHistory(onDisk, began, error, failures);
  }

  /// Forgets the round, so that no report gives it the age of the next one.
  RoundHistory committed(Instant fetchBegan) {
    return new RoundHistory(null, fetchBegan, "", 0);
  }

  RoundHistory failed(String why) {
    return new RoundHistory(round, began, why, failures + 1);
  }

  RoundHistory mended() {
    return new RoundHistory(round, began, "", 0);
  }

  Instant nextRound(VolumeJob standby) {
    return began == null ? Instant.MIN : began.plus(every(standby));
  }

  /// Returns the pause after a failure, which doubles until it is the interval.
  Duration retryPause(VolumeJob standby, Exception cause) {
    return cause instanceof AbandonedRoundException
        ? every(standby)
        : new Backoff(RETRY_FIRST, every(standby)).delay(failures - 1);
  }

  private static Duration every(VolumeJob standby) {
    return Times.duration(StandbySettings.withDefaults(standby.getStandby()).getEvery());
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
    return (error.isEmpty() ? report : report.setError(error)).build();
  }
}
