package dev.skein.chaos.host;

import dev.skein.chaos.lab.ChaosNode;
import java.util.List;
import java.util.Optional;

/// A node as the cluster reports it.
///
/// @param name its hostname, or its id if another node has the same hostname
/// @param forbidden why faults are not allowed on the node; empty if they are
public record HostNode(
    String id, String name, List<String> addresses, boolean isManager, Optional<String> forbidden)
    implements ChaosNode {

  /// A node with one address.
  public HostNode(
      String id, String name, String address, boolean isManager, Optional<String> forbidden) {
    this(id, name, List.of(address), isManager, forbidden);
  }

  @Override
  public String address() {
    return addresses.getFirst();
  }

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
