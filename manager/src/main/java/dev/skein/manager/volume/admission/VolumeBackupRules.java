package dev.skein.manager.volume.admission;

import static dev.skein.manager.rpc.Rejection.invalid;

import com.google.protobuf.Duration;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.service.cron.CronException;
import dev.skein.manager.service.cron.CronSchedule;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.manager.volume.state.BackupRepositories;
import dev.skein.manager.volume.state.OutsideMount;
import dev.skein.manager.volume.state.VolumeLocator;
import dev.skein.model.volume.BackupSettings;
import dev.skein.model.volume.Mounts;
import dev.skein.proto.v1.BackupConsistency;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.Repository;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.VolumeBackupConfig;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.util.List;
import java.util.Set;
import java.util.stream.IntStream;

/// Validates the settings with which volumes are backed up.
public final class VolumeBackupRules {
  /// Nothing could keep other tasks from a path while these are stopped.
  public static final String NO_STOP_WITH_INCLUDE =
      "a backup that includes binds or volumes with driver options can't stop the tasks: use the"
          + " consistency freeze or command";

  private static final int KEEP_MAX = 10_000;
  private static final int PAUSE_SECONDS_MAX = 600;

  /// The setting's size limit. The state holds a copy of its command for each replica's latest
  /// backups.
  private static final int BYTES_MAX = 4_096;

  private static final Set<String> SHELL_OPERATORS = Set.of(">", ">>", "|", "&&", "||");

  private VolumeBackupRules() {}

  /// Checks the rules for a service that need no cluster state.
  public static void check(ServiceSpec spec) throws Rejection {
    check(spec.getVolumeBackup());
    var targets = OutsideMount.of(spec).stream().map(OutsideMount::target).toList();
    for (var target : spec.getVolumeBackup().getIncludeList()) {
      if (!targets.contains(OutsideMount.normalized(target))) {
        throw invalid(
            "the backups of %s can't include '%s': name the target of a writable bind or of a"
                + " volume with driver options (%s)",
            spec.getName(), target, targets.isEmpty() ? "it has none" : String.join(", ", targets));
      }
    }
    checkExclusions(spec);
    var obstacle = BackupSettings.isSet(spec) ? obstacle(spec) : "";
    if (!obstacle.isEmpty()) {
      throw invalid(
          "service %s can't have backups, because %s: leave the setting out, or remove it with"
              + " \"skein service update --backup-rm\"",
          spec.getName(), obstacle);
    }
  }

  private static void checkExclusions(ServiceSpec spec) throws Rejection {
    for (var target : spec.getVolumeBackup().getIncludeList()) {
      if (OutsideMount.isExcluded(spec, target)) {
        throw invalid(
            "the backups of %s can't both include and exclude '%s'", spec.getName(), target);
      }
    }
    for (var mount : spec.getTaskTemplate().getContainerSpec().getMountsList()) {
      if (Mounts.type(mount) == MountType.MOUNT_TYPE_VOLUME
          && mount.getVolumeOptions().getDriverConfig().getOptionsCount() == 0
          && OutsideMount.isExcluded(spec, mount.getTarget())) {
        throw invalid(
            "the backups of %s can't exclude '%s': only bind mounts and volumes with driver options"
                + " can be excluded",
            spec.getName(), mount.getTarget());
      }
    }
  }

  /// Whether the spec shows something to back up. The volumes that its image declares don't show.
  public static boolean namesData(ServiceSpec spec) {
    return !VolumeLocator.volumesOf(spec.getTaskTemplate()).isEmpty()
        || !OutsideMount.included(spec).isEmpty();
  }

  /// Says why the service can't have backups, or returns "" if it can.
  public static String obstacle(ServiceSpec spec) {
    if (spec.getMode().hasGlobal() || spec.getMode().hasGlobalJob()) {
      return "it is global, and the managers don't record where such a service has its data";
    }
    return spec.getVolumeRoaming()
            && (!VolumeLocator.volumesOf(spec.getTaskTemplate()).isEmpty()
                || OutsideMount.included(spec).isEmpty())
        ? "a roaming replica may start with an empty volume, which would be backed up over its"
            + " history"
        : "";
  }

