package dev.skein.manager.rpc;

import static java.util.Objects.requireNonNull;

import com.google.protobuf.Message;
import dev.skein.proto.v1.Feature;
import dev.skein.state.ClusterState;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ConnectivityState;
import io.grpc.Context;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.io.IOException;
import java.net.ConnectException;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// A channel to the current leader, for calls with one request message.
///
/// A call waits for a leader until its deadline, at most [#PATIENCE_MS]. It is retried, at the
/// leader of that time, only if that is safe: its method has no side effects, the manager answered
/// that it had not begun, the connection could not be opened, or its change has a [ChangeId]. If a
/// change may have been made and no leader tells, the call ends in [Status#UNKNOWN], unless its
/// method is idempotent. Any other error status means that the change was not made.
///
/// A leader that hangs or is cut off does not end its calls. When another manager leads, calls
/// that can be repeated move there if they have a deadline. A call without a deadline is a stream,
/// which may be silent for long.
public final class LeaderChannel extends Channel {

  /// Trailer of a call that was refused before it did anything, and so can be retried elsewhere.
  public static final Metadata.Key<String> NOT_BEGUN =
      Metadata.Key.of("skein-not-begun", Metadata.ASCII_STRING_MARSHALLER);

  /// Longest time that a call waits for a leader, in milliseconds.
  static final long PATIENCE_MS = 5_000;

  private final LeaderLocator route;
  private final Function<Message, @Nullable Status> refusal;
  private final Executor executor;
  private final LongSupplier nanoTime;
  private final Set<Call<?, ?>> movable = ConcurrentHashMap.newKeySet();
  private volatile Supplier<ClusterState> state = ClusterState::empty;
  private volatile Supplier<String> ids = () -> "";

  /// @param refusal why a change must not be sent to the present leader; null if it may be sent
  /// @param executor runs blocking work; each waiting call occupies a thread
  public LeaderChannel(
      LeaderLocator route,
      Function<Message, @Nullable Status> refusal,
      Executor executor,
      LongSupplier nanoTime) {
    this.route = route;
    this.refusal = refusal;
    this.executor = executor;
    this.nanoTime = nanoTime;
  }

  @Override
  public <ReqT, RespT> ClientCall<ReqT, RespT> newCall(
      MethodDescriptor<ReqT, RespT> method, CallOptions options) {
    if (!method.getType().clientSendsOneMessage()) {
      throw new IllegalArgumentException(
          method.getFullMethodName() + " streams its request; it cannot be repeated");
    }
    return new Call<>(method, options);
  }

  /// Gives later changes ids, once all managers know those.
  ///
  /// @param own this manager's copy of the state
  public void identifyChanges(Supplier<ClusterState> own, Supplier<String> newId) {
    state = own;
    ids = newId;
  }

  /// Must be called whenever the leader changes.
  public void leaderChanged() {
    // If the new leader was away, gRPC would fail calls to it until a back-off of up to two minutes
    // has passed. An idle channel connects with the next call.
    if (leaderNow() instanceof ManagedChannel leader
        && leader.getState(false) == ConnectivityState.TRANSIENT_FAILURE) {
      leader.enterIdle();
    }
    route.changed();
    movable.forEach(Call::move);
    if (!movable.isEmpty()) {
      try {
        executor.execute(this::moveSoon);
      } catch (RejectedExecutionException closing) {
        // The calls end with their connections.
      }
    }
  }

  /// Null while no leader is known, and once this manager is being stopped.
  private @Nullable Channel leaderNow() {
    try {
      return route.now();
    } catch (IllegalStateException closing) {
      return null;
    }
  }

  /// Keeps checking for a while: the new leader's address may become known later, without an event.
  private void moveSoon() {
    var end = nanoTime.getAsLong() + TimeUnit.MILLISECONDS.toNanos(PATIENCE_MS);
    try {
      for (var left = end - nanoTime.getAsLong();
          left > 0 && !movable.isEmpty();
          left = end - nanoTime.getAsLong()) {
        route.pause(left);
        movable.forEach(Call::move);
      }
    } catch (InterruptedException stopped) {
      Thread.currentThread().interrupt();
    }
  }

  @Override
  public String authority() {
    return "leader";
  }

  private final class Call<ReqT, RespT> extends ClientCall<ReqT, RespT> {

