package dev.skein.node.member;

import dev.skein.proto.v1.DispatcherGrpc;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ClientInterceptor;
import io.grpc.Context;
import io.grpc.ForwardingClientCall.SimpleForwardingClientCall;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Keeps the session of a leader's own worker within the process, which spares each heartbeat TLS
/// and HTTP/2. All other calls take the port. Thread-safe.
///
/// @param local the way to this node's manager; null if the session must take the port
record OwnSession(Supplier<@Nullable Channel> local) implements ClientInterceptor {
  @Override
  public <Q, R> ClientCall<Q, R> interceptCall(
      MethodDescriptor<Q, R> method, CallOptions options, Channel port) {
    var own = method.equals(DispatcherGrpc.getSessionMethod()) ? local.get() : null;
    if (own == null) {
      return port.newCall(method, options);
    }
    // Unlike a cancelled call, a call in a cancelled context takes late messages without throwing.
    var context = Context.ROOT.withCancellation();
    var outer = context.attach();
    // The session's listener only queues, so it needs no thread of its own.
    var call = own.newCall(method, options.withExecutor(Runnable::run));
    context.detach(outer);
    return new SimpleForwardingClientCall<>(call) {
      @Override
      public void sendMessage(Q message) {
        // A node that has lost its address must not count as connected.
        if (!own.equals(local.get())) {
          var reason = "this node has lost its address or no longer leads";
          context.cancel(Status.UNAVAILABLE.withDescription(reason).asException());
        }
        super.sendMessage(message);
      }
    };
  }
}
