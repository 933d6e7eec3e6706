package dev.skein.ingress.balance;

import dev.skein.ingress.Endpoint;
import java.net.InetSocketAddress;
import java.util.HashSet;
import java.util.Set;

/// One endpoint behind one port. Its [EndpointPool]'s monitor guards the mutable fields.
public final class Replica {
  /// Where the replica listens.
  public final InetSocketAddress address;

  public final String taskId;

  final TaskConnections load;
  final Set<ReplicaSession> sessions = new HashSet<>();

  final ResponseTimes times = new ResponseTimes();
  final ErrorRate errors = new ErrorRate();
  Endpoint endpoint;
  boolean lost;
  int failures;
  long avoidUntilNanos;

  /// How many of the pool's successful responses don't show that others do better than this
  /// replica: its own, and all before its error rate became high or was last compared.
  long successesIgnored;

  Replica(Endpoint endpoint, TaskConnections load) {
    this.endpoint = endpoint;
    this.address = endpoint.address();
    this.taskId = endpoint.taskId();
    this.load = load;
  }

  boolean ready() {
    return endpoint.ready();
  }

  boolean avoided(long nowNanos) {
    return lost || (failures > 0 && avoidUntilNanos - nowNanos > 0);
  }

  @Override
  public String toString() {
    return endpoint.toString();
  }
}
