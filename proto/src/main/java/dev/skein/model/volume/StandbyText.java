package dev.skein.model.volume;

import dev.skein.common.time.GoDuration;
import dev.skein.common.time.Times;
import dev.skein.proto.v1.VolumeJob;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.stream.Collectors;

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
    return ("%s of writes, from %s until %s %s. If the tasks there ran on, their"
            + " writes until the end of their %s lease are lost too")
        .formatted(
            time(lost.plusMillis(999)),
            instant.truncatedTo(ChronoUnit.SECONDS),
            owner,
            failover.getCause().isEmpty()
                ? "counted as down"
                : "was given up, because " + failover.getCause(),
            time(StandbySettings.LEASE));
  }

  /// Says in a sentence how to get those writes. It names the old copies by their ids, because the
  /// next standby may leave later old copies on the same node.
  public static String rescue(VolumeJob failover, String owner) {
    var first = failover.getVolumes(0);
    var others =
        failover.getVolumesList().stream()
            .skip(1)
            .map(volume -> "%s of %s".formatted(oldCopy(failover, volume), volume))
            .collect(Collectors.joining(", "));
    return "When %s %s, \"skein cp --old volume:%s:/. DIR\" rescues them from its old copy of %s.%s"
        .formatted(
            owner,
            failover.getCause().isEmpty() ? "is back" : "works again",
            oldCopy(failover, first),
            first,
            others.isEmpty() ? "" : " The other old copies are " + others + ".");
  }

  private static String oldCopy(VolumeJob failover, String volume) {
    return OldCopies.id(String.join("/", OldCopies.RETIRED, failover.getId(), volume));
  }
}
