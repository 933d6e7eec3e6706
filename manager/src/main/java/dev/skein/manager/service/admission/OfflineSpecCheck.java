package dev.skein.manager.service.admission;

import dev.skein.manager.route.admission.RouteLabels;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.vm.admission.VmRules;
import dev.skein.manager.volume.admission.VolumeBackupRules;
import dev.skein.manager.volume.state.OutsideMount;
import dev.skein.model.service.ServiceCounts;
import dev.skein.model.volume.DataMount;
import dev.skein.proto.v1.MountSpec;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.VmSpec;
import java.util.Optional;

/// Checks the rules that need no cluster, for a client that can tell its user the line of a
/// mistake.
public final class OfflineSpecCheck {
  /// A secret's data must be smaller than this.
  public static final int SECRET_BYTES = 500 << 10;

  /// A config's data must be smaller than this.
  public static final int CONFIG_BYTES = 1_000 << 10;

  /// Maximum number of services in a stack.
  public static final int STACK_SERVICES = 500;

  private OfflineSpecCheck() {}

  /// Returns the first reason for which managers would refuse a spec.
  public static Optional<String> problem(ServiceSpec spec) {
    return problemOf(() ->
        ServiceSpecRules.check(
            RouteLabels.expected(ServiceSpec.getDefaultInstance(), tidied(spec))));
  }

  /// Returns the first reason for which managers would refuse some settings of a VM.
  public static Optional<String> problem(VmSpec vm) {
    return problemOf(() -> VmRules.check(vm));
  }

  /// Returns the first reason for which managers would refuse a VM's disk.
  public static Optional<String> problem(MountSpec disk) {
    return problemOf(() -> VmRules.checkDisk(disk));
  }

  private static Optional<String> problemOf(Rejection.Check check) {
    try {
      check.run();
      return Optional.empty();
    } catch (Rejection refused) {
      return Optional.of(refused.getMessage());
    }
  }

  /// Returns a service's spec as it is stored, except that its networks have no ids yet.
  public static ServiceSpec tidied(ServiceSpec spec) {
    return ContainerRules.withoutEmptySettings(ServiceCounts.filled(spec));
  }

  /// Says why the service can't have backups, or returns "" if it can.
  public static String backupObstacle(ServiceSpec spec) {
    return VolumeBackupRules.obstacle(spec);
  }

  /// Whether the target is that of a mount which backups must include or exclude, and the spec does
  /// neither.
  public static boolean isUndeclaredMount(ServiceSpec spec, String target) {
    return !OutsideMount.isIncluded(spec, target)
        && !OutsideMount.isExcluded(spec, target)
        && OutsideMount.of(spec).stream()
            .anyMatch(mount -> mount.target().equals(OutsideMount.normalized(target)));
  }

  /// Whether the service writes to a lasting mount that its backups don't exclude.
  public static boolean needsBackups(ServiceSpec spec) {
    return DataMount.written(spec.getTaskTemplate()).stream()
        .anyMatch(mount -> !OutsideMount.isExcluded(spec, mount.spec().getTarget()));
  }
}
