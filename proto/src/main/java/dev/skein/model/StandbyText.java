package dev.skein.model;

import dev.skein.proto.v1.VolumeJob;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;

/// The words for standbys and failovers that commands and problems share.
public final class StandbyText {
  private StandbyText() {}

  /// Returns the age of the round that a standby or a failover has.
  public static Duration age(VolumeJob job, Instant now) {
    return Duration.between(Times.instant(job.getRound().getInstant()), now);
  }

  /// Returns an age in whole seconds, such as `1m12s`.
  public static String time(Duration age) {
    return GoDuration.format(age.isNegative() ? 0 : age.truncatedTo(ChronoUnit.SECONDS).toNanos());
  }

  /// Names the writes that a failover leaves behind on its source, which is called `owner`.
  public static String loss(VolumeJob failover, String owner) {
    var instant = Times.instant(failover.getRound().getInstant());
    var lost = age(failover, Times.instant(failover.getLostAt()));
    return ("the writes after %s: %s until %s counted as down, and more if it was only cut off"
            + " and ran until its lease ended")
        .formatted(instant.truncatedTo(ChronoUnit.SECONDS), time(lost.plusMillis(999)), owner);
  }

  /// Says in a sentence how to get those writes.
  public static String rescue(VolumeJob failover, String owner) {
    return "When %1$s is back, \"skein cp --old --node %1$s volume:%2$s:/. DIR\" rescues them from its old copy."
        .formatted(owner, failover.getVolumes(0));
  }
}
