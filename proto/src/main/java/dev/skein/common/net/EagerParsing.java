package dev.skein.common.net;

import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ClientInterceptor;
import io.grpc.ForwardingClientCall.SimpleForwardingClientCall;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.SynchronizationContext;
import java.util.concurrent.Executor;

/// Parses each message of a blocking gRPC stream when it arrives. Thread-safe.
///
/// gRPC leaves that to the caller's next read, and frees Netty's buffer only then. A caller that
/// cancels the stream or stops reading would therefore leak the buffer of one message.
public final class EagerParsing implements ClientInterceptor {

  @Override
  public <Q, R> ClientCall<Q, R> interceptCall(
      MethodDescriptor<Q, R> method, CallOptions options, Channel next) {
    var reader = options.getExecutor();
    if (reader == null || method.getType().serverSendsOneMessage()) {
      return next.newCall(method, options);
    }
    return new SimpleForwardingClientCall<>(
        next.newCall(method, options.withExecutor(Runnable::run))) {
      @Override
      public void start(Listener<R> listener, Metadata headers) {
        super.start(new Handover<>(listener, reader), headers);
      }
    };
  }

  /// Keeps the events in order, although a reading and a writing thread may both run them.
  private static final class Handover<R> extends ClientCall.Listener<R> {
    private final ClientCall.Listener<R> listener;
    private final Executor reader;
    private final SynchronizationContext inOrder =
        new SynchronizationContext(
            (thread, bug) -> thread.getUncaughtExceptionHandler().uncaughtException(thread, bug));

    Handover(ClientCall.Listener<R> listener, Executor reader) {
      this.listener = listener;
      this.reader = reader;
    }

    @Override
    public void onHeaders(Metadata headers) {
      pass(() -> listener.onHeaders(headers));
    }

    @Override
    public void onMessage(R message) {
      pass(() -> listener.onMessage(message));
    }

    @Override
    public void onReady() {
      pass(listener::onReady);
    }

    @Override
    public void onClose(Status status, Metadata trailers) {
      pass(() -> listener.onClose(status, trailers));
    }

    private void pass(Runnable event) {
      inOrder.executeLater(event);
      reader.execute(inOrder::drain);
    }
  }
}
