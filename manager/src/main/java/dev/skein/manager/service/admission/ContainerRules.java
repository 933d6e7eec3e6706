package dev.skein.manager.service.admission;

import static dev.skein.manager.rpc.Rejection.invalid;

import dev.skein.manager.mutation.SpecLimits;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.service.state.TemplateExpander;
import dev.skein.manager.vm.admission.VmRules;
import dev.skein.model.container.ContainerSettingRules;
import dev.skein.model.network.Ports;
import dev.skein.model.service.RuntimeKind;
import dev.skein.model.vm.Vms;
import dev.skein.model.volume.Mounts;
import dev.skein.proto.v1.ContainerSpec;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.TaskSpec;
import java.net.InetAddress;
import java.util.List;

/// Validates the mounts and settings that only containers have.
public final class ContainerRules {

  /// The drivers that keep logs on the node, as Skein does.

  private ContainerRules() {}

  /// Returns the spec without the empty settings that Docker's clients send. These would replace
  /// tasks for nothing.
  public static ServiceSpec withoutEmptySettings(ServiceSpec spec) {
    var tidy = spec.toBuilder();
    var task = tidy.getTaskTemplateBuilder();
    var container = task.getContainerSpecBuilder();
    if (!container.getInit()) {
      container.clearInit();
    }
    ContainerSettingRules.normalizeAddresses(container);
    if (container.getDnsConfig().getSerializedSize() == 0) {
      container.clearDnsConfig();
    }
    if (container.hasPrivileges() && !container.getPrivileges().getSelinuxContext().getDisable()) {
      container.getPrivilegesBuilder().clearSelinuxContext();
    }
    if (container.getPrivileges().getSerializedSize() == 0) {
      container.clearPrivileges();
    }
    for (var mount : container.getMountsBuilderList()) {
      if (mount.hasVolumeOptions()
          && mount.getVolumeOptions().getDriverConfig().getSerializedSize() == 0) {
        mount.getVolumeOptionsBuilder().clearDriverConfig();
      }
    }
    if (task.getResources().getLimits().getPids() == -1) {
      // This is Docker's other way to write "unlimited".
      task.getResourcesBuilder().getLimitsBuilder().clearPids();
    }
    if (task.getLogDriver().getSerializedSize() == 0) {
      task.clearLogDriver();
    }
    var ports = spec.getEndpointSpec().getPortsList();
    if (ports.stream().anyMatch(ContainerRules::isWildcard)) {
      // Files often list a port once for each IP version.
      var plain =
          ports.stream()
              .map(port -> isWildcard(port) ? port.toBuilder().clearHostAddr().build() : port);
      tidy.getEndpointSpecBuilder().clearPorts().addAllPorts(plain.distinct().toList());
    }
    return tidy.build();
  }

  private static boolean isWildcard(PortConfig port) {
    return Ports.address(port).filter(InetAddress::isAnyLocalAddress).isPresent();
  }

  /// @throws Rejection naming the first problem
  static void check(ServiceSpec spec) throws Rejection {
    var task = spec.getTaskTemplate();
    var runtime = RuntimeKind.of(task);
    switch (runtime) {
      case CONTAINER -> checkContainer(spec);
      case VM -> VmRules.check(spec);
      case PROCESS -> checkProcess(task.getContainerSpec());
      // This case makes the compiler require a case for each runtime.
      case null -> throw new AssertionError();
    }
    if (runtime != RuntimeKind.VM) {
      VmRules.refuse(task);
    }
    if (task.hasLogDriver() && !runtime.has(RuntimeKind.Trait.LOG_OPTIONS)) {
      throw invalid("TaskSpec: only containers have log options: leave them out, or run an image");
    }
  }

  private static void checkContainer(ServiceSpec spec) throws Rejection {
    var task = spec.getTaskTemplate();
    try {
      ContainerSettingRules.check(task.getContainerSpec(), task.getLogDriver());
      Mounts.check(Vms.withoutRoot(task.getContainerSpec(), TemplateExpander.sampleMounts(spec)));
      if (Vms.keepsRoot(task.getContainerSpec())) {
        VmRules.checkRoot(spec);
      }
    } catch (IllegalArgumentException wrong) {
      throw invalid("ContainerSpec: %s", String.valueOf(wrong.getMessage()));
    }
    for (var mount : task.getContainerSpec().getMountsList()) {
      SpecLimits.checkLabels("volume", mount.getVolumeOptions().getLabelsMap());
    }
  }

  private static void checkProcess(ContainerSpec spec) throws Rejection {
    refuseForProcess("init", spec.hasInit());
    refuseForProcess("tty", spec.getTty());
    refuseForProcess("open-stdin", spec.getOpenStdin());
    refuseForProcess("read-only", spec.getReadOnly());
    refuseForProcess("mounts", spec.getMountsCount() > 0);
    refuseForProcess("hosts", spec.getHostsCount() > 0);
    refuseForProcess("dns-config", spec.hasDnsConfig());
    refuseForProcess("privileges", spec.hasPrivileges());
    refuseForProcess("sysctls", spec.getSysctlsCount() > 0);
    refuseForProcess("capability-add", spec.getCapabilityAddCount() > 0);
    refuseForProcess("capability-drop", spec.getCapabilityDropCount() > 0);
    refuseForProcess("ulimits", spec.getUlimitsCount() > 0);
    refuseForProcess("oom-score-adj", spec.getOomScoreAdj() != 0);
    if (spec.hasUmask()) {
      throw invalid(
          "ContainerSpec: only containers have the setting 'umask': set it in the command, as in"
              + " sh -c 'umask 027; exec PROGRAM'");
    }
    refuseForProcess("devices", spec.getDevicesCount() > 0);
    refuseForProcess("privileged", spec.getPrivileged());
    refuseForProcess("system", spec.getSystem());
    refuseForProcess("pid", spec.getHostPid());
    refuseForProcess("shm-size", spec.getShmSize() != 0);
  }

  private static void refuseForProcess(String setting, boolean given) throws Rejection {
    if (given) {
      throw invalid(
          "ContainerSpec: only containers have the setting '%s': leave it out, or run an image",
          setting);
    }
  }

  /// Returns warnings about settings that are stored but have no effect.
  static List<String> warnings(TaskSpec task) {
    var driver = task.getLogDriver();
    if (driver.getName().equals("none")) {
      return List.of("with the log driver none, logs still stay on the nodes, for `service logs`");
    }
    if (driver.getOptionsCount() == 0) {
      return List.of();
    }
    var idle =
        driver.getOptionsMap().keySet().stream()
            .filter(key -> !key.equals("max-size") && !key.equals("max-file"))
            .sorted()
            .toList();
    return idle.isEmpty()
        ? List.of()
        : List.of("these log options have no effect: " + String.join(", ", idle));
  }
}
