package dev.skein.ingress.balance;

import java.net.InetAddress;
import org.jspecify.annotations.Nullable;

/// An open TCP connection or UDP session on a replica.
public interface Session {
  /// Leaves a removed replica. Any thread may call this; it returns at once.
  void evict(Replica replica);

  /// Hears that the replica's node is probably dead, and that another replica is ready. Any thread
  /// may call this; it returns at once.
  default void suspect(Replica replica) {}

  /// The address that chooses the replica; null lets the replicas take turns.
  default @Nullable InetAddress affinity() {
    return null;
  }
}
