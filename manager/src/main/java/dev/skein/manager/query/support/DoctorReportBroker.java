package dev.skein.manager.query.support;

import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.rpc.UnaryResponse;
import dev.skein.manager.session.feed.NodeSender;
import dev.skein.manager.session.feed.RequestBroker;
import dev.skein.proto.v1.DispatcherMessage;
import dev.skein.proto.v1.NodeReport;
import dev.skein.proto.v1.ReportRequest;
import dev.skein.proto.v1.ReportsGrpc;
import dev.skein.state.IdSource;
import io.grpc.StatusException;
import io.grpc.stub.StreamObserver;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Function;

/// Gets a node's report for a manager. Thread-safe.
public final class DoctorReportBroker extends ReportsGrpc.ReportsImplBase {
  private final String nodeId;
  private final Function<ReportRequest, NodeReport> own;
  private final RequestBroker<NodeReport> requests;

  /// @param own makes the report of this manager's node, `nodeId`; may block for some seconds
  public DoctorReportBroker(
      String nodeId, Function<ReportRequest, NodeReport> own, NodeSender sessions, IdSource ids) {
    this.nodeId = nodeId;
    this.own = own;
    this.requests = new RequestBroker<>(sessions, ids);
  }

  @Override
  public void get(ReportRequest request, StreamObserver<NodeReport> caller) {
    UnaryResponse.to(
        caller, () -> request.getNodeId().equals(nodeId) ? own.apply(request) : ask(request));
  }

  NodeReport ask(ReportRequest request) throws StatusException, InterruptedException {
    var asked =
        requests.send(
            request.getNodeId(),
            id -> DispatcherMessage.newBuilder().setReportRequest(request.toBuilder().setId(id)));
    try {
      if (!UnaryResponse.await(asked.sent())) {
        throw Rejection.notFound("it has no session with the leader");
      }
      return asked.reply().get(UnaryResponse.SECONDS_MAX, TimeUnit.SECONDS);
    } catch (TimeoutException | ExecutionException e) {
      throw Rejection.notFound("it has a session, but sends no report: it hangs");
    } finally {
      asked.reply().cancel(false);
    }
  }

  /// Passes a report on; false if nobody waits for it from this node.
  boolean deliver(String from, NodeReport report) {
    return requests.deliver(from, report.getId(), report);
  }
}
