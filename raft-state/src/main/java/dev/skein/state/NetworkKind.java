package dev.skein.state;

import dev.skein.proto.v1.Network;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// A network being removed gives up its name, and stays until its last task has stopped.

final class NetworkKind extends Kind<Network> {
  NetworkKind() {
    super(Network.getDefaultInstance(), Limits.NETWORKS);
  }

  @Override
  public @Nullable String name(Network network) {
    return network.getPendingDelete() ? null : network.getSpec().getName();
  }

  @Override
  public Map<String, String> labels(Network network) {
    return network.getSpec().getLabelsMap();
  }
}
