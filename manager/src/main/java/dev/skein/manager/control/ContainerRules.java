package dev.skein.manager.control;

import static dev.skein.manager.control.Rejection.invalid;

import dev.skein.manager.plan.TaskContent;
import dev.skein.manager.template.TaskTemplates;
import dev.skein.model.ContainerSettings;
import dev.skein.model.Mounts;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.TaskSpec;
import java.util.List;
import java.util.Set;

/// Validates the mounts and settings that only containers have.
final class ContainerRules {

  private static final Set<String> NOT_FOR_PROCESSES =
      Set.of(
          "init",
          "tty",
          "open_stdin",
          "read_only",
          "mounts",
          "hosts",
          "dns_config",
          "privileges",
          "sysctls",
          "capability_add",
          "capability_drop",
          "ulimits",
          "oom_score_adj",
          "devices");

  /// The drivers that keep logs on the node, as Skein does.
  private static final Set<String> LOG_DRIVERS = Set.of("", "json-file", "local");

  private ContainerRules() {}

  /// The spec without the empty settings that Docker's clients send. They would replace tasks for
  /// nothing, and keep them from older nodes.
  static ServiceSpec withoutEmptySettings(ServiceSpec spec) {
    var tidy = spec.toBuilder();
    var task = tidy.getTaskTemplateBuilder();
    var container = task.getContainerSpecBuilder();
    if (!container.getInit()) {
      container.clearInit();
    }
    if (container.getDnsConfig().getSerializedSize() == 0) {
      container.clearDnsConfig();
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
      // Docker's other way to write "unlimited".
      task.getResourcesBuilder().getLimitsBuilder().clearPids();
    }
    if (task.getLogDriver().getSerializedSize() == 0) {
      task.clearLogDriver();
    }
    return tidy.build();
  }

  /// @throws Rejection naming the first problem
  static void check(ServiceSpec spec) throws Rejection {
    var task = spec.getTaskTemplate();
    if (TaskContent.isProcess(task)) {
      checkProcess(task);
      return;
    }
    try {
      ContainerSettings.check(task.getContainerSpec(), task.getLogDriver());
      Mounts.check(TaskTemplates.sampleMounts(spec));
    } catch (IllegalArgumentException wrong) {
      throw invalid("ContainerSpec: %s", String.valueOf(wrong.getMessage()));
    }
    for (var mount : task.getContainerSpec().getMountsList()) {
      ServiceSpecRules.checkLabels("volume", mount.getVolumeOptions().getLabelsMap());
    }
  }

  private static void checkProcess(TaskSpec task) throws Rejection {
    for (var field : task.getContainerSpec().getAllFields().keySet()) {
      if (NOT_FOR_PROCESSES.contains(field.getName())) {
        throw invalid(
            "ContainerSpec: only containers have the setting '%s': leave it out, or run an image",
            field.getName().replace('_', '-'));
      }
    }
    if (task.hasLogDriver()) {
      throw invalid("TaskSpec: only containers have log options: leave them out, or run an image");
    }
  }

  /// Settings that are stored but have no effect.
  static List<String> warnings(TaskSpec task) {
    var driver = task.getLogDriver();
    if (!LOG_DRIVERS.contains(driver.getName())) {
      return List.of(
          "the log driver "
              + driver.getName()
              + " is not available: logs stay on the nodes, for `service logs`");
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
