package dev.skein.model.replica;

import dev.skein.model.service.Defaults;
import dev.skein.model.service.Mode;
import dev.skein.model.volume.DataMount;
import dev.skein.proto.v1.PublishMode;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.Workload;

/// What a spec declares about the replicas that write to one of its mounts.
public enum VolumeSharing {
  /// A template gives each slot its own files.
  PER_SLOT,
  /// Each node has its own files, and the scheduler gives them to one replica only.
  PER_NODE,
  /// The replicas may write to the same files.
  SHARED,
  /// The spec doesn't say.
  UNDECLARED;

  /// The service label that stands for `volume_together`, for clients that lack that field.
  public static final String TOGETHER_LABEL = "skein.volume-together";

  /// Reads the spec's declaration for a writable mount.
  ///
  /// @param isShare whether all nodes have the same files there, so that placement separates
  ///   nothing
  public static VolumeSharing of(ServiceSpec spec, DataMount mount, boolean isShare) {
    if (mount.isPerSlot()) {
      return PER_SLOT;
    }
    if (isTogether(spec)) {
      return SHARED;
    }
    // Stateless replicas tolerate other writers, but that doesn't say where a named volume belongs.
    var isLocalVolume = mount.storage() == DataMount.Storage.NODE_VOLUME && !isShare;
    if (spec.getWorkload() == Workload.WORKLOAD_STATELESS
        && (!isLocalVolume || spec.getVolumeRoaming())) {
      return SHARED;
    }
    return !isShare && (spreads(spec) || Mode.of(spec).isPerNode() || mount.isPerNode())
        ? PER_NODE
        : UNDECLARED;
  }

  /// Whether the replicas are declared to share their volumes. Members of a cluster never do.
  public static boolean isTogether(ServiceSpec spec) {
    return (spec.getVolumeTogether() || spec.getLabelsOrDefault(TOGETHER_LABEL, "").equals("true"))
        && spec.getWorkload() != Workload.WORKLOAD_CLUSTERED;
  }

  /// Whether the service asks for its replicas to be on different nodes.
  public static boolean spreads(ServiceSpec spec) {
    var placement = spec.getTaskTemplate().getPlacement();
    return spec.getWorkload() == Workload.WORKLOAD_CLUSTERED
        || placement.getMaxReplicas() > 0
        || placement.getPreferencesCount() > 0
        || spec.getEndpointSpec().getPortsList().stream()
            .anyMatch(port ->
                port.getPublishMode() == PublishMode.PUBLISH_MODE_HOST
                    && port.getPublishedPort() != 0);
  }

  /// Returns the most slots that the service can have; `Long.MAX_VALUE` for one on every node.
  public static long maxSlots(ServiceSpec spec) {
    return switch (Mode.of(spec)) {
      case REPLICATED ->
          spec.hasAutoscale() ? spec.getAutoscale().getMax() : Defaults.replicas(spec);
      case REPLICATED_JOB -> Defaults.totalCompletions(spec);
      case GLOBAL, GLOBAL_JOB -> Long.MAX_VALUE;
    };
  }

  /// Whether the files may have several writers: by declaration, or because the service was
  /// admitted with several replicas.
  public boolean allowsSeveralWriters(ServiceSpec spec) {
    return this == SHARED || (this == UNDECLARED && maxSlots(spec) > 1);
  }
}
