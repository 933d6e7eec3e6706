package dev.skein.manager.stack.weakpoint;

import static dev.skein.proto.v1.WeakPointKind.WEAK_POINT_KIND_NO_BACKUP;
import static dev.skein.proto.v1.WeakPointKind.WEAK_POINT_KIND_NO_FAILOVER;
import static dev.skein.proto.v1.WeakPointKind.WEAK_POINT_KIND_NO_STANDBY;
import static dev.skein.proto.v1.Workload.WORKLOAD_CLUSTERED;
import static dev.skein.proto.v1.Workload.WORKLOAD_UNSPECIFIED;

import dev.skein.common.text.UserText;
import dev.skein.common.time.Times;
import dev.skein.manager.volume.admission.OmittedMounts;
import dev.skein.manager.volume.admission.StandbyRules;
import dev.skein.manager.volume.admission.VolumeBackupRules;
import dev.skein.manager.volume.state.BackupRepositories;
import dev.skein.manager.volume.state.OutsideMount;
import dev.skein.manager.volume.state.VolumeLocator;
import dev.skein.manager.volume.state.VolumeStandbys;
import dev.skein.model.service.Defaults;
import dev.skein.model.volume.BackupSettings;
import dev.skein.model.volume.DataMount;
import dev.skein.model.volume.StandbySettings;
import dev.skein.proto.v1.MountSpec;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.StandbyConfig;
import dev.skein.proto.v1.WeakPoint;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/// Finds what the loss of a node or of a disk costs a service's volumes. Services that share a
/// volume also share its standby and its backups.
final class VolumeWeakPoints {
  private static final int NAMES_MAX = 3;
  private static final StandbyConfig ADVISED =
      StandbyConfig.newBuilder().setEvery(Times.proto(Duration.ofSeconds(30))).build();

  private VolumeWeakPoints() {}

  static List<WeakPoint.Builder> of(ExaminedService service) {
    var found = new ArrayList<WeakPoint.Builder>();
    var written = service.writtenVolumes();
    // A service that only reads what its partners write still waits for their node.
    var needed =
        written.isEmpty() && !service.partners.isEmpty()
            ? VolumeLocator.volumesOf(service.task)
            : written;
    // A member that restarts from an older copy has forgotten what it promised the others.
    var isClustered = sharers(service).anyMatch(each -> each.getWorkload() == WORKLOAD_CLUSTERED);
    if (!needed.isEmpty() && Defaults.isReplicated(service.spec) && !isClustered) {
      var standbys = sharers(service).filter(ServiceSpec::hasStandby).toList();
      if (standbys.isEmpty()) {
        found.add(noStandby(service, needed));
      } else {
        unfinishedStandby(service, needed).ifPresent(found::add);
        if (standbys.stream().noneMatch(each -> each.getStandby().getFailover())) {
          found.add(noFailover(service, standbys.getFirst().getStandby()));
        }
      }
    }
    if (!written.isEmpty()) {
      noBackup(service, written).ifPresent(found::add);
    }
    return found;
  }

  private static Stream<ServiceSpec> sharers(ExaminedService service) {
    return Stream.concat(Stream.of(service.spec), service.partners.stream());
  }

  private static WeakPoint.Builder noStandby(ExaminedService service, List<String> volumes) {
    var point = oneCopy(service, volumes, service.nodes());
    var obstacle = StandbyRules.obstacle(service.spec);
    return obstacle == null
        ? withFailover(service, point, ADVISED)
        : point.setAdvice("The service can't have a standby, because %s.".formatted(obstacle));
  }

  private static Optional<WeakPoint.Builder> unfinishedStandby(
      ExaminedService service, List<String> volumes) {
    var exposed =
        service.homes.entrySet().stream()
            .filter(home -> home.getKey() <= Defaults.replicas(service.spec))
            .filter(home -> !hasCopy(service, home.getValue(), home.getKey()))
            .map(home -> home.getValue().node());
    var nodes = ExaminedService.hostnames(exposed);
    return nodes.isEmpty()
        ? Optional.empty()
        : Optional.of(
            oneCopy(service, volumes, nodes)
                .setAdvice(
                    "The standby has no complete copy yet. \"skein volume jobs\" shows its"
                        + " progress, and \"skein alert ls\" what holds it up."));
  }

  private static boolean hasCopy(ExaminedService service, VolumeLocator.Home home, int slot) {
    var volume = home.volume(service.state, slot);
    var standby = VolumeStandbys.best(service.state, home.node().getId(), volume);
    return standby != null && standby.hasRound();
  }

  private static WeakPoint.Builder oneCopy(
      ExaminedService service, List<String> volumes, List<String> nodes) {
    var text =
        Defaults.replicas(service.spec) > 1 && nodes.size() != 1
            ? "Each replica of %s has its only copy of %s on its node, so it is down for as long as that node is."
                .formatted(service.name, describe(volumes))
            : "%s has its only copy of %s on %s, so it is down for as long as that node is."
                .formatted(
                    service.name,
                    describe(volumes),
                    nodes.isEmpty() ? "its node" : nodes.getFirst());
    return service.weakPoint(WEAK_POINT_KIND_NO_STANDBY, text).addAllNodes(nodes);
  }

