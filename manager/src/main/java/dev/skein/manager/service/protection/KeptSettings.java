package dev.skein.manager.service.protection;

import static dev.skein.proto.v1.LossType.LOSS_TYPE_BACKUP;
import static dev.skein.proto.v1.LossType.LOSS_TYPE_PUBLIC_PORT;
import static dev.skein.proto.v1.LossType.LOSS_TYPE_STANDBY;

import dev.skein.manager.route.state.RoutePorts;
import dev.skein.manager.service.state.ServicePorts;
import dev.skein.manager.volume.admission.StandbyRules;
import dev.skein.manager.volume.admission.VolumeBackupRules;
import dev.skein.manager.volume.state.OutsideMount;
import dev.skein.model.network.AddressLists;
import dev.skein.model.network.Ports;
import dev.skein.model.vm.Vms;
import dev.skein.model.volume.BackupSettings;
import dev.skein.proto.v1.BackupConsistency;
import dev.skein.proto.v1.LossType;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.VolumeBackupConfig;
import java.util.Comparator;
import java.util.List;
import java.util.function.Function;
import java.util.function.Predicate;

/// The part of [Protections] for the allow lists of a service's ports, its backups, its standby and
/// its disk.
///
/// @param kept takes the names of what is kept
record KeptSettings(ServiceSpec running, Intent intent, List<Kept> kept) {
  ServiceSpec addTo(ServiceSpec wanted) {
    return withStandby(withBackups(withBackupValues(withPorts(withDisk(wanted)))));
  }

  private boolean keeps(LossType type, Predicate<ServiceSpec> hadIt) {
    return !intent.removes(type, running.getName(), hadIt);
  }

  /// A named volume takes over the default disk, so a rollback to that would boot the bare image.
  private ServiceSpec withDisk(ServiceSpec wanted) {
    var present = running.getTaskTemplate().getContainerSpec();
    var named = present.getMountsList().stream().filter(Vms::isKept).toList();
    var container = wanted.getTaskTemplate().getContainerSpec();
    if (!intent.isRollback()
        || named.isEmpty()
        || !Vms.keptVolume(container).isEmpty()
        || !Vms.keepsDisks(Service.newBuilder().setSpec(wanted).build())
        || !container.getImage().equals(present.getImage())) {
      return wanted;
    }
    kept.add(new Kept("its disk", LossType.LOSS_TYPE_DATA, "--keep-disk-rm"));
    var spec = wanted.toBuilder();
    spec.getTaskTemplateBuilder().getContainerSpecBuilder().addAllMounts(named);
    return spec.build();
  }

  private ServiceSpec withPorts(ServiceSpec wanted) {
    var ports = wanted.getEndpointSpec().getPortsList().stream().map(this::limited).toList();
    if (ports.equals(wanted.getEndpointSpec().getPortsList())) {
      return wanted;
    }
    var spec = wanted.toBuilder();
    spec.getEndpointSpecBuilder().clearPorts().addAllPorts(ports.stream().distinct().toList());
    return RoutePorts.assigned(wanted, spec.build());
  }

  private PortConfig limited(PortConfig port) {
    var same = withSameTarget(running, port);
    if (!ServicePorts.isRemote(port)
        || same.isEmpty()
        || same.stream().anyMatch(old -> !AddressLists.widens(allow(old), allow(port)))
        || !keeps(
            LOSS_TYPE_PUBLIC_PORT,
            file ->
                withSameTarget(file, port).stream()
                    .anyMatch(old -> !allow(old).equals(allow(port))))
        || (ServicePorts.isHostMode(port) && !intent.isRollback())) {
      return port;
    }
    var old = same.getFirst();
    var text = Ports.text(Ports.protocol(port), port.getTargetPort());
    var published = port.getPublishedPort() == 0 ? "" : port.getPublishedPort() + ":";
    var removal = "--publish-add " + published + text;
    kept.add(new Kept("the allow list of port " + text, LOSS_TYPE_PUBLIC_PORT, removal));
    // Only the routing mesh can enforce the list.
    var limited = port.toBuilder();
    if (ServicePorts.isHostMode(port)) {
      limited.setPublishMode(old.getPublishMode()).setPublishedPort(old.getPublishedPort());
    }
    limited.getOptionsBuilder().clearAllow().addAllAllow(allow(old));
    return limited.build();
  }

  /// The port with the same published number comes first.
  static List<PortConfig> withSameTarget(ServiceSpec spec, PortConfig port) {
    return spec.getEndpointSpec().getPortsList().stream()
        .filter(ServicePorts::isRemote)
        .filter(each -> each.getTargetPort() == port.getTargetPort())
        .filter(each -> Ports.protocol(each) == Ports.protocol(port))
        .sorted(Comparator.comparing(each -> each.getPublishedPort() != port.getPublishedPort()))
        .toList();
  }

  private static List<String> allow(PortConfig port) {
    return port.getOptions().getAllowList();
  }

