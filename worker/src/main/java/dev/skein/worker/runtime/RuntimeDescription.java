package dev.skein.worker.runtime;

import dev.skein.host.cgroup.Feature;
import java.util.List;

/// The features of a runtime on this node.
///
/// @param missing why it can't run any task here now and what to do, or "" when it can
/// @param features the features that a user may request, and whether they are enforced here
public record RuntimeDescription(String missing, List<Feature> features) {

  /// Copies the list.
  public RuntimeDescription {
    features = List.copyOf(features);
  }

  /// The feature's entry. Throws [IllegalArgumentException] for an unknown name.
  public Feature feature(String name) {
    return features.stream()
        .filter(feature -> feature.name().equals(name))
        .findFirst()
        .orElseThrow(() -> new IllegalArgumentException("no runtime feature \"" + name + "\""));
  }
}
