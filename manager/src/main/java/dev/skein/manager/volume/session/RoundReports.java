package dev.skein.manager.volume.session;

import dev.skein.common.time.Times;
import dev.skein.model.volume.StandbySettings;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeReport;
import java.time.Duration;
import java.time.Instant;

/// Records the rounds that a standby's node reports, with instants by the leader's clock. Pure.
final class RoundReports {
  /// The clocks of two leaders may differ by this much.
  private static final Duration SKEW_MAX = Duration.ofSeconds(5);

  /// A measurement beyond this is not believed.
  private static final long OFFSET_MILLIS_MAX = Duration.ofDays(36_500).toMillis();

  private RoundReports() {}

  /// Takes the measured error of the owner's clock out of the round's instant. A slow clock would
  /// make the standby seem too old for an automatic failover.
  static VolumeReport byLeadersClock(VolumeReport report, long ownerAheadMillis) {
    if (!report.getRound().hasInstant()) {
      return report;
    }
    var ahead = Math.clamp(ownerAheadMillis, -OFFSET_MILLIS_MAX, OFFSET_MILLIS_MAX);
    var corrected = report.toBuilder();
    var instant = Times.instant(report.getRound().getInstant()).minusMillis(ahead);
    corrected.getRoundBuilder().setInstant(Times.timestamp(instant));
    return corrected.build();
  }

  /// Turns the age of a report that has just arrived into its round's instant. A delayed report
  /// makes the round seem newer than it is, and so does an owner's clock that is ahead, so the
  /// earlier of the two counts. A clock that dates the round before its predecessor is ignored.
  static VolumeReport dated(VolumeJob job, VolumeReport report, Instant now) {
    if (!report.hasRoundAge()) {
      return report;
    }
    var byAge = now.minus(Times.duration(report.getRoundAge()));
    var byOwner = Times.instant(report.getRound().getInstant());
    var corrects = byOwner.isBefore(byAge) && !byOwner.isBefore(earliest(job, now).minus(SKEW_MAX));
    var dated = report.toBuilder().clearRoundAge();
    dated.getRoundBuilder().setInstant(Times.timestamp(corrects ? byOwner : byAge));
    return dated.build();
  }

  /// Returns the standby or failover with the round of a [#dated] report, if that round is newer.
  static VolumeJob withRound(VolumeJob job, VolumeReport report, Instant now) {
    var number = report.getRound().getNumber();
    // A node that has lost its copy counts from 1 again.
    var isAnew =
        number < job.getRound().getNumber()
            && Times.compare(report.getRound().getInstant(), job.getRound().getInstant()) > 0;
    if (number <= job.getRound().getNumber() && !isAnew) {
      return job;
    }
    var round = report.getRound().toBuilder();
    if (!round.hasInstant()) {
      round.setInstant(Times.timestamp(earliest(job, now)));
    }
    var next = job.toBuilder().setRound(round);
    if (StandbySettings.isStandby(job)) {
      next.clearMessage().clearMessageCode().clearPredates();
    }
    if (job.hasLostAt() && Times.compare(job.getLostAt(), round.getInstant()) < 0) {
      // The owner was only cut off from the leader, and may have written until its lease ran out.
      next.setLostAt(Times.timestamp(now));
    }
    return next.build();
  }

  /// A new round is at least as new as the one before, and as the standby itself.
  private static Instant earliest(VolumeJob job, Instant now) {
    var known = Times.instant(job.hasRound() ? job.getRound().getInstant() : job.getCreatedAt());
    return known.isAfter(now) ? now : known;
  }
}
