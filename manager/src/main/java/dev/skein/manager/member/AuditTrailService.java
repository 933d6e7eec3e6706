package dev.skein.manager.member;

import dev.skein.manager.rpc.Answer;
import dev.skein.manager.rpc.ManagerChannels;
import dev.skein.model.AuditLog;
import dev.skein.proto.v1.AuditQuery;
import dev.skein.proto.v1.AuditRecords;
import dev.skein.proto.v1.AuditTrailGrpc;
import dev.skein.proto.v1.Node;
import dev.skein.state.ClusterStore;
import io.grpc.Status;
import io.grpc.stub.StreamObserver;
import java.util.LinkedHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;

/// Lets each manager read the audit logs of all managers, also without a leader. Thread-safe.
public final class AuditTrailService extends AuditTrailGrpc.AuditTrailImplBase {
  /// Enough to search a full log.
  private static final int READ_SECONDS = 30;

  private final String nodeId;
  private final AuditLog log;
  private final ClusterStore store;
  private final ManagerChannels channels;

  /// @param nodeId this manager's node
  public AuditTrailService(
      String nodeId, AuditLog log, ClusterStore store, ManagerChannels channels) {
    this.nodeId = nodeId;
    this.log = log;
    this.store = store;
    this.channels = channels;
  }

  @Override
  public void read(AuditQuery query, StreamObserver<AuditRecords> observer) {
    Answer.to(observer, () -> log.read(query));
  }

  /// The latest matching records of all managers, with a warning for each that does not answer.
  public AuditRecords gather(AuditQuery query) throws InterruptedException {
    var asked = new LinkedHashMap<Node, Future<AuditRecords>>();
    for (var node : store.state().nodes().values()) {
      var address = node.getManagerStatus().getAddr();
      if (!address.isEmpty() && !node.getId().equals(nodeId)) {
        asked.put(
            node,
            AuditTrailGrpc.newFutureStub(channels.now(address))
                .withDeadlineAfter(READ_SECONDS, TimeUnit.SECONDS)
                .read(query));
      }
    }
    var found = log.read(query).toBuilder();
    for (var each : asked.entrySet()) {
      try {
        found.mergeFrom(each.getValue().get());
      } catch (ExecutionException e) {
        found.addWarnings(
            "the records of manager %s are missing (%s): run the command there"
                .formatted(
                    each.getKey().getDescription().getHostname(),
                    Status.fromThrowable(e).getCode()));
      }
    }
    return AuditLog.latest(found, query.getTail());
  }
}
