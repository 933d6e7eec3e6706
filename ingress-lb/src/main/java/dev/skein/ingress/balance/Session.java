package dev.skein.ingress.balance;

import java.net.InetAddress;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/// An open TCP connection or UDP session on a replica.
public interface Session {
  /// Leaves a removed replica. Any thread may call this; it returns at once.
  void evict(Replica replica);

  /// Hears that the replica's task has migrated. An established TCP connection goes on through the
  /// old address. Any thread may call this; it returns at once.
  default void moved(Replica replica) {}

  /// Hears that the replica's node is probably dead, and that another replica is ready. Any thread
  /// may call this; it returns at once.
  default void suspect(Replica replica) {}

  /// Whether the session wants this task while it is ready; null if it wants none in particular.
  default @Nullable Predicate<String> preferred() {
    return null;
  }

  /// The address that chooses the replica; null lets the replicas take turns.
  default @Nullable InetAddress affinity() {
    return null;
  }
}
