package dev.skein.ingress.proxy;

import dev.skein.ingress.MeshConfig;
import dev.skein.ingress.PublishedPort;

/// A port whose protocol the proxy does not speak. It has no socket, but its replicas drain and
/// it has counters like any other.
final class KernelPort extends PortListener {
  KernelPort(PublishedPort port, MeshConfig config, MeshLoop loop, DescriptorBudget descriptors) {
    super(port, config, loop, descriptors);
  }

  @Override
  String failure() {
    return "only the kernel's mesh carries "
        + key.protocolName()
        + ": it needs root, nftables, conntrack and a node with an IPv4 network of its own (locally"
        + " \"skein dev up --isolated\")";
  }

  @Override
  void bind() {}

  @Override
  void unbind() {}

  @Override
  void endHeld() {}
}
