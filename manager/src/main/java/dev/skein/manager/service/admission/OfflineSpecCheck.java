package dev.skein.manager.service.admission;

import dev.skein.manager.route.admission.RouteLabels;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.vm.admission.VmRules;
import dev.skein.model.service.ServiceCounts;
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
}
