package dev.skein.model.volume;

import dev.skein.common.time.Times;
import dev.skein.proto.v1.BackupConsistency;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.VolumeBackupConfig;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;

/// The defaults and the words of the settings with which volumes are backed up.
public final class BackupSettings {
  /// The service label with which Docker's client excludes targets, separated by commas.
  public static final String EXCLUDE_LABEL = "skein.backup-exclude";

  private static final Duration FREEZE_LIMIT = Duration.ofSeconds(10);
  private static final Duration STOP_LIMIT = Duration.ofMinutes(2);

  private BackupSettings() {}

  /// Whether the service has backup settings. Exclusions alone are none: they also serve
  /// checkpoints, and need no repository.
  public static boolean isSet(ServiceSpec spec) {
    return spec.getVolumeBackup().getExcludeCount() == 0
        ? spec.hasVolumeBackup()
        : withoutExclusions(spec).getSerializedSize() > 0;
  }

  /// Returns the settings on which services that share a volume must agree.
  public static VolumeBackupConfig withoutExclusions(ServiceSpec spec) {
    return spec.getVolumeBackup().toBuilder().clearExclude().build();
  }

  /// Whether two services that share a volume ask for different backups of it. A service's own
  /// settings take precedence over those of the stack.
  public static boolean conflict(ServiceSpec one, ServiceSpec other) {
    var first = withoutExclusions(one).toBuilder();
    var second = withoutExclusions(other).toBuilder();
    if (first.getInherited() && second.getInherited()) {
      return !first.clearInclude().build().equals(second.clearInclude().build());
    }
    return !first.getInherited() && !second.getInherited() && !first.build().equals(second.build());
  }

  /// Returns the targets that [#EXCLUDE_LABEL] names.
  public static List<String> excludedByLabel(ServiceSpec spec) {
    return Stream.of(spec.getLabelsOrDefault(EXCLUDE_LABEL, "").split(","))
        .map(String::strip)
        .filter(target -> !target.isEmpty())
        .toList();
  }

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
