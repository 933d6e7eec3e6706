package dev.skein.chaos.host;

import dev.skein.chaos.lab.ChaosNode;
import java.util.Optional;

/// A node as the cluster reports it.
///
/// @param name its hostname, or its id if another node has the same hostname
/// @param forbidden why faults are not allowed on the node; empty if they are
public record HostNode(
    String id, String name, String address, boolean isManager, Optional<String> forbidden)
    implements ChaosNode {

  /// Assumed: only the managers could tell otherwise, and late.
  @Override
  public boolean isRunning() {
    return true;
  }

  @Override
  public String toString() {
    return name;
  }
}
