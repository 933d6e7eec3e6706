package dev.skein.manager.node;

import dev.skein.proto.v1.Node;
import dev.skein.state.ClusterState;

/// Names of nodes as users know them.
public final class NodeNames {
  private NodeNames() {}

  /// The name in the node's spec, or its hostname.
  public static String of(Node node) {
    return node.getSpec().getName().isEmpty()
        ? node.getDescription().getHostname()
        : node.getSpec().getName();
  }

  /// How a command can name the node: by its id if another node has the same name.
  public static String inCommands(ClusterState state, Node node) {
    var name = of(node);
    var namesakes = state.nodes().values().stream().filter(each -> of(each).equals(name)).count();
    return namesakes > 1 ? node.getId() : name;
  }

  /// The name of the node with this id, or the id if the state has no such node.
  public static String ofId(ClusterState state, String id) {
    var node = state.node(id);
    return node == null ? id : of(node);
  }
}