  private static WeakPoint.Builder noFailover(ExaminedService service, StandbyConfig standby) {
    var text =
        "%s has a standby, but after the loss of %s it is down until a person runs \"skein volume failover\"."
            .formatted(service.name, service.node());
    var point = service.weakPoint(WEAK_POINT_KIND_NO_FAILOVER, text).addAllNodes(service.nodes());
    return withFailover(service, point, standby);
  }

  /// The line has the whole setting, because the file may say `standby: true`.
  private static WeakPoint.Builder withFailover(
      ExaminedService service, WeakPoint.Builder point, StandbyConfig standby) {
    var keys = new ArrayList<String>();
    if (standby.hasEvery()) {
      keys.add("every: " + format(standby.getEvery()));
    }
    keys.add("failover: true");
    if (standby.hasFailoverAfter()) {
      keys.add("failover_after: " + format(standby.getFailoverAfter()));
    }
    if (standby.hasMaxAge()) {
      keys.add("max_age: " + format(standby.getMaxAge()));
    }
    if (standby.hasFreezeLimit()) {
      keys.add("freeze_limit: " + format(standby.getFreezeLimit()));
    }
    var advice =
        new StringBuilder(
            "The standby gets a copy every %s. A failover loses the writes since the last copy, even acknowledged ones."
                .formatted(format(StandbySettings.withDefaults(standby).getEvery())));
    var hasReplicas = Defaults.replicas(service.spec) > 1;
    if (hasReplicas) {
      advice.append(" Replicas that replicate their data themselves must not get a standby.");
    }
    var undeclared =
        sharers(service)
            .filter(each -> each.getWorkload() == WORKLOAD_UNSPECIFIED)
            .filter(each ->
                !DataMount.written(each.getTaskTemplate()).isEmpty() || each.equals(service.spec))
            .findFirst();
    undeclared.ifPresent(each ->
        point.setCondition(
            ("Safe only if %s %s: a member of etcd,"
                    + " Patroni or a similar cluster may never start again from an older"
                    + " copy. Set x-skein.workload: singleton if it stands alone, and"
                    + " clustered if not. A singleton is frozen while the managers have no"
                    + " quorum.")
                .formatted(
                    each.getName(),
                    hasReplicas
                        ? "is not clustered software"
                        : "does not replicate its data itself")));
    StandbyRules.warnings(service.state, service.spec.toBuilder().setStandby(standby).build())
        .forEach(warning -> advice.append(" Note that ").append(warning).append('.'));
    return point
        .addCompose(service.line("x-skein.standby", "{" + String.join(", ", keys) + "}"))
        .setAdvice(service.withSkeinsClient(advice.toString()));
  }

  private static Optional<WeakPoint.Builder> noBackup(
      ExaminedService service, List<String> written) {
    var foreign =
        service.task.getContainerSpec().getMountsList().stream()
            .filter(mount -> mount.getVolumeOptions().getDriverConfig().getOptionsCount() > 0)
            .filter(mount -> !OutsideMount.isIncluded(service.spec, mount.getTarget()))
            .map(MountSpec::getSource)
            .filter(written::contains)
            .distinct()
            .toList();
    if (!foreign.isEmpty()) {
      return Optional.of(
          withoutBackup(service, foreign)
              .setAdvice(
                  "Skein backs up a volume with driver options only if x-skein.backup.include names"
                      + " its target."));
    }
    if (sharers(service).anyMatch(each -> !each.getVolumeBackup().getSchedule().isEmpty())) {
      return Optional.empty();
    }
    var point = withoutBackup(service, written);
    var obstacle = VolumeBackupRules.obstacle(service.spec);
    if (!obstacle.isEmpty()) {
      return Optional.of(
          point.setAdvice("The service can't have backups, because %s.".formatted(obstacle)));
    }
    // A deployment is refused unless it is clear which repository takes the backups.
    var repositories = BackupRepositories.names(service.state).size();
    if (repositories != 1 && !BackupSettings.isSet(service.spec)) {
      return Optional.of(
          point.setAdvice(
              repositories == 0
                  ? "An admin adds a repository with \"skein volume repository add\". Then set a"
                      + " schedule in the file's top-level x-skein.backup."
                  : "Set a schedule and one of the cluster's repositories in the file's top-level"
                      + " x-skein.backup."));
    }
    var undeclared = OmittedMounts.undeclared(service.spec);
    if (!undeclared.isEmpty()) {
      return Optional.of(
          point.setAdvice(
              "Set a schedule in x-skein.backup, and list %s under its include or exclude."
                  .formatted(String.join(", ", undeclared))));
    }
    var key = "x-skein.backup.schedule";
    var daily = "\"0 3 * * *\"";
    point.addCompose(service.canBackUpStack() ? key + ": " + daily : service.line(key, daily));
    return Optional.of(
        point.setAdvice(
            service.withSkeinsClient(
                "All daily backups stay, unless x-skein.backup.keep limits them.")));
  }

  private static WeakPoint.Builder withoutBackup(ExaminedService service, List<String> volumes) {
    return service.weakPoint(
        WEAK_POINT_KIND_NO_BACKUP,
        "%s has no scheduled backup of %s, so data that is deleted or damaged there is lost for good."
            .formatted(service.name, describe(volumes)));
  }

  private static String describe(List<String> volumes) {
    return (volumes.size() == 1 ? "the volume " : "the volumes ")
        + UserText.some(volumes, NAMES_MAX);
  }

  private static String format(com.google.protobuf.Duration duration) {
    return TaskWeakPoints.format(Times.duration(duration));
  }
}
