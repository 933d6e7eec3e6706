package dev.skein.manager.migration.state;

import dev.skein.common.time.Times;
import dev.skein.model.volume.BackupSettings;
import dev.skein.proto.v1.BackupConsistency;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.VolumeBackupConfig;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/// The defaults that a service from before feature level 7 keeps.
///
/// Release 0.9.0 derives them from the service's age, and the cluster can return to that release
/// until its level rises. Only then does the migration write them into the services, and clear the
/// cluster's date.
public final class OldDefaults {
  private static final Duration FREEZE_LIMIT = Duration.ofMinutes(5);
  private static final Duration STOP_LIMIT = Duration.ofHours(6);

  private OldDefaults() {}

  /// See `Service.from_first_release`.
  public static boolean isFromFirstRelease(@Nullable Cluster cluster, Service service) {
    return service.getFromFirstRelease()
        || (cluster != null && cluster.getFormerLevelWasFirst() && isOld(cluster, service));
  }

  /// See `Service.long_backup_pause`.
  public static boolean hasLongPauseLimit(@Nullable Cluster cluster, Service service) {
    return service.getLongBackupPause() || (cluster != null && isOld(cluster, service));
  }

  /// Returns the settings with the long pause limit, unless they name a limit.
  public static VolumeBackupConfig withLongPauseLimit(VolumeBackupConfig config) {
    var stops = BackupSettings.consistency(config) == BackupConsistency.BACKUP_CONSISTENCY_STOP;
    var limit = Times.proto(stops ? STOP_LIMIT : FREEZE_LIMIT);
    return config.hasPauseLimit() ? config : config.toBuilder().setPauseLimit(limit).build();
  }

  private static boolean isOld(Cluster cluster, Service service) {
    return cluster.hasFormerDefaultsUntil()
        && !Times.instant(service.getCreatedAt())
            .isAfter(Times.instant(cluster.getFormerDefaultsUntil()));
  }
}
