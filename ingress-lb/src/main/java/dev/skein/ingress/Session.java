package dev.skein.ingress;

/// An open TCP connection or UDP session on a replica.
interface Session {
  /// Leaves a removed replica. Any thread may call this; it returns at once.
  void evict(Replica replica);
}
