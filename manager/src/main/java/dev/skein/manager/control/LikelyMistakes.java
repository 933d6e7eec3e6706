package dev.skein.manager.control;

import dev.skein.model.FileReference;
import dev.skein.model.Mode;
import dev.skein.model.Mounts;
import dev.skein.proto.v1.FailureAction;
import dev.skein.proto.v1.ServiceSpec;
import java.util.ArrayList;
import java.util.List;

/// Settings that probably don't do what the user means. Docker accepts them and stack files have
/// them, so they get a warning instead of a refusal.
final class LikelyMistakes {
  private LikelyMistakes() {}

  static List<String> in(ServiceSpec spec) {
    var warnings = new ArrayList<String>();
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
    var test = task.getContainerSpec().getHealthcheck().getTestList();
    if (test.size() > 2 && test.getFirst().equals("CMD-SHELL")) {
      warnings.add(
          "the health check runs only the first text after CMD-SHELL: write one line, or use CMD");
    }
    for (var file : FileReference.of(task)) {
      if (file.file().getMode() > file.mode()) {
        warnings.add(
            "%s gets the mode 0%o: write modes with a leading 0".formatted(file, file.mode()));
      }
    }
    for (var mount : task.getContainerSpec().getMountsList()) {
      var driver = mount.getVolumeOptions().getDriverConfig().getName();
      if (Mounts.isPlugin(driver)) {
        warnings.add(
            "volume driver '%s' is not supported: there are no plugins, so nodes can't create the volume"
                .formatted(driver));
      }
    }
    return warnings;
  }

  private static boolean isBelow(long limit, long reservation) {
    return limit != 0 && limit < reservation;
  }
}
