package dev.skein.ingress.proxy;

import dev.skein.ingress.MeshConfig;
import dev.skein.ingress.PublishedPort;
import dev.skein.ingress.socket.DescriptorBudget;
import java.net.InetAddress;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// A port that the proxy can't serve. It has no socket, but its replicas drain and it has counters
/// like any other.
final class UnservedPort extends PortListener {
  private final String reason;

  UnservedPort(
      PublishedPort port,
      MeshConfig config,
      MeshLoop loop,
      DescriptorBudget descriptors,
      String reason) {
    super(port, config, loop, descriptors);
    this.reason = reason;
  }

  @Override
  String failure() {
    return reason;
  }

  @Override
  void bind(@Nullable Set<InetAddress> at) {}

  @Override
  void unbind() {}
}
