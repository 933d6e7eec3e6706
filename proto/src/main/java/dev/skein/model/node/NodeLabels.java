package dev.skein.model.node;

import dev.skein.proto.v1.Node;

/// The labels of a node's spec that Skein itself reads. Only an admin can set them.
public final class NodeLabels {
  /// The worker may become a manager, which holds all secrets.
  public static final String PROMOTABLE = "skein.promotable";

  /// The manager only votes, and hands the leadership on.
  public static final String WITNESS = "skein.witness";

  private NodeLabels() {}

  public static boolean isPromotable(Node node) {
    return isSet(node, PROMOTABLE);
  }

  public static boolean isWitness(Node node) {
    return isSet(node, WITNESS);
  }

  private static boolean isSet(Node node, String label) {
    return !node.getSpec().getLabelsOrDefault(label, "false").equals("false");
  }
}
