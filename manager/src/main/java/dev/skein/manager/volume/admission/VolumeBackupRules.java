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
import dev.skein.model.service.RuntimeKind;
import dev.skein.model.volume.BackupSettings;
import dev.skein.model.volume.Mounts;
import dev.skein.proto.v1.BackupConsistency;
import dev.skein.proto.v1.MountSpec;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.Repository;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.VolumeBackupConfig;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import java.util.stream.Stream;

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
    var obstacle = obstacle(spec);
    if (!obstacle.isEmpty()) {
      throw invalid(
          "service %s can't have backups, because %s: leave the setting out, or remove it with"
              + " \"skein service update --backup-rm\"",
          spec.getName(), obstacle);
    }
  }

  /// Says why the service can't have backups, or returns "" if it can.
  public static String obstacle(ServiceSpec spec) {
    if (VolumeLocator.volumesOf(spec.getTaskTemplate()).isEmpty()
        && OutsideMount.included(spec).isEmpty()) {
      return "it mounts no named volume of its node"
          + (OutsideMount.of(spec).isEmpty()
              ? ""
              : ", and its backups include no other mount (--backup-include, or"
                  + " --backup-include-add in \"service update\")");
    }
    if (spec.getMode().hasGlobal() || spec.getMode().hasGlobalJob()) {
      return "it is global, and the managers don't record where such a service has its data";
    }
    return spec.getVolumeRoaming() && !VolumeLocator.volumesOf(spec.getTaskTemplate()).isEmpty()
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
    if (!spec.hasVolumeBackup()) {
      return List.of();
    }
    var _ = repository(state, spec.getVolumeBackup().getRepository());
    var volumes = VolumeLocator.volumesOf(spec.getTaskTemplate());
    var stack = Stacks.owner(spec);
    var conflicts =
        state.services().values().stream()
            .filter(other -> !other.getPendingDelete())
            .filter(other -> Stacks.owner(Kinds.SERVICE, other).equals(stack))
            .map(Service::getSpec)
            .filter(other -> other.hasVolumeBackup() && !other.getName().equals(spec.getName()))
            .filter(other -> !other.getVolumeBackup().equals(spec.getVolumeBackup()))
            .filter(other ->
                VolumeLocator.volumesOf(other.getTaskTemplate()).stream()
                    .anyMatch(name -> volumes.contains(name) && !name.contains(".Service.")))
            .map(other ->
                ("%s and %s mount the same volume, and have different backup settings. On one"
                        + " node only one setting applies: the first with a schedule, by name, and"
                        + " all snapshots stay")
                    .formatted(spec.getName(), other.getName()));
    return Stream.concat(conflicts, uncovered(spec).stream()).toList();
  }

  /// Returns a warning that names the service's writable mounts which a backup omits, if any.
  public static List<String> uncovered(ServiceSpec spec) {
    var names = omitted(spec, mount -> !OutsideMount.isIncluded(spec, mount.getTarget()));
    return names.isEmpty()
        ? List.of()
        : List.of(
            "the backups of %s do not cover %s: keep such data in a named volume%s"
                .formatted(
                    spec.getName(),
                    String.join(", ", names),
                    OutsideMount.of(spec).equals(OutsideMount.included(spec))
                        ? ""
                        : ", or name its target in x-skein.backup.include or with"
                            + " --backup-include (--backup-include-add in \"service update\")"));
  }

  /// Describes the service's writable mounts that checkpoints omit.
  public static List<String> omitted(ServiceSpec spec) {
    return omitted(spec, _ -> true);
  }

  private static List<String> omitted(ServiceSpec spec, Predicate<MountSpec> counts) {
    var task = spec.getTaskTemplate();
    var mounts = task.getContainerSpec().getMountsList();
    var names = new ArrayList<String>();
    for (var mount : mounts) {
      var kind = mount.getReadOnly() || !counts.test(mount) ? "" : uncoveredKind(mount, spec);
      if (!kind.isEmpty()) {
        names.add("%s (%s)".formatted(mount.getTarget(), kind));
      }
    }
    if (RuntimeKind.of(task) == RuntimeKind.VM
        && mounts.stream().noneMatch(it -> it.getTarget().equals("/"))) {
      names.add("the guest's disk, which is not kept");
    }
    return names;
  }

  private static String uncoveredKind(MountSpec mount, ServiceSpec spec) {
    if (Mounts.type(mount) == MountType.MOUNT_TYPE_BIND) {
      return "a bind of the node";
    } else if (Mounts.type(mount) != MountType.MOUNT_TYPE_VOLUME) {
      return "";
    } else if (mount.getVolumeOptions().getDriverConfig().getOptionsCount() > 0) {
      return "a volume with driver options";
    }
    // A project's backups include its anonymous volumes. In other stacks, each backup names them.
    var isCovered =
        VolumeLocator.volumesOf(spec.getTaskTemplate()).contains(mount.getSource())
            || (mount.getSource().isEmpty() && spec.containsLabels(Stacks.LABEL));
    return isCovered ? "" : "an anonymous volume";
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
