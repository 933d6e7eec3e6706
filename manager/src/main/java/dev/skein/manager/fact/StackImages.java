package dev.skein.manager.fact;

import dev.skein.model.ImageName;
import dev.skein.model.TaskImages;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.util.stream.Stream;

/// The images that stacks may run again.
public final class StackImages {
  private StackImages() {}

  /// The images that kept revisions name, those of mounts and seeds included.
  public static Stream<ImageName> named(ClusterState state) {
    return state.objects(Kinds.STACK_DEFINITION).values().stream()
        .flatMap(definition -> definition.getServicesList().stream())
        .flatMap(service -> TaskImages.of(service.getSpec().getTaskTemplate()).stream())
        .filter(ImageName::isValid)
        .map(ImageName::parse);
  }
}
