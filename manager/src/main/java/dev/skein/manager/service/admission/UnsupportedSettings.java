package dev.skein.manager.service.admission;

import dev.skein.common.text.LetterCase;
import dev.skein.common.text.UserText;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.manager.vm.admission.VmImageRules;
import dev.skein.model.route.LabelRoutes;
import dev.skein.model.service.Defaults;
import dev.skein.model.service.Mode;
import dev.skein.model.service.RuntimeKind;
import dev.skein.model.task.FileModes;
import dev.skein.model.task.FileReference;
import dev.skein.model.volume.Mounts;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.StackService;
import dev.skein.proto.v1.TaskSpec;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;

/// Finds the settings that ask for a behaviour which the service would not get. Adding one is
/// refused. A service that already has one keeps it, with a warning.
final class UnsupportedSettings {
  private static final Set<String> LOG_DRIVERS = Set.of("", "json-file", "local", "none");

  private UnsupportedSettings() {}

  /// Refuses the settings that are new to the service.
  ///
  /// @param before empty for a new service
  static void check(ClusterState state, ServiceSpec before, ServiceSpec spec) throws Rejection {
    var added = in(spec);
    added.removeAll(in(before));
    if (spec.getMode().getReplicated().hasReplicas()
        && spec.getMode().getReplicated().getReplicas() == 0) {
      // No task would fail, so the rest of its stack can be deployed.
      added.removeAll(volumeDrivers(spec));
    }
    if (!added.isEmpty()) {
      precedents(state, spec).forEach(other -> added.removeAll(in(other)));
    }
    if (!added.isEmpty()) {
      throw Rejection.invalid("%s", String.join("; ", added));
    }
  }

  /// The specs that a rollback of the stack may restore. A job, such as a one-off run, may also be
  /// a copy of another service of its stack.
  private static Stream<ServiceSpec> precedents(ClusterState state, ServiceSpec spec) {
    var stack = Stacks.owner(spec);
    var restorable =
        Stacks.definitions(state, stack)
            .flatMap(definition -> definition.getServicesList().stream())
            .map(StackService::getSpec)
            .filter(other -> other.getName().equals(spec.getName()));
    return stack.isEmpty() || !Mode.of(spec).isJob()
        ? restorable
        : Stream.concat(
            restorable,
            Stacks.members(state, Kinds.SERVICE, stack).values().stream().map(Service::getSpec));
  }

  /// Describes each such setting, and what to write instead.
  static List<String> in(ServiceSpec spec) {
    var found = new ArrayList<String>();
    var task = spec.getTaskTemplate();
    var container = task.getContainerSpec();
    if (!RuntimeKind.of(task).hasImage() && container.getGroupsCount() > 0) {
      found.add("a process has its user's groups: leave the groups out");
    }
    var test = container.getHealthcheck().getTestList();
    if (!test.isEmpty() && !test.getFirst().equals("NONE") && !Defaults.hasHealthcheck(container)) {
      found.add("the health check never runs: begin its test with CMD or CMD-SHELL");
    }
    var driver = task.getLogDriver().getName();
    if (!LOG_DRIVERS.contains(driver)) {
      found.add(
          ("the log driver %s is not available: leave it out, and forward logs with \"skein swarm"
                  + " update --log-forward\"")
              .formatted(UserText.oneLine(driver)));
    }
    if (VmImageRules.isUnreadable(task.getVm().getUserData())) {
      found.add("cloud-init would ignore the user data: begin it with #cloud-config or #!");
    }
    found.addAll(PlacementRules.unsatisfiable(task.getPlacement()));
    inVariables(container.getEnvList(), found);
    inModes(task, found);
    found.addAll(volumeDrivers(spec));
    inNetworks(spec, found);
    inLabels(spec, found);
    return found;
  }

  private static void inVariables(List<String> variables, List<String> found) {
    for (var variable : variables) {
      var name = variable.substring(0, Math.max(0, variable.indexOf('=')));
      if (name.endsWith(" ")) {
        found.add(
            "the name of the variable '%s ' ends in a space: write NAME=value without spaces"
                .formatted(UserText.oneLine(name.stripTrailing())));
      }
    }
  }

  private static void inModes(TaskSpec task, List<String> found) {
    for (var file : FileReference.of(task)) {
      FileModes.mistake(file.file().getMode()).ifPresent(text -> found.add(file + ": " + text));
    }
    for (var mount : task.getContainerSpec().getMountsList()) {
      FileModes.mistake(mount.getTmpfsOptions().getMode())
          .ifPresent(
              text -> found.add("tmpfs " + UserText.oneLine(mount.getTarget()) + ": " + text));
    }
  }

  private static List<String> volumeDrivers(ServiceSpec spec) {
    return spec.getTaskTemplate().getContainerSpec().getMountsList().stream()
        .map(mount -> mount.getVolumeOptions().getDriverConfig().getName())
        .filter(Mounts::isPlugin)
        .distinct()
        .map(UserText::oneLine)
        .map(driver ->
            "the volume driver "
                + driver
                + " is not available: use the driver local, which also mounts NFS and CIFS")
        .toList();
  }

  private static void inNetworks(ServiceSpec spec, List<String> found) {
    for (var network : spec.getTaskTemplate().getNetworksList()) {
      for (var alias : network.getAliasesList()) {
        if (isTemplate(alias)) {
          found.add(
              "the alias '%s' can't have placeholders: write it as the hostname"
                  .formatted(UserText.oneLine(alias)));
        }
      }
      for (var option : network.getDriverOptsMap().keySet()) {
        if (isEndpointOption(option)) {
          found.add(
              "the network option %s is not supported: leave it out, or use the service's sysctls"
                  .formatted(UserText.oneLine(option)));
        }
      }
    }
  }

  static boolean isTemplate(String alias) {
    return alias.contains("{{");
  }

  /// Whether Docker would configure the task's interface with this option of an attachment.
  static boolean isEndpointOption(String option) {
    return option.startsWith("com.docker.network.endpoint.");
  }

  private static void inLabels(ServiceSpec spec, List<String> found) {
    for (var key : new TreeMap<>(spec.getLabelsMap()).keySet()) {
      if (LetterCase.lower(key).startsWith("skein.rout") && !LabelRoutes.isKey(key)) {
        found.add(
            "the label %s makes no route: name it skein.route or skein.route.NAME"
                .formatted(UserText.oneLine(key)));
      }
    }
    if (spec.getTaskTemplate().getContainerSpec().getLabelsMap().entrySet().stream()
        .filter(label -> LabelRoutes.isKey(label.getKey()))
        .anyMatch(label -> !label.getValue().equals(spec.getLabelsMap().get(label.getKey())))) {
      found.add(
          "a container's label makes no route: give skein.route to the service, with --label"
              + " (--label-add in \"service update\") or under deploy.labels");
    }
  }
}
