package dev.skein.manager.rpc;

import dev.skein.state.StoreException;
import io.grpc.Context;
import io.grpc.Deadline;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.StatusException;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.StreamObserver;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Ends a unary RPC with its response, or with an error status for the user.
public final class UnaryResponse {

  /// Maximum duration of a call in seconds. The caller's deadline may be earlier.
  public static final int SECONDS_MAX = 10;

  private static final Logger LOG = LoggerFactory.getLogger(UnaryResponse.class);

  private UnaryResponse() {}

  /// Computes a response.
  @FunctionalInterface
  public interface Work<T> {
    T call() throws StatusException, InterruptedException;
  }

  /// Sends the result of `work`, or the status that it throws. Any other exception is a bug and
  /// propagates. Runs on the call's own virtual thread, which may block.
  public static <T> void to(StreamObserver<T> observer, Work<T> work) {
    T answer;
    try {
      answer = work.call();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      observer.onError(Status.CANCELLED.withCause(e).asException());
      return;
    } catch (StatusException | StatusRuntimeException e) {
      observer.onError(e);
      return;
    }
    observer.onNext(answer);
    observer.onCompleted();
  }

  /// Sends the result of `work` or its status, from the thread that completes it. Doesn't block.
  public static <T> void when(StreamObserver<T> observer, CompletableFuture<T> work) {
    var _ =
        work.whenComplete((answer, failure) -> {
          if (failure == null) {
            observer.onNext(answer);
            observer.onCompleted();
            return;
          }
          switch (unwrapped(failure)) {
            case StatusException refused -> observer.onError(refused);
            case StoreException failed -> observer.onError(statusOf(failed));
            case Throwable bug -> {
              LOG.error("a call failed", bug);
              observer.onError(bug);
            }
          }
        });
  }

  /// A future's failure without the wrapper that later stages add.
  public static Throwable unwrapped(Throwable failure) {
    return failure instanceof CompletionException && failure.getCause() != null
        ? failure.getCause()
        : failure;
  }

  /// The current call's deadline, at most [#SECONDS_MAX] from now.
  public static Deadline deadline() {
    var given = Context.current().getDeadline();
    var longest = Deadline.after(SECONDS_MAX, TimeUnit.SECONDS);
    return given == null ? longest : given.minimum(longest);
  }

  /// Waits for the store, at most until [#deadline()].
  public static <T> T await(CompletableFuture<T> future)
      throws StatusException, InterruptedException {
    try {
      return future.get(
          Math.max(1, deadline().timeRemaining(TimeUnit.MILLISECONDS)), TimeUnit.MILLISECONDS);
    } catch (TimeoutException e) {
      throw Status.DEADLINE_EXCEEDED
          .withDescription("no quorum of managers answered in time")
          .asException();
    } catch (ExecutionException e) {
      if (e.getCause() instanceof StoreException failure) {
        throw statusOf(failure);
      }
      if (e.getCause() instanceof StatusException refused) {
        throw refused;
      }
      throw new IllegalStateException(e.getCause());
    }
  }

  private static StatusException notBegun(StoreException failure) {
    var trailers = new Metadata();
    trailers.put(LeaderChannel.NOT_BEGUN, "1");
    return Status.UNAVAILABLE.withDescription(failure.getMessage()).asException(trailers);
  }

  /// Converts a store failure to a gRPC status.
  public static StatusException statusOf(StoreException failure) {
    return switch (failure) {
      case StoreException.ConflictException e ->
          Status.ABORTED.withDescription("update out of sequence").withCause(e).asException();
      case StoreException.NotLeaderException e -> notBegun(e);
      case StoreException.UnavailableException e ->
          e.begun()
              ? Status.UNAVAILABLE.withDescription(e.getMessage()).asException()
              : notBegun(e);
      case StoreException.TooLargeException e ->
          Status.RESOURCE_EXHAUSTED.withDescription(e.getMessage()).asException();
    };
  }
}
