package dev.skein.api.backend;

import dev.skein.proto.v1.AuditQuery;
import dev.skein.proto.v1.AuditRecord;
import dev.skein.proto.v1.AuditRecords;
import dev.skein.proto.v1.LabPulse;
import dev.skein.proto.v1.LastKnown;
import io.grpc.StatusException;
import java.io.IOException;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// What a daemon tells monitoring about itself. Thread-safe; only [#audit] asks other nodes.
public interface DaemonMonitor {
  /// The result of one health check.
  ///
  /// @param problem what is wrong; null if nothing is
  record Check(String name, @Nullable String problem) {}

  /// All metrics, in version 0.0.4 of Prometheus' text format. May block.
  String metrics() throws IOException;

  /// The checks whose failure a restart of the daemon may mend.
  List<Check> liveness();

  /// The checks that pass while the node does its part in a swarm.
  List<Check> readiness();

  /// This daemon's place in the Raft group, from memory.
  LabPulse pulse();

  /// A summary of this manager's own copy of the state, as the current caller may see it.
  LastKnown lastKnown() throws StatusException;

  /// Appends to this node's audit log; see [AuditLog#record].
  void record(AuditRecord.Builder record);

  /// See [AuditLog#recordFailedCall].
  void recordFailedCall(AuditRecord.Builder record);

  /// Reads this node's audit log and, on a manager, those of the other managers. Blocks.
  AuditRecords audit(AuditQuery query) throws InterruptedException;
}
