package dev.skein.worker.local;

import com.google.protobuf.Empty;
import dev.skein.worker.runtime.RuntimeRejection;
import io.grpc.Context;
import io.grpc.Status;
import io.grpc.StatusException;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.ServerCallStreamObserver;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.util.concurrent.Callable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Lets blocking code answer the calls of a [InProcessGrpcServer].
///
/// A status exception reaches the caller as it is. [NoSuchFileException] becomes NOT_FOUND,
/// [IllegalArgumentException] and [RuntimeRejection] INVALID_ARGUMENT, anything else INTERNAL.
public final class BlockingCalls {
  private static final Logger LOG = LoggerFactory.getLogger(BlockingCalls.class);

  private BlockingCalls() {}

  /// Takes the messages of a stream. Thread-safe.
  @FunctionalInterface
  public interface Sink<T> {
    /// Blocks while the caller is behind.
    ///
    /// @throws InterruptedException if the caller has gone
    void send(T message) throws InterruptedException;
  }

  /// Writes a stream, which ends when this returns.
  @FunctionalInterface
  public interface Producer<T> {
    void produce(Sink<T> sink) throws Exception;
  }

  /// Work without a result.
  @FunctionalInterface
  public interface Action {
    void run() throws Exception;
  }

  /// Runs the action like [#answer], and answers with the empty message.
  public static void perform(StreamObserver<Empty> caller, Action action) {
    answer(
        caller,
        () -> {
          action.run();
          return Empty.getDefaultInstance();
        });
  }

  /// Answers with one message. The work goes on to its end even if the caller leaves.
  public static <T> void answer(StreamObserver<T> caller, Callable<T> work) {
    try {
      caller.onNext(Context.ROOT.call(work));
      caller.onCompleted();
    } catch (Exception e) {
      caller.onError(status(e).asException());
    }
  }

  /// Answers with a stream, from a thread that is interrupted when the caller leaves.
  public static <T> void stream(StreamObserver<T> caller, Producer<T> producer) {
    var sink = new PacedSink<>((ServerCallStreamObserver<T>) caller);
    var thread = Thread.ofVirtual().name("local-stream").unstarted(() -> sink.fill(producer));
    sink.call.setOnReadyHandler(sink::wake);
    sink.call.setOnCancelHandler(() -> {
      thread.interrupt();
      sink.wake();
    });
    thread.start();
  }

  /// The API's 404.
  public static StatusRuntimeException notFound(String message) {
    return Status.NOT_FOUND.withDescription(message).asRuntimeException();
  }

  /// The API's 409: the name is taken, or the thing is in use or in the wrong state.
  public static StatusRuntimeException conflict(String message) {
    return Status.ALREADY_EXISTS.withDescription(message).asRuntimeException();
  }

  /// Returns the status that tells the caller about a failure.
  public static Status status(Exception failure) {
    var message = failure.getMessage();
    return switch (failure) {
      case StatusException e -> e.getStatus();
      case StatusRuntimeException e -> e.getStatus();
      case NoSuchFileException _ -> Status.NOT_FOUND.withDescription(message);
      case IllegalArgumentException _, RuntimeRejection _ ->
          Status.INVALID_ARGUMENT.withDescription(message);
      case InterruptedException _ -> Status.CANCELLED;
      case IOException _ -> Status.INTERNAL.withDescription(message);
      default -> {
        LOG.error("a call failed unexpectedly", failure);
        yield Status.INTERNAL.withDescription("internal error, see the daemon's log");
      }
    };
  }

  private static final class PacedSink<T> implements Sink<T> {
    private final ServerCallStreamObserver<T> call;

    PacedSink(ServerCallStreamObserver<T> call) {
      this.call = call;
    }

    void fill(Producer<T> producer) {
      try {
        producer.produce(this);
        call.onCompleted();
      } catch (Exception e) {
        call.onError(status(e).asException());
      }
    }

    @Override
    public synchronized void send(T message) throws InterruptedException {
      while (!call.isReady() && !call.isCancelled()) {
        wait();
      }
      if (call.isCancelled()) {
        throw new InterruptedException("the caller has gone");
      }
      call.onNext(message);
    }

    synchronized void wake() {
      notifyAll();
    }
  }
}
