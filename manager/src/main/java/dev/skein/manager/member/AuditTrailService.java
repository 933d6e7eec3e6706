package dev.skein.manager.member;

import dev.skein.manager.rpc.ManagerChannels;
import dev.skein.manager.rpc.UnaryResponse;
import dev.skein.model.access.AuditLog;
import dev.skein.proto.v1.AuditQuery;
import dev.skein.proto.v1.AuditRecords;
import dev.skein.proto.v1.AuditTrailGrpc;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeReport;
import dev.skein.proto.v1.ReportRequest;
import dev.skein.proto.v1.ReportsGrpc;
import dev.skein.state.ClusterStore;
import io.grpc.Channel;
import io.grpc.Status;
import io.grpc.stub.StreamObserver;
import java.util.LinkedHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/// Lets each manager read the audit logs of all managers, also without a leader, and through the
/// leader those of the workers. Thread-safe.
public final class AuditTrailService extends AuditTrailGrpc.AuditTrailImplBase {
  /// Enough to search a full log.
  private static final int READ_SECONDS = 30;

  /// Of one worker.
  private static final int WARNINGS_MAX = 10;

  private final String nodeId;
  private final AuditLog log;
  private final ClusterStore store;
  private final ManagerChannels channels;
  private final Channel leader;

  /// @param nodeId this manager's node
  public AuditTrailService(
      String nodeId, AuditLog log, ClusterStore store, ManagerChannels channels, Channel leader) {
    this.nodeId = nodeId;
    this.log = log;
    this.store = store;
    this.channels = channels;
    this.leader = leader;
  }

  @Override
  public void read(AuditQuery query, StreamObserver<AuditRecords> observer) {
    UnaryResponse.to(observer, () -> log.read(query));
  }

  /// The latest matching records of all nodes. Each manager that does not answer gets a warning,
  /// and each such worker a note.
  public AuditRecords gather(AuditQuery query) throws InterruptedException {
    var asked = new LinkedHashMap<Node, Future<AuditRecords>>();
    var workers = new LinkedHashMap<Node, Future<NodeReport>>();
    for (var node : store.state().nodes().values()) {
      var address = node.getManagerStatus().getAddr();
      if (!address.isEmpty() && !node.getId().equals(nodeId)) {
        asked.put(
            node,
            AuditTrailGrpc.newFutureStub(channels.now(address))
                .withDeadlineAfter(READ_SECONDS, TimeUnit.SECONDS)
                .read(query));
      } else if (!node.getId().equals(nodeId)
          && (query.getNodesCount() == 0
              || query.getNodesList().contains(node.getDescription().getHostname()))) {
        var request = ReportRequest.newBuilder().setNodeId(node.getId()).setAudit(query).build();
        workers.put(
            node,
            ReportsGrpc.newFutureStub(leader)
                .withDeadlineAfter(READ_SECONDS, TimeUnit.SECONDS)
                .get(request));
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
    for (var each : workers.entrySet()) {
      addWorker(found, each.getKey().getDescription().getHostname(), each.getValue(), query);
    }
    return AuditLog.latest(found, query.getTail());
  }

  /// A worker can't speak for another node.
  private static void addWorker(
      AuditRecords.Builder found, String name, Future<NodeReport> answer, AuditQuery query)
      throws InterruptedException {
    try {
      var report = answer.get();
      if (!report.hasAudit()) {
        found.addNotes(missing(name, "it becomes a manager"));
      }
      report.getAudit().getRecordsList().stream()
          .limit(query.getTail())
          .forEach(record -> found.addRecords(record.toBuilder().setNode(name)));
      report.getAudit().getWarningsList().stream()
          .limit(WARNINGS_MAX)
          .forEach(warning -> found.addNotes("worker " + name + " says: " + warning));
    } catch (ExecutionException e) {
      var status = Status.fromThrowable(e);
      var isSilent = status.getCode() == Status.Code.NOT_FOUND;
      found.addNotes(missing(name, isSilent ? status.getDescription() : status.getCode()));
    }
  }

  private static String missing(String worker, @Nullable Object reason) {
    return "the records of worker %s are missing (%s): run the command there"
        .formatted(worker, reason);
  }
}
