package dev.skein.ingress.proxy;

import dev.skein.ingress.MeshConfig;
import dev.skein.ingress.PublishedPort;
import dev.skein.ingress.socket.DescriptorBudget;
import dev.skein.model.node.NodePorts;
import dev.skein.proto.v1.NodePort;
import java.net.InetAddress;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// A port that the proxy can't or must not serve. It has no socket, but its replicas drain and it
/// has counters like any other.
final class UnservedPort extends PortListener {
  private final String reason;
  private @Nullable NodePort reservation;

  UnservedPort(
      PublishedPort port,
      MeshConfig config,
      MeshLoop loop,
      DescriptorBudget descriptors,
      String reason) {
    super(port, config, loop, descriptors);
    this.reason = reason;
  }

  UnservedPort(
      PublishedPort port,
      MeshConfig config,
      MeshLoop loop,
      DescriptorBudget descriptors,
      NodePort reservation) {
    this(
        port,
        config,
        loop,
        descriptors,
        "port %s is %s".formatted(port.key(), NodePorts.reservation(reservation)));
    this.reservation = reservation;
  }

  @Override
  String failure() {
    return reason;
  }

  @Override
  @Nullable NodePort reservation() {
    return reservation;
  }

  @Override
  void bind(@Nullable Set<InetAddress> at) {}

  @Override
  void unbind() {}
}
