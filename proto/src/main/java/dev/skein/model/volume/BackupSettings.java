package dev.skein.model.volume;

import dev.skein.common.time.Times;
import dev.skein.proto.v1.BackupConsistency;
import dev.skein.proto.v1.VolumeBackupConfig;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeOrder;
import java.time.Duration;

/// The defaults and the words of the settings with which volumes are backed up.
public final class BackupSettings {
  private static final Duration FREEZE_LIMIT = Duration.ofSeconds(10);
  private static final Duration STOP_LIMIT = Duration.ofMinutes(2);
  private static final Duration FORMER_FREEZE_LIMIT = Duration.ofMinutes(5);

  /// Before feature level 7, only the leader's patience with a backup ended a stop.
  private static final Duration FORMER_STOP_LIMIT = Duration.ofHours(6);

  private BackupSettings() {}

  /// The default is to run the command if there is one, and otherwise to freeze.
  public static BackupConsistency consistency(VolumeBackupConfig config) {
    if (config.getConsistency() != BackupConsistency.BACKUP_CONSISTENCY_UNSPECIFIED) {
      return config.getConsistency();
    }
    return config.getCommandCount() > 0
        ? BackupConsistency.BACKUP_CONSISTENCY_COMMAND
        : BackupConsistency.BACKUP_CONSISTENCY_FREEZE;
  }

  /// How long the tasks may be frozen or stopped while their last changes are copied.
  public static Duration pauseLimit(VolumeBackupConfig config) {
    if (config.hasPauseLimit()) {
      return Times.duration(config.getPauseLimit());
    }
    return consistency(config) == BackupConsistency.BACKUP_CONSISTENCY_STOP
        ? STOP_LIMIT
        : FREEZE_LIMIT;
  }

  /// The settings with the pause limit from before feature level 7, unless they name a limit.
  public static VolumeBackupConfig withFormerLimit(VolumeBackupConfig config) {
    var stops = consistency(config) == BackupConsistency.BACKUP_CONSISTENCY_STOP;
    var limit = Times.proto(stops ? FORMER_STOP_LIMIT : FORMER_FREEZE_LIMIT);
    return config.hasPauseLimit() ? config : config.toBuilder().setPauseLimit(limit).build();
  }

  /// The job of a backup's order. Below feature level 7, a job can't name its pause limit, and no
  /// order has `restarts_early`.
  public static VolumeJob orderedJob(VolumeOrder order) {
    var job = order.getJob();
    return order.getRestartsEarly()
        ? job
        : job.toBuilder().setBackup(withFormerLimit(job.getBackup())).build();
  }

  /// As in the flags.
  public static String word(BackupConsistency consistency) {
    return switch (consistency) {
      case BACKUP_CONSISTENCY_FREEZE -> "freeze";
      case BACKUP_CONSISTENCY_STOP -> "stop";
      case BACKUP_CONSISTENCY_COMMAND -> "command";
      case BACKUP_CONSISTENCY_UNSPECIFIED, UNRECOGNIZED -> "unknown";
    };
  }
}
