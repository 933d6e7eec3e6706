package dev.skein.manager.rpc.auth;

import dev.skein.metrics.LabeledCounter;
import dev.skein.metrics.Metrics;
import dev.skein.model.access.AuditLog;
import dev.skein.proto.v1.AuditOutcome;
import dev.skein.proto.v1.AuditRecord;
import dev.skein.proto.v1.CertificateAuthorityGrpc;
import dev.skein.proto.v1.IssueCertificateRequest;
import dev.skein.proto.v1.IssueCertificateResponse;
import dev.skein.proto.v1.JoinRaftRequest;
import dev.skein.proto.v1.MembershipGrpc;
import dev.skein.state.ClusterState;
import io.grpc.ForwardingServerCall.SimpleForwardingServerCall;
import io.grpc.ForwardingServerCallListener.SimpleForwardingServerCallListener;
import io.grpc.Grpc;
import io.grpc.Metadata;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.Status;
import java.net.InetSocketAddress;
import java.util.Map;
import java.util.function.Supplier;

/// Records what other nodes ask of this manager: calls that it refuses, and changes of membership.
/// Users' changes are recorded by the daemon that took the request. Thread-safe.
public final class CallAudit {
  private static final Map<String, String> ACTIONS =
      Map.of(
          CertificateAuthorityGrpc.getIssueCertificateMethod().getFullMethodName(), "node.renew",
          MembershipGrpc.getJoinRaftMethod().getFullMethodName(), "manager.join",
          MembershipGrpc.getLeaveRaftMethod().getFullMethodName(), "manager.leave");

  private final AuditLog log;
  private final Supplier<ClusterState> state;
  private final LabeledCounter refusals =
      new LabeledCounter("reason", "denied", "unauthenticated", "limit", "invalid");

  public CallAudit(AuditLog log, Supplier<ClusterState> state) {
    this.log = log;
    this.state = state;
  }

  /// Records a call that did not reach its service.
  void refused(ServerCall<?, ?> call, Caller caller, Status status) {
    var record =
        begin(call, caller)
            .setAction("rpc.call")
            .setTarget(call.getMethodDescriptor().getFullMethodName());
    var hostname = hostname(caller);
    failed(hostname.isEmpty() ? record : record.addDetails("Node=" + hostname), status);
  }

  /// Returns an empty name if the caller is anonymous, or is no longer a member.
  private String hostname(Caller caller) {
    var node = state.get().node(caller.nodeId());
    return node == null ? "" : node.getDescription().getHostname();
  }

  /// Makes `next` record the call if it may change the membership.
  <Q, R> ServerCallHandler<Q, R> watching(
      ServerCall<Q, R> call, Caller caller, ServerCallHandler<Q, R> next) {
    var action = ACTIONS.get(call.getMethodDescriptor().getFullMethodName());
    if (action == null) {
      return next;
    }
    return (started, headers) -> {
      var record = begin(call, caller).setAction(action).setId(caller.nodeId());
      var watched = new Watched<>(started, record.setTarget(hostname(caller)));
      return new SimpleForwardingServerCallListener<>(next.startCall(watched, headers)) {
        @Override
        public void onMessage(Q request) {
          watched.asked(request);
          super.onMessage(request);
        }
      };
    };
  }

  private static AuditRecord.Builder begin(ServerCall<?, ?> call, Caller caller) {
    var record =
        AuditRecord.newBuilder()
            .setUser(caller.nodeId().isEmpty() ? "anonymous" : "node=" + caller.nodeId());
    if (call.getAttributes().get(Grpc.TRANSPORT_ATTR_REMOTE_ADDR)
        instanceof InetSocketAddress from) {
      record.setFrom(from.getAddress().getHostAddress());
    }
    return record;
  }

  private void failed(AuditRecord.Builder record, Status status) {
    var reason =
        switch (status.getCode()) {
          case PERMISSION_DENIED -> "denied";
          case UNAUTHENTICATED -> "unauthenticated";
          case RESOURCE_EXHAUSTED -> "limit";
          case INVALID_ARGUMENT, FAILED_PRECONDITION -> "invalid";
          default -> null;
        };
    if (reason == null) {
      record.setOutcome(AuditOutcome.AUDIT_OUTCOME_UNKNOWN).setReason("no answer");
    } else {
      refusals.add(reason);
      record.setOutcome(AuditOutcome.AUDIT_OUTCOME_REFUSED).setReason(reason);
    }
    log.recordFailedCall(record);
  }

  /// Reports the refusals, also those that the log leaves out.
  public void report(Metrics metrics) {
    refusals.report(
        metrics, "skein_rpc_refusals_total", "Rejected RPCs and join requests from other nodes.");
  }

  /// A unary call; gRPC makes its steps one after the other.
  private final class Watched<Q, R> extends SimpleForwardingServerCall<Q, R> {
    private final AuditRecord.Builder record;

    /// Renewals and reports of problems are recorded only when they fail.
    private boolean routine;

    Watched(ServerCall<Q, R> call, AuditRecord.Builder record) {
      super(call);
      this.record = record;
    }

    void asked(Q request) {
      if (request instanceof IssueCertificateRequest issue) {
        routine = issue.getToken().isEmpty();
        if (!routine) {
          record.setAction("node.join").setTarget(issue.getHostname());
        }
      } else if (request instanceof JoinRaftRequest join) {
        routine = !join.getProblem().isEmpty();
        record.addDetails(join.getAdd() ? "Step=vote" : "Step=keys");
      }
    }

    @Override
    public void sendMessage(R answer) {
      if (answer instanceof IssueCertificateResponse issued) {
        record
            .setId(issued.getNodeId())
            .setIndex(issued.getIndex())
            .addDetails("Role=" + Metrics.label(issued.getRole()));
      }
      if (!routine) {
        log.record(record.setOutcome(AuditOutcome.AUDIT_OUTCOME_DONE));
      }
      super.sendMessage(answer);
    }

    @Override
    public void close(Status status, Metadata trailers) {
      if (!status.isOk()) {
        failed(record, status);
      }
      super.close(status, trailers);
    }
  }
}
