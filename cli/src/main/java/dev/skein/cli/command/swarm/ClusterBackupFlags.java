package dev.skein.cli.command.swarm;

import com.google.gson.JsonObject;
import dev.skein.cli.format.Json;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.PrettyFields;
import dev.skein.cli.framework.UsageException;
import java.util.List;

/// The options for scheduled backups, and their display.

public final class ClusterBackupFlags {
  private ClusterBackupFlags() {}

  static List<Flag> all() {
    return List.of(
        Flag.string(
            "backup-schedule",
            "cron",
            "Cluster backup schedule in UTC: five cron fields, or a shortcut such as @daily"),
        Flag.string(
            "backup-repository",
            "name",
            "Repository for backups of cluster state and images; replaces --backup-dir"
                + " and --backup-secret"),
        Flag.string("backup-dir", "path", "Backup directory, which must exist on every manager"),
        Flag.string("backup-secret", "name", "Secret that contains the backup passphrase"),
        Flag.uint("backup-keep", "Number of scheduled backups to keep (initially 7)")
            .reading(Flag::readPositive),
        Flag.bool("backup-rm", "Disable scheduled backups, keeping existing files"));
  }

  /// Whether the options set or change a schedule.
  static boolean schedules(Arguments arguments) {
    return all().stream().anyMatch(flag -> !flag.isSwitch() && arguments.has(flag.name()));
  }

  /// Applies the options to the swarm's spec.
  static void apply(JsonObject spec, Arguments arguments) {
    if (arguments.is("backup-rm")) {
      if (schedules(arguments)) {
        throw new UsageException("--backup-rm and other --backup options do not go together");
      }
      if (spec.remove("Backup") == null) {
        arguments.warn("--backup-rm removes nothing: the swarm has no schedule for backups");
      }
    }
    var before = Json.object(spec, "Backup");
    if (arguments.has("backup-repository") && before.remove("Directory") != null) {
      before.remove("Secret");
      arguments.warn("the directory gets no more backups; its files stay");
    } else if (arguments.has("backup-dir") && before.remove("Repository") != null) {
      arguments.warn("the repository gets no more backups of the swarm; its snapshots stay");
    }
    arguments.copy("backup-repository", spec, "Backup.Repository");
    arguments.copy("backup-schedule", spec, "Backup.Schedule");
    arguments.copy("backup-dir", spec, "Backup.Directory");
    arguments.copy("backup-secret", spec, "Backup.Secret");
    arguments.copy("backup-keep", spec, "Backup.Keep");
  }

  /// Adds the swarm's restore, schedule and latest results to `sheet`.
  public static void show(JsonObject swarm, PrettyFields sheet) {
    sheet.innerIf("Restored", Json.text(swarm, "Restoration.RestoredAt"));
    String schedule = Json.text(swarm, "Spec.Backup.Schedule");
    if (schedule.isEmpty()) {
      return;
    }
    JsonObject status = Json.object(swarm, "BackupStatus");
    String repository = Json.text(swarm, "Spec.Backup.Repository");
    String place = repository.isEmpty() ? Json.text(swarm, "Spec.Backup.Directory") : "repository ";
    sheet.inner("Backups", schedule + " to " + place + repository);
    String success = Json.text(status, "LastSuccessAt");
    sheet.inner(" Last Success", success.isEmpty() ? "none yet" : success);
    String file = Json.text(status, "File");
    if (file.startsWith("/")) {
      sheet.inner(" File", Json.text(status, "Node") + ":" + file);
    } else {
      sheet.innerIf(" Snapshot", file);
    }
    sheet.innerIf(" Last Failure", Json.text(status, "LastFailureAt"));
    sheet.innerIf(" Error", Json.text(status, "Error"));
    String next = Json.text(status, "NextAt");
    sheet.inner(" Next", next.isEmpty() ? "now" : next);
  }
}
