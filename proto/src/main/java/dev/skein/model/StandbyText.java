package dev.skein.model;

import dev.skein.proto.v1.VolumeJob;
import java.time.Duration;
import java.time.temporal.ChronoUnit;

/// The words for standbys and failovers that commands and problems share.
public final class StandbyText {
  private StandbyText() {}

  /// Returns an age in whole seconds, such as `1m12s`.
  public static String time(Duration age) {
    return GoDuration.format(age.isNegative() ? 0 : age.truncatedTo(ChronoUnit.SECONDS).toNanos());
  }

  /// Names the writes that a failover leaves behind on its source, which is called `owner`.
  public static String loss(VolumeJob failover, String owner) {
    var instant = Times.instant(failover.getRound().getInstant());
    var lost = Duration.between(instant, Times.instant(failover.getLostAt()));
    return ("the writes after %s: %s until %s was last heard of, and more if it was only cut off"
            + " and ran until its lease ended")
        .formatted(instant.truncatedTo(ChronoUnit.SECONDS), time(lost.plusMillis(999)), owner);
  }

  /// Says how to get those writes.
  public static String rescue(VolumeJob failover, String owner) {
    return "when %1$s is back, rescue them from its old copy: skein cp --old --node %1$s volume:%2$s:/. DIR"
        .formatted(owner, failover.getVolumes(0));
  }
}
