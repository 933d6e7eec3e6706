package dev.skein.manager.service.admission;

import static dev.skein.manager.rpc.Rejection.invalid;

import dev.skein.manager.rpc.Rejection;
import dev.skein.model.replica.ReplicaTraits;
import dev.skein.model.replica.ReplicaTraits.Trait;
import dev.skein.model.service.Mode;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.Workload;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;

/// Checks that a declared workload fits the rest of a spec.
final class WorkloadRules {
  private static final Pattern GROUP = Pattern.compile("[a-zA-Z0-9][a-zA-Z0-9_.-]{0,62}");

  private WorkloadRules() {}

  static void check(ServiceSpec spec) throws Rejection {
    var isClustered = spec.getWorkload() == Workload.WORKLOAD_CLUSTERED;
    if (isClustered && Mode.of(spec).isJob()) {
      throw invalid("a job can't have the workload clustered, because its tasks are meant to exit");
    }
    if (isClustered && Mode.of(spec).isPerNode()) {
      throw invalid(
          "a global service can't have the workload clustered, because a drain would remove a"
              + " member; use a replicated service with --replicas-max-per-node 1");
    }
    if (spec.getWorkloadGroup().isEmpty()) {
      return;
    }
    if (!isClustered) {
      throw invalid("a workload group needs the workload clustered");
    }
    if (!GROUP.matcher(spec.getWorkloadGroup()).matches()) {
      throw invalid(
          "a workload group has up to 63 letters, digits, dots, hyphens and underscores, and"
              + " starts with a letter or digit");
    }
  }

  static List<String> warnings(ServiceSpec spec) {
    var warnings = new ArrayList<String>();
    var traits = ReplicaTraits.of(spec);
    if (spec.getWorkload() == Workload.WORKLOAD_STATELESS && traits.isPinned()) {
      warnings.add(
          ("the workload is stateless, but each replica %s and stays there; if that is only a"
                  + " cache, add --volume-roaming")
              .formatted(traits.describe(Trait.PINNED_DATA)));
    }
    return warnings;
  }
}
