package dev.skein.ingress;

import dev.skein.metrics.LatencyHistogram;
import java.util.List;

/// Counters of every published port since this process opened it.
///
/// @param ports one entry for each port, in no particular order
public record MeshStats(List<Port> ports) {
  /// Copies the list.
  public MeshStats {
    ports = List.copyOf(ports);
  }

  /// The counters of one port. A UDP session counts as a connection. Bytes that the kernel carries
  /// include their packets' headers.
  ///
  /// @param serviceId the owning service
  /// @param key port and protocol
  /// @param open connections that are open or held now
  /// @param held connections that wait for a replica now
  /// @param total connections accepted from clients
  /// @param bytesFromClients payload bytes sent to replicas
  /// @param bytesToClients payload bytes sent to clients
  /// @param retries failed attempts to reach a replica
  /// @param refused clients turned away: at a limit, or because no replica answered within the hold
  ///   time
  /// @param denied clients that are not in the port's allow-list; not part of `refused`
  /// @param latency how long the proxy's clients waited until a replica took their TCP connection
  ///   or began its HTTP answer; it goes on counting
  public record Port(
      String serviceId,
      PortKey key,
      int open,
      int held,
      long total,
      long bytesFromClients,
      long bytesToClients,
      long retries,
      long refused,
      long denied,
      LatencyHistogram latency) {}
}
