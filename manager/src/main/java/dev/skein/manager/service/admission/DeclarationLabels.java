package dev.skein.manager.service.admission;

import static dev.skein.manager.rpc.Rejection.invalid;

import dev.skein.manager.rpc.Rejection;
import dev.skein.model.replica.VolumeSharing;
import dev.skein.model.volume.AnonymousVolumes;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.Workload;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;

/// The service labels with which Docker's client declares what a service does with its data. Pure.
public final class DeclarationLabels {
  private static final String ROAMING = "skein.volume-roaming";
  private static final String WORKLOAD = "skein.workload";
  private static final Map<String, Workload> WORKLOADS =
      Map.of(
          "stateless", Workload.WORKLOAD_STATELESS,
          "singleton", Workload.WORKLOAD_SINGLETON,
          "clustered", Workload.WORKLOAD_CLUSTERED);

  private DeclarationLabels() {}

  /// Sets the fields that the labels stand for.
  public static ServiceSpec apply(ServiceSpec spec) {
    var declared = spec.toBuilder();
    if (spec.getLabelsOrDefault(ROAMING, "").equals("true")) {
      declared.setVolumeRoaming(true);
    }
    var workload = WORKLOADS.get(spec.getLabelsOrDefault(WORKLOAD, ""));
    if (workload != null) {
      declared.setWorkload(workload);
    }
    return declared.build();
  }

  /// Clears the fields that labels have set, so that they don't outlast these labels.
  static ServiceSpec revert(ServiceSpec spec) {
    var plain = spec.toBuilder();
    if (spec.getLabelsOrDefault(ROAMING, "").equals("true")) {
      plain.clearVolumeRoaming();
    }
    if (WORKLOADS.containsKey(spec.getLabelsOrDefault(WORKLOAD, ""))) {
      plain.clearWorkload();
    }
    return plain.build();
  }

  /// Rejects a new value that would be ignored.
  static void check(ServiceSpec before, ServiceSpec spec) throws Rejection {
    for (var label :
        List.of(ROAMING, VolumeSharing.TOGETHER_LABEL, AnonymousVolumes.DISCARD_LABEL)) {
      check(before, spec, label, List.of("true", "false"));
    }
    check(before, spec, WORKLOAD, new TreeSet<>(WORKLOADS.keySet()));
  }

  private static void check(
      ServiceSpec before, ServiceSpec spec, String label, Collection<String> allowed)
      throws Rejection {
    var value = spec.getLabelsMap().get(label);
    if (value != null
        && !allowed.contains(value)
        && !value.equals(before.getLabelsMap().get(label))) {
      throw invalid(
          "the label %s is \"%s\", but must be %s", label, value, String.join(" or ", allowed));
    }
  }
}
