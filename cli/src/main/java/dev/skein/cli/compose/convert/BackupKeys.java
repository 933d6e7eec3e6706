package dev.skein.cli.compose.convert;

import dev.skein.cli.compose.model.ComposeKey;
import dev.skein.cli.compose.model.ComposeProject;
import dev.skein.cli.compose.model.ComposeValue;
import dev.skein.manager.service.admission.OfflineSpecCheck;
import dev.skein.model.volume.DataMount;
import dev.skein.model.volume.Mounts;
import dev.skein.proto.v1.BackupConsistency;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.VolumeBackupConfig;
import java.util.Collection;
import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/// Maps `x-skein.backup`. The top-level key applies to every service, because only the nodes know
/// which images declare volumes. A service's own key changes single settings, or is `false`.
final class BackupKeys {
  private static final String PATH = SkeinKeys.KEY + ".backup";

  private final ComposeKey root;
  private final @Nullable VolumeBackupConfig stack;

  BackupKeys(ComposeKey root) {
    this.root = root;
    for (var entry : root.get(SkeinKeys.KEY).entries()) {
      if (!entry.name().equals("backup")) {
        entry.error(
            "has no effect here: write it under a service. Only backup covers a whole stack");
      }
    }
    stack = root.get(SkeinKeys.KEY).has("backup") ? read(root) : null;
  }

  /// Returns null for `false`.
  private static @Nullable VolumeBackupConfig read(ComposeKey parent) {
    var given = parent.at(PATH);
    if (given.value() instanceof ComposeValue.Scalar scalar) {
      if (!scalar.text().equalsIgnoreCase("false")) {
        given.error("write settings such as schedule below it, or false");
      }
      return null;
    }
    var spec = ServiceSpec.newBuilder();
    OptionKeys.mapStrictly(parent, PATH, spec);
    OptionKeys.mapStrictly(parent, PATH + ".keep", spec);
    return spec.getVolumeBackup();
  }

  /// @param spec already has the service's mounts and mode
  void map(ComposeKey service, ServiceSpec.Builder spec) {
    var hasOwn = service.get(SkeinKeys.KEY).has("backup");
    var own = hasOwn ? read(service) : VolumeBackupConfig.getDefaultInstance();
    var included = service.get(ComposeProject.INCLUDED_BACKUP);
    var defaults = included.isSet() ? read(root.holding(PATH, included.value())) : stack;
    if (own == null) {
      return;
    }
    if (hasOwn) {
      spec.setVolumeBackup(own);
    }
    if (defaults == null) {
      return;
    }
    var merged = spec.clone().setVolumeBackup(merge(defaults, own, service.at(PATH), spec.build()));
    var obstacle = OfflineSpecCheck.backupObstacle(merged.build());
    if (obstacle.isEmpty()) {
      spec.setVolumeBackup(merged.getVolumeBackup());
    } else if (OfflineSpecCheck.needsBackups(merged.build())) {
      service.error(
          "the stack's backups can't cover its data, because %s: write \"x-skein: {backup: false}\" under the service"
              .formatted(obstacle));
    }
  }

  /// Warns of the volumes that only a `pre_start` step writes to, because steps have no backups.
  void checkStep(
      ComposeKey service,
      ServiceSpec owner,
      ServiceSpec step,
      Collection<ServiceSpec.Builder> all) {
    if (!owner.hasVolumeBackup() || step.getName().equals(owner.getName())) {
      return;
    }
    for (var mount : DataMount.written(step.getTaskTemplate())) {
      if (Mounts.isName(mount.source())
          && all.stream()
              .flatMap(spec -> DataMount.of(spec.getTaskTemplate()).stream())
              .noneMatch(other -> other.source().equals(mount.source()))) {
        service.warn(
            "no backup covers the volume %s, which only a pre_start step mounts: mount it in the service too"
                .formatted(mount.source()));
      }
    }
  }

  private static VolumeBackupConfig merge(
      VolumeBackupConfig defaults, VolumeBackupConfig own, ComposeKey given, ServiceSpec spec) {
    var merged = defaults.toBuilder().clearInclude().clearExclude();
    if (given.has("schedule")) {
      merged.clearSchedule();
      if (own.getSchedule().isEmpty()) {
        merged.clearTimezone();
      }
    }
    if (given.has("keep")) {
      merged.clearKeepLast().clearKeepDaily().clearKeepWeekly().clearKeepMonthly();
    }
    if (given.has("command")
        || (given.has("consistency")
            && own.getConsistency() != BackupConsistency.BACKUP_CONSISTENCY_COMMAND)) {
      merged.clearConsistency().clearCommand();
    }
    if (given.has("pause_limit")) {
      merged.clearPauseLimit();
    }
    // The stack's lists apply to the services that have such a mount, and don't list it themselves.
    Predicate<String> applies = target -> OfflineSpecCheck.isUndeclaredMount(spec, target);
    return merged
        .addAllInclude(defaults.getIncludeList().stream().filter(applies).toList())
        .addAllExclude(defaults.getExcludeList().stream().filter(applies).toList())
        .mergeFrom(own)
        .setInherited(
            given.entries().stream()
                .allMatch(it -> List.of("include", "exclude").contains(it.name())))
        .build();
  }
}