  /// Keeps the settings that replace those of the wanted backups.
  private ServiceSpec withBackupValues(ServiceSpec wanted) {
    if (!hasSchedule(running) || !BackupSettings.isSet(wanted)) {
      return wanted;
    }
    var present = running.getVolumeBackup();
    var backup = wanted.getVolumeBackup().toBuilder();
    if (hasSchedule(wanted)
        && keepsValue(wanted, "schedule", it -> List.of(it.getSchedule(), it.getTimezone()))) {
      backup.setSchedule(present.getSchedule()).setTimezone(present.getTimezone());
    }
    if (keepsValue(wanted, "retention", KeptSettings::retention)) {
      backup
          .setKeepLast(present.getKeepLast())
          .setKeepDaily(present.getKeepDaily())
          .setKeepWeekly(present.getKeepWeekly())
          .setKeepMonthly(present.getKeepMonthly());
    }
    return wanted.toBuilder().setVolumeBackup(backup).build();
  }

  private boolean keepsValue(
      ServiceSpec wanted, String setting, Function<VolumeBackupConfig, ?> value) {
    var keeps =
        intent.keepsValue(
            LOSS_TYPE_BACKUP, running, wanted, spec -> value.apply(spec.getVolumeBackup()));
    if (keeps) {
      kept.add(new Kept("its backup " + setting, LOSS_TYPE_BACKUP, "--backup-rm"));
    }
    return keeps;
  }

  private static List<Integer> retention(VolumeBackupConfig backup) {
    return List.of(
        backup.getKeepLast(),
        backup.getKeepDaily(),
        backup.getKeepWeekly(),
        backup.getKeepMonthly());
  }

  private ServiceSpec withBackups(ServiceSpec wanted) {
    var present = running.getVolumeBackup();
    var keepsSchedule = !hasSchedule(wanted);
    if (!hasSchedule(running)
        || (keepsSchedule && !keeps(LOSS_TYPE_BACKUP, KeptSettings::hasSchedule))) {
      return wanted;
    }
    var spec = wanted.toBuilder();
    if (!BackupSettings.isSet(wanted)) {
      var excluded = wanted.getVolumeBackup().getExcludeList();
      spec.setVolumeBackup(
          present.toBuilder().clearInclude().clearExclude().addAllExclude(excluded));
    }
    var backup = spec.getVolumeBackupBuilder();
    if (keepsSchedule) {
      backup.setSchedule(present.getSchedule()).setTimezone(present.getTimezone());
    }
    var mounted = OutsideMount.of(wanted).stream().map(OutsideMount::target).toList();
    var paths =
        present.getIncludeList().stream()
            .filter(path -> !backup.getIncludeList().contains(path))
            .filter(path -> !OutsideMount.isExcluded(wanted, path))
            .filter(path -> mounted.contains(OutsideMount.normalized(path)))
            .filter(_ -> backup.getConsistency() != BackupConsistency.BACKUP_CONSISTENCY_STOP)
            .filter(path ->
                keeps(
                    LOSS_TYPE_BACKUP,
                    file -> file.getVolumeBackup().getIncludeList().contains(path)))
            .toList();
    backup.addAllInclude(paths);
    present.getExcludeList().stream()
        .filter(path -> mounted.contains(OutsideMount.normalized(path)))
        .filter(path ->
            !OutsideMount.isExcluded(wanted, path) && !OutsideMount.isIncluded(wanted, path))
        .filter(path ->
            keepsSchedule || keeps(LOSS_TYPE_BACKUP, file -> OutsideMount.isExcluded(file, path)))
        .forEach(backup::addExclude);
    if (!VolumeBackupRules.obstacle(spec.build()).isEmpty()
        || (VolumeBackupRules.namesData(running) && !VolumeBackupRules.namesData(spec.build()))) {
      return wanted;
    }
    if (keepsSchedule) {
      kept.add(new Kept("its backup schedule", LOSS_TYPE_BACKUP, "--backup-rm"));
    } else {
      paths.forEach(path ->
          kept.add(
              new Kept("the backups of " + path, LOSS_TYPE_BACKUP, "--backup-include-rm " + path)));
    }
    return spec.build();
  }

  private static boolean hasSchedule(ServiceSpec spec) {
    return !spec.getVolumeBackup().getSchedule().isEmpty();
  }

  private ServiceSpec withStandby(ServiceSpec wanted) {
    var present = running.getStandby();
    if (!running.hasStandby() || StandbyRules.obstacle(wanted) != null) {
      return wanted;
    }
    if (!wanted.hasStandby() && keeps(LOSS_TYPE_STANDBY, ServiceSpec::hasStandby)) {
      kept.add(new Kept("its standby", LOSS_TYPE_STANDBY, "--standby=false"));
      return wanted.toBuilder().setStandby(present).build();
    }
    if (wanted.hasStandby()
        && present.getFailover()
        && !wanted.getStandby().getFailover()
        && keeps(LOSS_TYPE_STANDBY, file -> file.getStandby().getFailover())) {
      kept.add(new Kept("its automatic failover", LOSS_TYPE_STANDBY, "--standby-failover=false"));
      var standby = wanted.getStandby().toBuilder().setFailover(true);
      if (present.hasFailoverAfter()) {
        standby.setFailoverAfter(present.getFailoverAfter());
      }
      return wanted.toBuilder().setStandby(standby).build();
    }
    return wanted;
  }
}
