package dev.skein.model.volume;

import dev.skein.common.time.Times;
import dev.skein.proto.v1.StandbyConfig;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobType;
import java.time.Duration;

/// The defaults of standbys, and the times of the lease on which their owner runs.
public final class StandbySettings {
  /// The owner's tasks run for this long after it has asked for a renewal that was granted.
  public static final Duration LEASE = Duration.ofSeconds(10);

  /// The lease that covers the announced restart of the owner's or the standby's daemon.
  public static final Duration LONG_LEASE = Duration.ofMinutes(2);

  /// A failover waits this long after the end of the last possible lease. It covers the drift of
  /// the clocks, and the time that fencing takes.
  public static final Duration MARGIN = Duration.ofSeconds(2);

  public static final Duration TAKEOVER_WAIT = LEASE.plus(MARGIN);

  private static final Duration EVERY = Duration.ofMinutes(1);
  private static final Duration FAILOVER_AFTER = Duration.ofSeconds(3);
  private static final Duration FREEZE_LIMIT = Duration.ofSeconds(5);
  private static final Duration MAX_AGE_BEYOND_ROUNDS = Duration.ofMinutes(5);

  private StandbySettings() {}

  /// Returns the settings with a value for each time.
  public static StandbyConfig withDefaults(StandbyConfig config) {
    var every = config.hasEvery() ? Times.duration(config.getEvery()) : EVERY;
    var maxAge = every.multipliedBy(2).plus(MAX_AGE_BEYOND_ROUNDS);
    return config.toBuilder()
        .setEvery(Times.proto(every))
        .setFailoverAfter(
            config.hasFailoverAfter() ? config.getFailoverAfter() : Times.proto(FAILOVER_AFTER))
        .setMaxAge(config.hasMaxAge() ? config.getMaxAge() : Times.proto(maxAge))
        .setFreezeLimit(
            config.hasFreezeLimit() ? config.getFreezeLimit() : Times.proto(FREEZE_LIMIT))
        .build();
  }

  public static boolean isStandby(VolumeJob job) {
    return job.getType() == VolumeJobType.VOLUME_JOB_TYPE_STANDBY;
  }

  /// Returns the id of the standby that the job is or uses, or "".
  public static String standbyId(VolumeJob job) {
    return isStandby(job) ? job.getId() : job.getStandbyId();
  }

  /// Returns the id under which the owner keeps its index of the job's rounds.
  public static String roundsId(VolumeJob job) {
    return job.getStandbyId().isEmpty() ? job.getId() : job.getStandbyId();
  }

  public static boolean isFailover(VolumeJob job) {
    return job.getType() == VolumeJobType.VOLUME_JOB_TYPE_RESTORE && !job.getStandbyId().isEmpty();
  }

  /// Returns a standby without the fields that its rounds change.
  public static VolumeJob withoutRounds(VolumeJob standby) {
    return standby.toBuilder().clearRound().clearMessage().clearVersion().clearUpdatedAt().build();
  }
}
