package dev.skein.worker.transfer;

import java.net.InetSocketAddress;
import java.time.InstantSource;
import java.util.function.LongSupplier;

/// The settings and dependencies of a node's transfers.
///
/// @param address where the node listens once it has blobs; if the port is taken, it uses a free
///   one
/// @param bytesPerSecond limits all that the node sends; 0 for no limit
/// @param wallClock the clock that dates files
/// @param nanoTime a monotonic clock in nanoseconds
public record TransferConfig(
    InetSocketAddress address,
    long bytesPerSecond,
    PeerTls tls,
    InstantSource wallClock,
    LongSupplier nanoTime) {
  /// Docker Swarm's port for gossip, which its users have open between all nodes.
  public static final int DEFAULT_PORT = 7946;
}
