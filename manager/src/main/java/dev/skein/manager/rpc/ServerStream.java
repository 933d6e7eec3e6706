package dev.skein.manager.rpc;

import io.grpc.stub.ServerCallStreamObserver;
import io.grpc.stub.StreamObserver;
import java.util.concurrent.CancellationException;

/// A response stream whose sender waits for the reader, so that a slow reader costs no memory. Only
/// one thread may send. Must be created on the call's own thread, before its method returns.
public final class ServerStream<T> {
  private final ServerCallStreamObserver<T> observer;

  public ServerStream(StreamObserver<T> observer) {
    this.observer = (ServerCallStreamObserver<T>) observer;
    this.observer.setOnReadyHandler(this::wake);
    this.observer.setOnCancelHandler(this::wake);
  }

  private synchronized void wake() {
    notifyAll();
  }

  public boolean isCancelled() {
    return observer.isCancelled();
  }

  /// Sends once the reader has room.
  ///
  /// @throws CancellationException if the client has cancelled
  public void send(T message) throws InterruptedException {
    synchronized (this) {
      while (!observer.isReady()) {
        if (observer.isCancelled()) {
          throw new CancellationException("the reader has gone");
        }
        wait();
      }
    }
    observer.onNext(message);
  }
}
