package dev.skein.model.node;

import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeAilment;
import dev.skein.proto.v1.NodeCondition;
import dev.skein.proto.v1.NodePart;
import java.util.List;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Says what a node's conditions mean for its tasks. Pure.
public final class NodeConditions {
  private NodeConditions() {}

  /// Whether the node gets only the tasks that no healthy node can take.
  public static boolean isSick(Node node) {
    return node.getConditionsCount() > 0
        && node.getConditionsList().stream().anyMatch(NodeConditions::makesSick);
  }

  /// Whether this condition alone makes [#isSick] true. A proxy serves the replicas of all nodes,
  /// so its failure says nothing about the node's own.
  public static boolean makesSick(NodeCondition condition) {
    return condition.getType() != NodePart.NODE_PART_PROXY;
  }

  /// Whether the node's new tasks fail, wait or serve nobody.
  public static boolean failsStarts(Node node) {
    return failsReplicas(node)
        || has(
            node,
            each ->
                each.getType() == NodePart.NODE_PART_DISK
                    || each.getType() == NodePart.NODE_PART_RUNTIME);
  }

  /// Whether the node's running replicas serve nobody, or will soon stop serving. A full disk does
  /// not count, because the replica that has filled it would fill the next node's too.
  public static boolean failsReplicas(Node node) {
    return has(node, NodeConditions::failsReplicas);
  }

  /// Whether this condition alone makes [#failsReplicas(Node)] true.
  public static boolean failsReplicas(NodeCondition condition) {
    return condition.getType() == NodePart.NODE_PART_DISK
        ? condition.getReason() != NodeAilment.NODE_AILMENT_FULL
        : condition.getType() == NodePart.NODE_PART_REACH
            && condition.getReason() == NodeAilment.NODE_AILMENT_FAILS;
  }

  /// Whether the node may be unable to stop a task, and to report that it has.
  public static boolean failsStops(Node node) {
    return has(
        node,
        each ->
            each.getType() == NodePart.NODE_PART_RUNTIME
                || (each.getReason() == NodeAilment.NODE_AILMENT_HANGS && !each.getSecondDisk()));
  }

  /// Returns the condition that the node's disk is full, or null.
  public static @Nullable NodeCondition fullDisk(Node node) {
    return acute(node).stream()
        .filter(each -> each.getReason() == NodeAilment.NODE_AILMENT_FULL)
        .findFirst()
        .orElse(null);
  }

  /// The conditions whose causes are still there.
  public static List<NodeCondition> acute(Node node) {
    return node.getConditionsList().stream().filter(each -> !each.hasUntil()).toList();
  }

  private static boolean has(Node node, Predicate<NodeCondition> test) {
    return node.getConditionsCount() > 0 && acute(node).stream().anyMatch(test);
  }

  /// The conditions' messages as one clause.
  public static String text(List<NodeCondition> conditions) {
    return conditions.stream().map(NodeCondition::getMessage).collect(Collectors.joining(", and "));
  }

  public static NodeCondition of(NodePart part, NodeAilment ailment, String message) {
    return NodeCondition.newBuilder().setType(part).setReason(ailment).setMessage(message).build();
  }
}
