package dev.skein.worker.volume.job;

import dev.skein.model.Backoff;
import dev.skein.model.Times;
import dev.skein.proto.v1.StandbyRound;
import dev.skein.proto.v1.VolumeReport;
import java.time.Duration;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/// What a job knows of its standby's rounds, by the node's steady clock.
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

  Instant nextRound(Duration every) {
    return began == null ? Instant.MIN : began.plus(every);
  }

  /// Returns the pause after a failure, which doubles until it is the interval.
  Duration retryPause(Duration every) {
    return new Backoff(RETRY_FIRST, every).delay(failures - 1);
  }

  /// Adds the round with its present age, and the error.
  void addTo(VolumeReport.Builder report, Instant now) {
    if (round != null) {
      report.setRound(round);
      if (began != null) {
        report.setRoundAge(Times.proto(Duration.between(began, now)));
      }
    }
    if (!error.isEmpty()) {
      report.setError(error);
    }
  }
}
