package dev.skein.ingress.proxy;

import dev.skein.ingress.MeshConfig;
import dev.skein.ingress.PublishedPort;
import dev.skein.ingress.socket.DescriptorBudget;
import java.net.InetAddress;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// A port that the proxy can't or must not serve. It has no socket, but its replicas drain and it
/// has counters like any other.
final class UnservedPort extends PortListener {
  private final @Nullable String reason;

  /// @param reason null for a reserved port
  UnservedPort(
      PublishedPort port,
      MeshConfig config,
      MeshLoop loop,
      DescriptorBudget descriptors,
      @Nullable String reason) {
    super(port, config, loop, descriptors);
    this.reason = reason;
  }

  @Override
  String failure() {
    return reason == null ? "port %s is reserved".formatted(key) : reason;
  }

  @Override
  boolean isReserved() {
    return reason == null;
  }

  @Override
  void bind(@Nullable Set<InetAddress> at) {}

  @Override
  void unbind() {}
}
