package dev.skein.manager.control;

import dev.skein.manager.rpc.ServerStream;
import io.grpc.Context;
import io.grpc.Status;
import io.grpc.StatusException;
import io.grpc.stub.StreamObserver;
import java.util.concurrent.CancellationException;
import java.util.concurrent.Executor;

/// Runs the work of each response stream on its own thread, and then ends the stream. Thread-safe.
record StreamRunner(Executor threads) {
  @FunctionalInterface
  interface StreamWork<T> {
    void send(ServerStream<T> stream) throws StatusException, InterruptedException;
  }

  /// Must be called on the call's own thread; see [ServerStream].
  <T> void run(StreamObserver<T> observer, StreamWork<T> work) {
    var stream = new ServerStream<>(observer);
    threads.execute(
        Context.current()
            .wrap(() -> {
              try {
                work.send(stream);
                observer.onCompleted();
              } catch (StatusException failure) {
                observer.onError(failure);
              } catch (CancellationException gone) {
                // The client has disconnected.
              } catch (InterruptedException stopping) {
                Thread.currentThread().interrupt();
                observer.onError(stopping());
              }
            }));
  }

  static StatusException stopping() {
    return Status.UNAVAILABLE.withDescription("this manager is stopping").asException();
  }
}
