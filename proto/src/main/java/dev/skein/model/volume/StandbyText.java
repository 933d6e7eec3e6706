package dev.skein.model.volume;

import dev.skein.common.time.GoDuration;
import dev.skein.common.time.Times;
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
    return ("%s of writes, from %s until %s counted as down. If the tasks there ran on, their"
            + " writes until the end of their %s lease are lost too")
        .formatted(
            time(lost.plusMillis(999)),
            instant.truncatedTo(ChronoUnit.SECONDS),
            owner,
            time(StandbySettings.LEASE));
  }

  /// Says in a sentence how to get those writes. It names the old copy by its id, because the next
  /// standby may leave a later old copy on the same node.
  public static String rescue(VolumeJob failover, String owner) {
    var volume = failover.getVolumes(0);
    var id = OldCopies.id(String.join("/", OldCopies.RETIRED, failover.getId(), volume));
    return "When %s is back, \"skein cp --old volume:%s:/. DIR\" rescues them from its old copy of %s."
        .formatted(owner, id, volume);
  }
}
