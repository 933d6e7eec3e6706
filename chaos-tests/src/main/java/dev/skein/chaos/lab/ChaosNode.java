package dev.skein.chaos.lab;

import java.io.IOException;
import java.util.List;
import java.util.Optional;

/// A node of a cluster in an experiment.
public interface ChaosNode {

  /// The node's name in experiments.
  String name();

  /// The node's id in the cluster; its name if the id is unknown.
  default String id() {
    return name();
  }

  /// The node's address for other nodes.
  String address();

  /// The node's address, and the one for its overlay networks if that differs.
  default List<String> addresses() {
    return List.of(address());
  }

  /// Whether the node started as a manager.
  boolean isManager();

  /// Whether the daemon runs, as far as is known.
  boolean isRunning() throws IOException;

  /// Why faults are not allowed on the node, and how to allow them; empty if they are.
  default Optional<String> forbidden() {
    return Optional.empty();
  }
}