    private final MethodDescriptor<ReqT, RespT> method;
    private final CallOptions options;
    // Empty unless the call is a change with an id.
    private final String changeId;
    private final long firstSentAt;
    private volatile long giveUpAt;
    // Whether an attempt may have made the change.
    private volatile boolean isInDoubt;
    private @Nullable Listener<RespT> listener;
    private @Nullable Metadata headers;
    private @Nullable ReqT request;
    // Guarded by this: the current attempt and its leader, whether a response message was
    // delivered, whether the attempt is being moved to another leader, whether the call has ended,
    // the number of requested messages, and the cancellation.
    private @Nullable ClientCall<ReqT, RespT> attempt;
    private @Nullable Channel asked;
    private boolean answered;
    private boolean moving;
    private boolean closed;
    private int requested;
    private @Nullable Status cancelled;

    Call(MethodDescriptor<ReqT, RespT> method, CallOptions options) {
      this.method = method;
      this.options = options;
      var known = state.get();
      var hasId =
          ChangeId.isGiven(method)
              && known.clusterOrEmpty().getFeatureLevel() >= Feature.FEATURE_MEANINGS_VALUE;
      changeId = hasId ? ids.get() : "";
      firstSentAt = known.index();
      bePatient();
    }

    private void bePatient() {
      var deadline = options.getDeadline();
      var patience = TimeUnit.MILLISECONDS.toNanos(PATIENCE_MS);
      giveUpAt =
          nanoTime.getAsLong()
              + (deadline == null
                  ? patience
                  : Math.min(patience, deadline.timeRemaining(TimeUnit.NANOSECONDS)));
    }

    @Override
    public void start(Listener<RespT> responseListener, Metadata headers) {
      this.listener = responseListener;
      this.headers = headers;
    }

    @Override
    public void sendMessage(ReqT message) {
      request = message;
    }

    @Override
    public void halfClose() {
      if ((method.isSafe() || !changeId.isEmpty()) && options.getDeadline() != null) {
        movable.add(this);
      }
      try {
        var leader = route.now();
        if (leader != null) {
          // Nothing to wait for, so no other thread. Like a retry, it ignores the caller's context.
          Context.ROOT.run(() -> send(leader));
        } else {
          inBackground(this::tryOnce);
        }
      } catch (IllegalStateException closing) {
        stopped(closing);
      }
    }

    /// Runs a step of the call, or ends the call if the manager is closing: the executor may then
    /// refuse the step, or the connections may be closed.
    private void inBackground(Runnable step) {
      try {
        executor.execute(
            () -> {
              try {
                step.run();
              } catch (IllegalStateException e) {
                stopped(e);
              }
            });
      } catch (RejectedExecutionException e) {
        stopped(e);
      }
    }

    private void stopped(RuntimeException cause) {
      close(
          Status.UNAVAILABLE.withDescription("this manager is being stopped").withCause(cause),
          new Metadata());
    }

    @Override
    public synchronized void request(int numMessages) {
      requested += numMessages;
      if (attempt != null) {
        attempt.request(numMessages);
      }
    }

    @Override
    public synchronized void cancel(@Nullable String message, @Nullable Throwable cause) {
      if (cancelled == null) {
        cancelled = Status.CANCELLED.withDescription(message).withCause(cause);
        if (attempt != null) {
          attempt.cancel(message, cause);
        }
      }
    }

    private void tryOnce() {
      Channel leader;
      try {
        leader = route.await(remainingNanos());
      } catch (InterruptedException e) {
        close(Status.CANCELLED.withCause(e), new Metadata());
        return;
      }
      if (leader == null) {
        close(
            Status.UNAVAILABLE.withDescription(
                "The swarm does not have a leader. It's possible that too few managers are online."
                    + " Make sure more than half of the managers are online."),
            new Metadata());
        return;
      }
      send(leader);
    }

    private void send(Channel leader) {
      var refused =
          !method.isSafe() && request instanceof Message change ? refusal.apply(change) : null;
      if (refused != null) {
        close(isInDoubt ? inDoubt(refused) : refused, new Metadata());
        return;
      }
      var sent = new Metadata();
      sent.merge(requireNonNull(headers));
      if (!changeId.isEmpty()) {
        sent.put(ChangeId.HEADER, isInDoubt ? changeId + " " + firstSentAt : changeId);
      }
      var call = leader.newCall(method, options);
      synchronized (this) {
        if (cancelled == null) {
          // Send everything under the lock: a cancelled call accepts no more messages.
          attempt = call;
          asked = leader;
          call.start(new Relay(), sent);
          if (requested > 0) {
            call.request(requested);
          }
          call.sendMessage(requireNonNull(request));
          call.halfClose();
          if (movable.contains(this)) {
            move(); // The leader may have changed before this attempt existed.
          }
          return;
        }
      }
      close(requireNonNull(cancelled), new Metadata());
    }

