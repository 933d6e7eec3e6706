package dev.skein.worker.runtime.container;

import dev.skein.model.service.RuntimeKind;
import dev.skein.proto.v1.Capability;

/// Tries containerd for a node that has no runtime yet.
public final class ContainerdCheck {
  private ContainerdCheck() {}

  /// Whether this machine could run containers. Blocks for some seconds at most.
  public static Capability capability() {
    try (var engine =
        new ContainerdContainers(ContainerRuntimeConfig.usualSockets(), "skein", _ -> {})) {
      var missing = engine.missing();
      return Capability.newBuilder()
          .setName(RuntimeKind.CONTAINER.id())
          .setAvailable(missing.isEmpty())
          .setReason(missing)
          .build();
    }
  }
}
