package dev.skein.manager.rpc;

import static java.util.Objects.requireNonNull;

import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.Context;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/// One call of a [LeaderChannel]. Makes attempts at the leader of the moment, for as long as its
/// [RetryPolicy] allows. Thread-safe.
final class LeaderCall<ReqT, RespT> extends ClientCall<ReqT, RespT> {

  /// What the calls of a channel share.
  ///
  /// @param redirectable the running calls that follow a change of leader
  record Environment(
      LeaderLocator locator,
      Executor executor,
      LongSupplier nanoTime,
      Set<LeaderCall<?, ?>> redirectable) {}

  private final Environment environment;
  private final RetryPolicy policy;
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
  private @Nullable Channel target;
  private boolean hasResponse;
  private boolean isRedirecting;
  private boolean closed;
  private int requested;
  private @Nullable Status cancelled;

  /// @param firstSentAt the index of this manager's state
  LeaderCall(
      Environment environment,
      MethodDescriptor<ReqT, RespT> method,
      CallOptions options,
      String changeId,
      long firstSentAt) {
    this.environment = environment;
    this.method = method;
    this.options = options;
    this.changeId = changeId;
    this.firstSentAt = firstSentAt;
    policy = new RetryPolicy(method, !changeId.isEmpty());
    restartTimeout();
  }

  private void restartTimeout() {
    var deadline = options.getDeadline();
    var timeout = TimeUnit.MILLISECONDS.toNanos(LeaderChannel.LEADER_TIMEOUT_MS);
    giveUpAt =
        environment.nanoTime.getAsLong()
            + (deadline == null
                ? timeout
                : Math.min(timeout, deadline.timeRemaining(TimeUnit.NANOSECONDS)));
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
    if (policy.isRepeatable() && options.getDeadline() != null) {
      environment.redirectable.add(this);
    }
    try {
      var leader = environment.locator.now();
      if (leader != null) {
        // Nothing to wait for, so no other thread. Like a retry, it ignores the caller's context.
        Context.ROOT.run(() -> send(leader));
      } else {
        sendInBackground(/* isRetry= */ false);
      }
    } catch (IllegalStateException closing) {
      stopped(closing);
    }
  }

  /// Ends the call if the manager is closing: the executor may then refuse the work, or the
  /// connections may be closed.
  private void sendInBackground(boolean isRetry) {
    try {
      environment.executor.execute(() -> awaitLeaderAndSend(isRetry));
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

  private void awaitLeaderAndSend(boolean isRetry) {
    try {
      if (isRetry) {
        environment.locator.pause(remainingNanos());
      }
      var leader = environment.locator.await(remainingNanos());
      if (leader != null) {
        send(leader);
      } else {
        close(
            Status.UNAVAILABLE.withDescription(
                "The swarm does not have a leader. It's possible that too few managers are online."
                    + " Make sure more than half of the managers are online."),
            new Metadata());
      }
    } catch (InterruptedException e) {
      close(Status.CANCELLED.withCause(e), new Metadata());
    } catch (IllegalStateException closing) {
      stopped(closing);
    }
  }

  private void send(Channel leader) {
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
        target = leader;
        call.start(new AttemptListener(), sent);
        if (requested > 0) {
          call.request(requested);
        }
        call.sendMessage(requireNonNull(request));
        call.halfClose();
        if (environment.redirectable.contains(this)) {
          redirect(); // The leader may have changed before this attempt existed.
        }
        return;
      }
    }
    close(requireNonNull(cancelled), new Metadata());
  }

  /// Cancels the attempt if another manager is known to lead now.
  synchronized void redirect() {
    var leader = environment.locator.nowUnlessClosed();
    var hasChanged = leader != null && !leader.equals(target);
    if (hasChanged && attempt != null && !hasResponse && !isRedirecting) {
      isRedirecting = true;
      attempt.cancel("another manager leads", null);
    }
  }

  private long remainingNanos() {
    return giveUpAt - environment.nanoTime.getAsLong();
  }

  /// Notifies the listener on the call's own executor: a blocking stub waits for work there, and
  /// would miss a call from another thread.
  private void close(Status end, Metadata trailers) {
    var status = isInDoubt && !policy.isConclusive(end) ? RetryPolicy.unknownOutcome(end) : end;
    synchronized (this) {
      if (closed) {
        return; // Its attempt ended while this manager was being stopped.
      }
      closed = true;
    }
    environment.redirectable.remove(this);
    var caller = requireNonNull(listener);
    var own = options.getExecutor();
    if (own == null) {
      caller.onClose(status, trailers);
    } else {
      own.execute(() -> caller.onClose(status, trailers));
    }
  }

  /// Delivers the response, unless the call is retried.
  private final class AttemptListener extends ClientCall.Listener<RespT> {

    @Override
    public void onHeaders(Metadata headers) {
      requireNonNull(listener).onHeaders(headers);
    }

    @Override
    public void onMessage(RespT message) {
      synchronized (LeaderCall.this) {
        if (isRedirecting) {
          return;
        }
        hasResponse = true;
      }
      environment.redirectable.remove(LeaderCall.this);
      requireNonNull(listener).onMessage(message);
    }

    @Override
    public void onReady() {
      requireNonNull(listener).onReady();
    }

    @Override
    public void onClose(Status end, Metadata trailers) {
      var status = RetryPolicy.normalize(end);
      boolean again;
      synchronized (LeaderCall.this) {
        var moved = isRedirecting && cancelled == null;
        if (!changeId.isEmpty() && !isInDoubt && (moved || policy.isAmbiguous(status, trailers))) {
          // The wait for the next leader begins now.
          isInDoubt = true;
          restartTimeout();
        }
        again =
            !hasResponse
                && (moved || (policy.isRetryable(status, trailers) && remainingNanos() > 0));
        isRedirecting = false;
        attempt = null;
      }
      if (again) {
        sendInBackground(/* isRetry= */ true);
      } else {
        close(
            policy.isAmbiguous(status, trailers) ? RetryPolicy.unknownOutcome(status) : status,
            trailers);
      }
    }
  }
}