    /// Cancels the attempt if another manager is known to lead now.
    private synchronized void move() {
      var leader = leaderNow();
      var gone = leader != null && !leader.equals(asked);
      if (gone && attempt != null && !answered && !moving) {
        moving = true;
        attempt.cancel("another manager leads", null);
      }
    }

    private void tryAgain() {
      inBackground(
          () -> {
            try {
              route.pause(remainingNanos());
            } catch (InterruptedException e) {
              close(Status.CANCELLED.withCause(e), new Metadata());
              return;
            }
            tryOnce();
          });
    }

    private long remainingNanos() {
      return giveUpAt - nanoTime.getAsLong();
    }

    /// Notifies the listener on the call's own executor: a blocking stub waits for work there, and
    /// would miss a call from another thread.
    private void close(Status end, Metadata trailers) {
      var status = isInDoubt && !settles(end) ? inDoubt(end) : end;
      synchronized (this) {
        if (closed) {
          return; // Its attempt ended while this manager was being stopped.
        }
        closed = true;
      }
      movable.remove(this);
      var told = requireNonNull(listener);
      var own = options.getExecutor();
      if (own == null) {
        told.onClose(status, trailers);
      } else {
        own.execute(() -> told.onClose(status, trailers));
      }
    }

    /// Whether a leader has said what became of a change that was in doubt. A method that can't
    /// answer from a receipt may refuse its repetition for the very reason that the change was
    /// made. So may access control, which comes before the receipt: the change may have revoked the
    /// caller's token, or demoted its node.
    private boolean settles(Status status) {
      return switch (status.getCode()) {
        case OK -> true;
        case UNAVAILABLE, DEADLINE_EXCEEDED, UNKNOWN, INTERNAL, CANCELLED -> false;
        case UNAUTHENTICATED, PERMISSION_DENIED -> false;
        default -> ChangeId.isReplayed(method);
      };
    }

    /// The transport reports broken connections with several status codes.
    private static boolean isBroken(Status status) {
      return status.getCause() instanceof IOException
          || "channel closed".equals(status.getDescription());
    }

    private static Status broken(Status status) {
      var cause = status.getCause();
      return Status.UNAVAILABLE
          .withDescription(
              cause instanceof ConnectException
                  ? "the swarm's leader can't be reached: " + cause.getMessage()
                  : "the connection to the swarm's leader broke")
          .withCause(cause);
    }

    private static Status inDoubt(Status status) {
      return Status.UNKNOWN
          .withDescription(
              status.getCode() == Status.Code.DEADLINE_EXCEEDED
                  ? "the swarm's leader did not answer in time"
                  : status.getDescription())
          .withCause(status.getCause());
    }

    /// Delivers the response, unless the call is retried.
    private final class Relay extends ClientCall.Listener<RespT> {

      @Override
      public void onHeaders(Metadata headers) {
        requireNonNull(listener).onHeaders(headers);
      }

      @Override
      public void onMessage(RespT message) {
        synchronized (Call.this) {
          if (moving) {
            return;
          }
          answered = true;
        }
        movable.remove(Call.this);
        requireNonNull(listener).onMessage(message);
      }

      @Override
      public void onReady() {
        requireNonNull(listener).onReady();
      }

      @Override
      public void onClose(Status end, Metadata trailers) {
        var status = isBroken(end) ? broken(end) : end;
        boolean again;
        synchronized (Call.this) {
          var moved = moving && cancelled == null;
          if (!changeId.isEmpty() && !isInDoubt && (moved || mayBeDone(status, trailers))) {
            // The wait for the next leader begins now.
            isInDoubt = true;
            bePatient();
          }
          again = !answered && (moved || (mayTryAgain(status, trailers) && remainingNanos() > 0));
          moving = false;
          attempt = null;
        }
        if (again) {
          tryAgain();
        } else {
          close(mayBeDone(status, trailers) ? inDoubt(status) : status, trailers);
        }
      }

      private boolean mayTryAgain(Status status, Metadata trailers) {
        if (trailers.containsKey(NOT_BEGUN)) {
          return true;
        }
        return status.getCode() == Status.Code.UNAVAILABLE
            && (method.isSafe()
                || !changeId.isEmpty()
                || status.getCause() instanceof ConnectException);
      }

      /// Whether the call may have made its change although its result is unknown.
      private boolean mayBeDone(Status status, Metadata trailers) {
        return switch (status.getCode()) {
          case UNAVAILABLE, DEADLINE_EXCEEDED, UNKNOWN, INTERNAL ->
              !method.isSafe()
                  && !method.isIdempotent()
                  && !trailers.containsKey(NOT_BEGUN)
                  && !(status.getCause() instanceof ConnectException);
          default -> false;
        };
      }
    }
  }
}
