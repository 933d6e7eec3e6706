package dev.skein.manager.service.admission;

import dev.skein.model.network.Networks;
import dev.skein.model.service.Mode;
import dev.skein.model.service.RuntimeKind;
import dev.skein.model.task.FileModes;
import dev.skein.model.task.FileReference;
import dev.skein.model.volume.Mounts;
import dev.skein.proto.v1.ContainerSpec;
import dev.skein.proto.v1.FailureAction;
import dev.skein.proto.v1.NetworkAttachmentConfig;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.TaskSpec;
import java.util.ArrayList;
import java.util.List;

/// Warns about settings that probably don't do what the user means, but do no harm, and about the
/// [UnsupportedSettings] that a service already has.
final class SpecWarnings {
  private SpecWarnings() {}

  static List<String> in(ServiceSpec spec) {
    var warnings = new ArrayList<>(UnsupportedSettings.in(spec));
    var task = spec.getTaskTemplate();
    var limits = task.getResources().getLimits();
    var reserved = task.getResources().getReservations();
    if (isBelow(limits.getNanoCpus(), reserved.getNanoCpus())
        || isBelow(limits.getMemoryBytes(), reserved.getMemoryBytes())) {
      warnings.add("a limit is below its reservation: tasks reserve more than they can use");
    }
    if (task.getPlacement().getMaxReplicas() > 0 && Mode.of(spec).isPerNode()) {
      warnings.add("replicas-max-per-node is needless: a global service has one task on each node");
    }
    if (spec.getRollbackConfig().getFailureAction() == FailureAction.FAILURE_ACTION_ROLLBACK) {
      warnings.add("a rollback that fails is paused, not rolled back");
    }
    if (!RuntimeKind.of(task).hasImage() && !task.getContainerSpec().getHostname().isEmpty()) {
      warnings.add("the hostname is only a DNS name: a process has its node's host name");
    }
    inHealthcheck(task.getContainerSpec(), warnings);
    inFiles(task, warnings);
    warnings.addAll(WorkloadRules.warnings(spec));
    inAliases(spec.getAliasesList(), warnings);
    task.getNetworksList().forEach(network -> inNetwork(network, warnings));
    return warnings;
  }

  private static void inHealthcheck(ContainerSpec container, List<String> warnings) {
    var test = container.getHealthcheck().getTestList();
    if (test.size() > 2 && test.getFirst().equals("CMD-SHELL")) {
      warnings.add(
          "the health check runs only the first text after CMD-SHELL: write one line, or use CMD");
    }
  }

  private static void inAliases(List<String> aliases, List<String> warnings) {
    for (var alias : aliases) {
      if (!Networks.isName(alias)) {
        warnings.add("the alias '" + alias + "' has no effect: it is no DNS name");
      }
    }
  }

  private static void inNetwork(NetworkAttachmentConfig network, List<String> warnings) {
    inAliases(
        network.getAliasesList().stream()
            .filter(alias -> !UnsupportedSettings.isTemplate(alias))
            .toList(),
        warnings);
    for (var option : network.getDriverOptsMap().keySet()) {
      if (!UnsupportedSettings.isEndpointOption(option)) {
        warnings.add("the network option " + option + " has no effect");
      }
    }
  }

  private static void inFiles(TaskSpec task, List<String> warnings) {
    for (var file : FileReference.of(task)) {
      if (file.file().getMode() > file.mode()
          && FileModes.mistake(file.file().getMode()).isEmpty()) {
        warnings.add(
            "%s gets the mode 0%o: write modes with a leading 0".formatted(file, file.mode()));
      }
    }
    for (var mount : task.getContainerSpec().getMountsList()) {

      if (Mounts.isDockersData(mount.getSource())) {
        warnings.add(
            mount.getSource() + " has no files or logs of Skein's containers: use the socket");
      }
    }
  }

  private static boolean isBelow(long limit, long reservation) {
    return limit != 0 && limit < reservation;
  }
}
