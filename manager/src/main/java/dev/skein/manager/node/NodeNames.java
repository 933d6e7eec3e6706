package dev.skein.manager.node;

import dev.skein.proto.v1.Node;

/// Names of nodes as users know them.
public final class NodeNames {
  private NodeNames() {}

  /// The name in the node's spec, or its hostname.
  public static String of(Node node) {
    return node.getSpec().getName().isEmpty()
        ? node.getDescription().getHostname()
        : node.getSpec().getName();
  }
}
