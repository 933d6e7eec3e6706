package dev.skein.cli.option;

import static dev.skein.cli.option.OptionType.COMMAND;
import static dev.skein.cli.option.OptionType.COUNT;
import static dev.skein.cli.option.OptionType.DURATION;
import static dev.skein.cli.option.OptionType.SWITCH;
import static dev.skein.cli.option.OptionType.TEXT;
import static dev.skein.cli.option.OptionType.TEXT_SET;
import static dev.skein.cli.option.OptionType.choice;
import static dev.skein.cli.option.ServiceOption.NONE;
import static dev.skein.cli.option.ServiceOption.row;
import static dev.skein.cli.option.SpecPart.BACKUP;
import static dev.skein.cli.option.SpecPart.STANDBY;

import dev.skein.cli.compose.model.ComposeKey;
import dev.skein.cli.compose.model.ComposeValue;
import dev.skein.common.text.CommandWords;
import dev.skein.proto.v1.BackupConsistency;
import java.util.Optional;

/// The rows of [ServiceOptions] for the backups and standbys of a service's volumes.
public final class VolumeOptions {
  /// Has no flag of its own: `--backup-keep` sets all four counts.
  private static final OptionType SNAPSHOTS = COUNT.read(ComposeKey::smallCount);

  /// A Compose file has a list, or one text as the flag has.
  private static final OptionType BACKUP_COMMAND =
      COMMAND.read(given ->
          given.value() instanceof ComposeValue.Scalar
              ? given.read(CommandWords::split)
              : Optional.of(given.texts()));

  /// `VolumeBackupFlags` shows the rows without a label, with their effective values.
  public static final OptionGroup BACKUP_ROWS =
      new OptionGroup(
          row(BACKUP, "Repository", TEXT.named("name"), "x-skein.backup.repository", "Repository")
              .flag("backup-repository", "Backup repository; by default the only one")
              .shownIfAbsent(""),
          row(BACKUP, "Schedule", TEXT.named("cron"), "x-skein.backup.schedule", "Schedule")
              .flag(
                  "backup-schedule",
                  "Cron schedule for volume backups; empty for manual backups only")
              .shownIfAbsent("none: by hand only"),
          row(BACKUP, "Timezone", TEXT.named("zone"), "x-skein.backup.timezone", "Time Zone")
              .flag("backup-timezone", "Time zone of the backup schedule")
              .byDefault("UTC"),
          row(
                  BACKUP,
                  "Consistency",
                  choice(BackupConsistency::values, "freeze", "stop", "command"),
                  "x-skein.backup.consistency",
                  NONE)
              .flag(
                  "backup-consistency",
                  "Keep the backup consistent by freezing tasks, stopping them or running a"
                      + " command first")
              .byDefault("freeze"),
          row(BACKUP, "PauseLimit", DURATION, "x-skein.backup.pause_limit", NONE)
              .flag("backup-pause-limit", "Maximum time a backup may freeze or stop tasks")
              .byDefault("10s, or 2m with stop"),
          row(BACKUP, "Command", BACKUP_COMMAND, "x-skein.backup.command", NONE)
              .flag(
                  "backup-command",
                  "Command to run in the task before a backup, such as a database dump into"
                      + " the volume"),
          row(BACKUP, "Include", TEXT_SET.named("target"), "x-skein.backup.include", "Include")
              .flag(
                  "backup-include",
                  "Also back up the mount at this target path (a bind mount, or a volume with"
                      + " driver options)")
              .addAndRemove("Stop backing up the mount at this target"),
          row(BACKUP, "Exclude", TEXT_SET.named("target"), "x-skein.backup.exclude", "Exclude")
              .flag(
                  "backup-exclude",
                  "Let backups and checkpoints omit the mount at this target path (a bind mount,"
                      + " or a volume with driver options)")
              .addAndRemove("Stop excluding the mount at this target"),
          row(BACKUP, "KeepLast", SNAPSHOTS, "x-skein.backup.keep.last", NONE),
          row(BACKUP, "KeepDaily", SNAPSHOTS, "x-skein.backup.keep.daily", NONE),
          row(BACKUP, "KeepWeekly", SNAPSHOTS, "x-skein.backup.keep.weekly", NONE),
          row(BACKUP, "KeepMonthly", SNAPSHOTS, "x-skein.backup.keep.monthly", NONE));

  /// `StandbyFlags` has the flag that turns the standby on and off.
  public static final OptionGroup STANDBY_ROWS =
      new OptionGroup(
          row(STANDBY, "Every", DURATION, "x-skein.standby.every", "Every")
              .flag("standby-every", "Interval between standby syncs, at least 1s")
              .byDefault("1m"),
          row(STANDBY, "FreezeLimit", DURATION, "x-skein.standby.freeze_limit", "Freeze Limit")
              .flag("standby-freeze-limit", "Maximum time a sync may freeze tasks")
              .byDefault("5s"),
          row(STANDBY, "Failover", SWITCH, "x-skein.standby.failover", "Failover")
              .flag(
                  "standby-failover",
                  "Fail over to the standby automatically when the primary node is down")
              .shownIfAbsent("false"),
          row(
                  STANDBY,
                  "FailoverAfter",
                  DURATION,
                  "x-skein.standby.failover_after",
                  "Failover After")
              .flag(
                  "standby-failover-after",
                  "How long the primary node must be down before automatic failover")
              .byDefault("3s"),
          row(STANDBY, "MaxAge", DURATION, "x-skein.standby.max_age", "Max Age")
              .flag("standby-max-age", "Maximum standby age for automatic failover")
              .byDefault("two intervals and 5m"));

  private VolumeOptions() {}
}
