package dev.skein.worker.runtime;

import dev.skein.host.cgroup.CgroupFeature;
import dev.skein.proto.v1.VmSupport;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// The features of a runtime on this node.
///
/// @param missing why it can't run any task here now and what to do, or "" when it can
/// @param features the features that a user may request, and whether they are enforced here
/// @param vm how it runs virtual machines, or null if it runs none
public record RuntimeDescription(
    String missing, List<CgroupFeature> features, @Nullable VmSupport vm) {
  /// A runtime that runs no virtual machines.
  public RuntimeDescription(String missing, List<CgroupFeature> features) {
    this(missing, features, null);
  }

  /// Copies the list.
  public RuntimeDescription {
    features = List.copyOf(features);
  }
}
