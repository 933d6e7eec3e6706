package dev.skein.manager.plan.schedule;

import dev.skein.proto.v1.Node;
import java.util.List;

/// The nodes' values of the labels that services are spread over, for example `node.labels.zone`.
public final class SpreadLabels {
  private static final String NODE_LABELS = "node.labels.";
  private static final String ENGINE_LABELS = "engine.labels.";

  private SpreadLabels() {}

  /// The node's values, in the order of the labels; empty for a missing label.
  public static List<String> values(Node node, List<String> labels) {
    return labels.isEmpty() ? labels : labels.stream().map(label -> value(node, label)).toList();
  }

  private static String value(Node node, String label) {
    if (label.startsWith(NODE_LABELS)) {
      return node.getSpec().getLabelsOrDefault(label.substring(NODE_LABELS.length()), "");
    }
    if (label.startsWith(ENGINE_LABELS)) {
      return node.getDescription()
          .getEngine()
          .getLabelsOrDefault(label.substring(ENGINE_LABELS.length()), "");
    }
    return "";
  }
}