  /// Checks the backup setting itself.
  public static void check(VolumeBackupConfig config) throws Rejection {
    if (config.getSerializedSize() > BYTES_MAX) {
      throw invalid("the backup's settings and command exceed the limit of %d bytes", BYTES_MAX);
    }
    checkConsistency(config);
    if (config.getIncludeCount() > 0
        && config.getConsistency() == BackupConsistency.BACKUP_CONSISTENCY_STOP) {
      throw invalid("%s", NO_STOP_WITH_INCLUDE);
    }
    if (config.hasPauseLimit()) {
      checkPauseLimit("backup", config.getPauseLimit());
    }
    if (IntStream.of(
            config.getKeepLast(),
            config.getKeepDaily(),
            config.getKeepWeekly(),
            config.getKeepMonthly())
        .anyMatch(count -> count < 0 || count > KEEP_MAX)) {
      throw invalid("each number of backups to keep must be at most %d", KEEP_MAX);
    }
    if (!config.getSchedule().isEmpty()) {
      try {
        var _ = CronSchedule.of(config.getSchedule(), config.getTimezone());
      } catch (CronException wrong) {
        throw invalid("backup: %s", String.valueOf(wrong.getMessage()));
      }
    } else if (!config.getTimezone().isEmpty()) {
      throw invalid("the backup has a time zone, but no schedule");
    }
  }

  /// Checks the pause limit of a job, whose kind the message names.
  public static void checkPauseLimit(String job, Duration pause) throws Rejection {
    if (pause.getSeconds() < 1 || pause.getSeconds() > PAUSE_SECONDS_MAX || pause.getNanos() != 0) {
      throw invalid(
          "the %s's pause limit must be whole seconds from 1s to %ds", job, PAUSE_SECONDS_MAX);
    }
  }

  private static void checkConsistency(VolumeBackupConfig config) throws Rejection {
    var consistency = BackupSettings.consistency(config);
    var command = config.getCommandList();
    if (consistency == BackupConsistency.UNRECOGNIZED) {
      throw invalid("unknown consistency of the backup: use freeze, stop or command");
    } else if (consistency != BackupConsistency.BACKUP_CONSISTENCY_COMMAND) {
      if (!command.isEmpty()) {
        throw invalid(
            "a backup with the consistency %s runs no command: leave out one of the two",
            BackupSettings.word(consistency));
      }
    } else if (command.isEmpty() || command.getFirst().isBlank()) {
      throw invalid("a backup with the consistency command needs the command, such as a dump");
    } else if (command.stream().anyMatch(SHELL_OPERATORS::contains)) {
      throw invalid("no shell runs the backup's command: for > | and &&, write sh -c '...'");
    }
  }

  /// Checks a service's setting against the cluster.
  ///
  /// @return warnings
  public static List<String> check(ClusterState state, ServiceSpec spec) throws Rejection {
    if (!BackupSettings.isSet(spec)) {
      return List.of();
    }
    var _ = repository(state, spec.getVolumeBackup().getRepository());
    if (!namesData(spec) && !spec.getVolumeBackup().getInherited()) {
      return List.of(
          "service %s mounts no named volume, so its backups hold only anonymous volumes, if it has any"
              .formatted(spec.getName()));
    }
    // The review asks for consent to a new conflict.
    var old = state.serviceByName(spec.getName());
    var known = old == null ? List.<String>of() : conflicts(state, old.getSpec());
    return conflicts(state, spec).stream()
        .filter(known::contains)
        .map(other -> describeConflict(spec.getName(), other))
        .toList();
  }

  /// Returns the services of the same stack that back up one of the spec's volumes differently.
  public static List<String> conflicts(ClusterState state, ServiceSpec spec) {
    if (!BackupSettings.isSet(spec)) {
      return List.of();
    }
    var volumes = VolumeLocator.volumesOf(spec.getTaskTemplate());
    var stack = Stacks.owner(spec);
    return state.services().values().stream()
        .filter(other -> !other.getPendingDelete())
        .filter(other -> Stacks.owner(Kinds.SERVICE, other).equals(stack))
        .map(Service::getSpec)
        .filter(other -> BackupSettings.isSet(other) && !other.getName().equals(spec.getName()))
        .filter(other -> BackupSettings.conflict(other, spec))
        .filter(other ->
            VolumeLocator.volumesOf(other.getTaskTemplate()).stream()
                .anyMatch(name -> volumes.contains(name) && !name.contains(".Service.")))
        .map(ServiceSpec::getName)
        .toList();
  }

  /// Says what follows if two services back up one volume differently.
  public static String describeConflict(String service, String other) {
    return ("%s and %s mount the same volume, and have different backup settings. On one node only"
            + " one setting applies: the first with a schedule, by name, and all snapshots stay")
        .formatted(service, other);
  }

  /// Returns the repository of that name, or the only repository if the name is empty.
  public static Repository repository(ClusterState state, String name) throws Rejection {
    var names = BackupRepositories.names(state);
    var found =
        state.byName(
            Kinds.REPOSITORY, name.isEmpty() && names.size() == 1 ? names.getFirst() : name);
    if (found != null) {
      return found;
    }
    if (names.isEmpty()) {
      throw invalid(
          "there is no repository for backups: an admin adds one with \"skein volume repository"
              + " add\"");
    }
    throw invalid(
        "%s: choose one of %s",
        name.isEmpty() ? "there are several repositories" : "no repository is named '" + name + "'",
        String.join(", ", names));
  }
}
