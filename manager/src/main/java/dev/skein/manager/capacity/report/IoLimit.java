package dev.skein.manager.capacity.report;

import dev.skein.common.text.Quantity;
import dev.skein.manager.node.NodeNames;
import dev.skein.proto.v1.Node;
import java.util.Optional;

/// The throughput of a node's disks and links. No node measures it, so it comes from a label or
/// else from a reference rate.
enum IoLimit {
  DISK("disk-rate", 200L << 20),
  NETWORK("network-rate", 125_000_000);

  private final String label;
  private final long reference;

  IoLimit(String label, long reference) {
    this.label = label;
    this.reference = reference;
  }

  /// Returns the node's limit in bytes per second.
  long of(Node node) {
    var stated = stated(node);
    return stated > 0 ? stated : reference;
  }

  Optional<String> warning(Node node) {
    return stated(node) > 0
        ? Optional.empty()
        : Optional.of(
            "the label %s of node %s is ignored: give bytes per second, such as 500m"
                .formatted(label, NodeNames.of(node)));
  }

  private long stated(Node node) {
    var text = node.getSpec().getLabelsMap().get(label);
    try {
      return text == null ? reference : Quantity.bytes(text);
    } catch (IllegalArgumentException e) {
      return 0;
    }
  }
}
