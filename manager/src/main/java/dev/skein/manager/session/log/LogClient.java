package dev.skein.manager.session.log;

import dev.skein.proto.v1.LogsResponse;
import io.grpc.Status;
import io.grpc.stub.ServerCallStreamObserver;
import java.util.ArrayDeque;
import org.jspecify.annotations.Nullable;

/// The client of a logs call. Responses wait here until the client takes them, and their nodes are
/// asked for no more until then, so memory holds one message per node. Thread-safe.
final class LogClient {

  /// A response that waits for the client.
  private record Waiting(LogsResponse response, Runnable sent) {}

  private final ServerCallStreamObserver<LogsResponse> out;
  private final ArrayDeque<Waiting> queue = new ArrayDeque<>();
  private @Nullable Status completing;
  private boolean ended;

  LogClient(ServerCallStreamObserver<LogsResponse> out) {
    this.out = out;
    out.setOnReadyHandler(this::flush);
  }

  /// Queues a response for [#flush]; `sent` runs once the client has taken it.
  synchronized void add(LogsResponse response, Runnable sent) {
    if (!ended && completing == null) {
      queue.add(new Waiting(response, sent));
    }
  }

  /// Warns the client, for example of missing logs.
  void warn(String warning) {
    add(LogsResponse.newBuilder().setWarning(warning).build(), () -> {});
    flush();
  }

  /// Tells the client something that is no failure.
  void notice(String notice) {
    add(LogsResponse.newBuilder().setNotice(notice).build(), () -> {});
    flush();
  }

  /// Ends the response stream once everything is sent.
  void complete(Status status) {
    synchronized (this) {
      completing = status;
    }
    flush();
  }

  /// Ends the response stream with an error.
  synchronized void fail(Status status) {
    if (!ended) {
      ended = true;
      queue.clear();
      out.onError(status.asRuntimeException());
    }
  }

  /// The client has disconnected.
  synchronized void abandon() {
    ended = true;
    queue.clear();
  }

  /// Sends as much as the client takes now.
  void flush() {
    while (true) {
      Waiting next;
      synchronized (this) {
        if (ended || !out.isReady()) {
          return;
        }
        next = queue.poll();
        if (next == null) {
          if (completing != null && completing.isOk()) {
            ended = true;
            out.onCompleted();
          } else if (completing != null) {
            fail(completing);
          }
          return;
        }
        out.onNext(next.response);
      }
      next.sent.run();
    }
  }
}
