package dev.skein.cli.command.service;

import com.google.gson.JsonObject;
import dev.skein.api.json.ProtoJson;
import dev.skein.cli.format.HumanUnits;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.PrettyFields;
import dev.skein.cli.framework.UsageException;
import dev.skein.cli.option.VolumeOptions;
import dev.skein.common.time.GoDuration;
import dev.skein.model.volume.BackupSettings;
import dev.skein.proto.v1.VolumeBackupConfig;
import java.util.List;
import java.util.stream.Stream;

/// The rules that span the flags of a service's volume backups, and the backups' display.
final class VolumeBackupFlags {
  private static final String SETTING = "VolumeBackup";
  private static final List<String> PERIODS = List.of("last", "daily", "weekly", "monthly");
  static final Flag KEEP =
      Flag.of(
              "backup-keep",
              "counts",
              "Snapshots to retain: last=N,daily=N,weekly=N,monthly=N, or all",
              VolumeBackupFlags::retention)
          .byDefault("all");

  static final Flag REMOVE =
      Flag.bool("backup-rm", "Disable volume backups, keeping existing snapshots");

  private VolumeBackupFlags() {}

  /// The setting's fields for `last=3,daily=7`.
  static JsonObject retention(String text) {
    var fields = new JsonObject();
    if (text.equals("all")) {
      return fields;
    }
    for (var part : text.split(",", -1)) {
      var pair = part.strip().split("=", 2);
      if (!PERIODS.contains(pair[0])
          || fields.has(field(pair[0]))
          || pair.length < 2
          || !pair[1].matches("[1-9][0-9]{0,8}")) {
        throw new IllegalArgumentException(
            "use all, or last=N, daily=N, weekly=N and monthly=N, each once and with N from 1");
      }
      fields.addProperty(field(pair[0]), Integer.parseInt(pair[1]));
    }
    return fields;
  }

  private static String field(String period) {
    return "Keep" + HumanUnits.capital(period);
  }

  /// Applies the options to a service's spec.
  static void apply(JsonObject spec, Arguments arguments) {
    var given =
        Stream.concat(VolumeOptions.BACKUP_ROWS.given(arguments).stream(), Stream.of(KEEP.name()))
            .filter(arguments::has)
            .findFirst();
    if (arguments.is("backup-rm")) {
      if (given.isPresent()) {
        throw new UsageException("--" + given.get() + " and --backup-rm do not go together");
      }
      if (spec.remove(SETTING) == null) {
        arguments.warn("--backup-rm removes nothing: the service has no backup setting");
      }
    }
    if (given.isEmpty()) {
      return;
    }
    var setting = spec.get(SETTING) instanceof JsonObject present ? present : new JsonObject();
    spec.add(SETTING, setting);
    if (arguments.has("backup-command")) {
      setting.remove("Consistency");
    } else if (!arguments.text("backup-consistency", "command").equals("command")) {
      setting.remove("Command");
    }
    if (arguments.has("backup-schedule") && arguments.text("backup-schedule", "").isEmpty()) {
      setting.remove("Timezone");
    }
    VolumeOptions.BACKUP_ROWS.edit(spec, arguments);
    for (var counts : arguments.all("backup-keep", JsonObject.class)) {
      PERIODS.forEach(period -> setting.remove(field(period)));
      setting.asMap().putAll(counts.asMap());
    }
    // An empty setting would turn manual backups on, which need a repository.
    if (arguments.has("backup-exclude-rm")
        && ProtoJson.fromAnswer(
                    spec.getAsJsonObject(SETTING), VolumeBackupConfig.getDefaultInstance())
                .getSerializedSize()
            == 0) {
      spec.remove(SETTING);
    }
  }

  /// Adds the setting to `sheet`.
  static void show(JsonObject spec, PrettyFields sheet) {
    if (!(spec.get(SETTING) instanceof JsonObject json)) {
      return;
    }
    var setting = ProtoJson.fromAnswer(json, VolumeBackupConfig.getDefaultInstance());
    sheet.heading("Volume Backup");
    VolumeOptions.BACKUP_ROWS.show(spec, sheet);
    sheet.inner("Consistency", BackupSettings.word(BackupSettings.consistency(setting)));
    sheet.innerIf("Command", String.join(" ", setting.getCommandList()));
    if (setting.hasPauseLimit()) {
      sheet.inner("Pause Limit", GoDuration.format(BackupSettings.pauseLimit(setting).toNanos()));
    }
    var kept =
        PERIODS.stream()
            .filter(period -> json.has(field(period)))
            .map(period -> period + "=" + json.get(field(period)))
            .toList();
    sheet.inner("Keep", kept.isEmpty() ? "all" : String.join(",", kept));
  }
}
