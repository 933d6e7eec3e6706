package dev.skein.manager.session.dispatch;

import dev.skein.proto.v1.NodeStats;
import java.time.Instant;
import java.util.List;

/// Receives the agents' measurements on the dispatcher's thread; must return quickly.
public interface MeasurementListener {

  /// A node reported its resource usage.
  ///
  /// @param now by the dispatcher's clock
  void measured(String nodeId, NodeStats stats, Instant now);

  /// Clients wait for these services, which have no replica.
  void wanted(List<String> serviceIds);
}
