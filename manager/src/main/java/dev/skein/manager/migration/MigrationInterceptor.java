package dev.skein.manager.migration;

import dev.skein.manager.rpc.LeaderChannel;
import dev.skein.manager.rpc.auth.Caller;
import dev.skein.proto.v1.AgentMessage;
import dev.skein.proto.v1.DispatcherGrpc;
import io.grpc.Metadata;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptor;
import io.grpc.Status;
import java.util.function.BooleanSupplier;

/// Refuses all calls to a leader that has not migrated its state yet, in a way that callers retry.
/// From a node's session, it first reads which release the node runs.
///
/// @param leads whether this manager is the leader
public record MigrationInterceptor(MigrationRoutine migration, BooleanSupplier leads)
    implements ServerInterceptor {

  @Override
  public <Q, R> ServerCall.Listener<Q> interceptCall(
      ServerCall<Q, R> call, Metadata headers, ServerCallHandler<Q, R> next) {
    if (!leads.getAsBoolean() || !migration.isPending()) {
      return next.startCall(call, headers);
    }
    var method = call.getMethodDescriptor().getFullMethodName();
    if (!method.equals(DispatcherGrpc.getSessionMethod().getFullMethodName())) {
      refuse(call);
      return new ServerCall.Listener<>() {};
    }
    var node = Caller.current().nodeId();
    call.request(1);
    return new ServerCall.Listener<>() {
      @Override
      public void onMessage(Q first) {
        if (first instanceof AgentMessage message && message.hasHello()) {
          migration.heard(node, message.getHello().getDescription().getFeatureLevel());
        }
        refuse(call);
      }
    };
  }

  private static void refuse(ServerCall<?, ?> call) {
    var trailers = new Metadata();
    trailers.put(LeaderChannel.NOT_BEGUN, "true");
    call.close(
        Status.UNAVAILABLE.withDescription(
            "the leader is migrating the state of an earlier release: try again in a few seconds"),
        trailers);
  }
}
