package dev.skein.manager.volume.admission;

import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.volume.state.OutsideMount;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.volume.BackupSettings;
import dev.skein.model.volume.DataMount;
import dev.skein.model.volume.Mounts;
import dev.skein.proto.v1.BackupConsistency;
import dev.skein.proto.v1.Feature;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.state.ClusterState;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/// Refuses backups and checkpoints that would omit a written mount which the user has not excluded.
/// Pure.
public final class OmittedMounts {
  private OmittedMounts() {}

  /// Returns the targets of the written bind mounts and volumes with driver options that the spec
  /// does not exclude. No checkpoint holds them, and a backup only if it includes them.
  public static List<String> notExcluded(ServiceSpec spec) {
    return DataMount.written(spec.getTaskTemplate()).stream()
        .map(DataMount::spec)
        .filter(mount ->
            Mounts.type(mount) != MountType.MOUNT_TYPE_VOLUME
                || mount.getVolumeOptions().getDriverConfig().getOptionsCount() > 0)
        .map(mount -> OutsideMount.normalized(mount.getTarget()))
        .filter(target -> !OutsideMount.isExcluded(spec, target))
        .toList();
  }

  /// Returns those of [#notExcluded] that the backups don't include either.
  public static List<String> undeclared(ServiceSpec spec) {
    return notExcluded(spec).stream().filter(it -> !OutsideMount.isIncluded(spec, it)).toList();
  }

  /// Refuses a new or changed schedule that omits a mount, and a new mount that a schedule omits.
  /// Whoever removes a target from `include` has consented to that loss already.
  public static void checkChange(ClusterState before, ClusterState after, String name)
      throws Rejection {
    var service = after.serviceByName(name);
    if (service == null || service.getSpec().getVolumeBackup().getSchedule().isEmpty()) {
      return;
    }
    var spec = service.getSpec();
    var targets = new ArrayList<>(undeclared(spec));
    var old = before.serviceByName(name);
    if (old != null
        && old.getSpec()
            .getVolumeBackup()
            .getSchedule()
            .equals(spec.getVolumeBackup().getSchedule())) {
      targets.removeAll(notExcluded(old.getSpec()));
    }
    refuse(before, spec, targets, "backup", old == null ? "" : "-add");
  }

  /// Refuses a manual backup of the service's volumes that omits a mount.
  public static void checkManualBackup(ClusterState state, ServiceSpec spec) throws Rejection {
    refuse(state, spec, undeclared(spec), "backup", "-add");
  }

  /// Refuses a manual checkpoint by the same rule, and returns a sentence for each mount that only
  /// the backups hold. Such a mount can't also be excluded.
  public static List<String> checkManualCheckpoint(ClusterState state, ServiceSpec spec)
      throws Rejection {
    refuse(state, spec, undeclared(spec), "checkpoint", "-add");
    return notExcluded(spec).stream()
        .map(target ->
            "the checkpoint lacks %s of service %s, which only a backup can hold"
                .formatted(target, spec.getName()))
        .toList();
  }

  /// @param suffix of the flags, which differ between `service create` and `service update`
  private static void refuse(
      ClusterState state, ServiceSpec spec, List<String> targets, String copy, String suffix)
      throws Rejection {
    // A cluster that has managers of the previous release can't store an exclusion.
    if (targets.isEmpty()
        || FeatureLevels.level(state.cluster()) < Feature.FEATURE_SAFE_DEFAULTS_VALUE) {
      return;
    }
    var included = spec.toBuilder();
    included.getVolumeBackupBuilder().addAllInclude(targets);
    var canInclude =
        copy.equals("backup")
            && spec.getVolumeBackup().getConsistency() != BackupConsistency.BACKUP_CONSISTENCY_STOP
            && VolumeBackupRules.obstacle(included.build()).isEmpty()
            && OutsideMount.of(spec).stream()
                .map(OutsideMount::target)
                .toList()
                .containsAll(targets);
    var label = Stream.concat(BackupSettings.excludedByLabel(spec).stream(), targets.stream());
    throw Rejection.precondition(
        "a %s of service %s would omit %s, which it writes to. %sTo leave that out, %s, or add"
            + " the service label %s=%s",
        copy,
        spec.getName(),
        String.join(", ", targets),
        canInclude ? "To back that up, %s. ".formatted(advice("include", suffix, targets)) : "",
        advice("exclude", suffix, targets),
        BackupSettings.EXCLUDE_LABEL,
        label.collect(Collectors.joining(",")));
  }

  private static String advice(String key, String suffix, List<String> targets) {
    return "use %s in \"skein service %s\" or \"%s: [%s]\" under x-skein.backup"
        .formatted(
            targets.stream()
                .map(target -> "--backup-" + key + suffix + " " + target)
                .collect(Collectors.joining(" ")),
            suffix.isEmpty() ? "create" : "update",
            key,
            String.join(", ", targets));
  }
}
