package dev.skein.manager.query.support;

import dev.skein.manager.rpc.Answer;
import dev.skein.manager.session.exec.ExecBroker;
import dev.skein.proto.v1.DispatcherMessage;
import dev.skein.proto.v1.NodeReport;
import dev.skein.proto.v1.ReportRequest;
import dev.skein.proto.v1.ReportsGrpc;
import dev.skein.state.IdSource;
import io.grpc.Status;
import io.grpc.StatusException;
import io.grpc.stub.StreamObserver;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Function;

/// Gets a node's report for a manager. Workers don't listen, so the leader asks in the node's
/// session, and only that node may answer, once. Thread-safe.
public final class ReportBroker extends ReportsGrpc.ReportsImplBase {
  private record Question(String nodeId, String id) {}

  private final String nodeId;
  private final Function<ReportRequest, NodeReport> own;
  private final ExecBroker.Sessions sessions;
  private final IdSource ids;
  private final Map<Question, CompletableFuture<NodeReport>> open = new ConcurrentHashMap<>();

  /// @param own makes the report of this manager's node, `nodeId`; may block for some seconds
  public ReportBroker(
      String nodeId,
      Function<ReportRequest, NodeReport> own,
      ExecBroker.Sessions sessions,
      IdSource ids) {
    this.nodeId = nodeId;
    this.own = own;
    this.sessions = sessions;
    this.ids = ids;
  }

  @Override
  public void get(ReportRequest request, StreamObserver<NodeReport> caller) {
    Answer.to(caller, () -> request.getNodeId().equals(nodeId) ? own.apply(request) : ask(request));
  }

  NodeReport ask(ReportRequest request) throws StatusException, InterruptedException {
    var question = new Question(request.getNodeId(), ids.next());
    var message =
        DispatcherMessage.newBuilder().setReportRequest(request.toBuilder().setId(question.id()));
    var answer = new CompletableFuture<NodeReport>();
    open.put(question, answer);
    try {
      if (!Answer.await(sessions.send(question.nodeId(), message.build()))) {
        throw Status.NOT_FOUND.withDescription("it has no session with the leader").asException();
      }
      return answer.get(Answer.SECONDS_MAX, TimeUnit.SECONDS);
    } catch (TimeoutException | ExecutionException e) {
      throw Status.NOT_FOUND
          .withDescription(
              "it has a session, but sends no report: it hangs or runs an older version")
          .asException();
    } finally {
      open.remove(question);
    }
  }

  /// Passes a report on; false if nobody waits for it from this node.
  boolean deliver(String from, NodeReport report) {
    var answer = open.get(new Question(from, report.getId()));
    return answer != null && answer.complete(report);
  }
}
