package dev.skein.manager.rpc;

import dev.skein.state.ClusterState;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ConnectivityState;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/// A channel to the current leader, for calls with one request message.
///
/// A call waits for a leader until its deadline, at most [#LEADER_TIMEOUT_MS]. It is retried, at
/// the leader of that time, only if that is safe: its method has no side effects, the manager
/// answered that it had not begun, the connection could not be opened, or its change has a
/// [ChangeId]. If a change may have been made and no leader tells, the call ends in
/// [Status#UNKNOWN], unless its method is idempotent. Any other error status means that the change
/// was not made.
///
/// A leader that hangs or is cut off does not end its calls. When another manager leads, calls that
/// can be repeated move there if they have a deadline. A call without a deadline is a stream, which
/// may be silent for long.
public final class LeaderChannel extends Channel {

  /// Trailer of a call that was refused before it did anything, and so can be retried elsewhere.
  public static final Metadata.Key<String> NOT_BEGUN =
      Metadata.Key.of("skein-not-begun", Metadata.ASCII_STRING_MARSHALLER);

  /// Longest time that a call waits for a leader, in milliseconds.
  static final long LEADER_TIMEOUT_MS = 5_000;

  private final LeaderCall.Environment calls;
  private volatile Supplier<ClusterState> state = ClusterState::empty;
  private volatile Supplier<String> ids = () -> "";

  /// @param executor runs blocking work; each waiting call occupies a thread
  public LeaderChannel(LeaderLocator locator, Executor executor, LongSupplier nanoTime) {
    calls = new LeaderCall.Environment(locator, executor, nanoTime, ConcurrentHashMap.newKeySet());
  }

  @Override
  public <ReqT, RespT> ClientCall<ReqT, RespT> newCall(
      MethodDescriptor<ReqT, RespT> method, CallOptions options) {
    if (!method.getType().clientSendsOneMessage()) {
      throw new IllegalArgumentException(
          method.getFullMethodName() + " streams its request; it cannot be repeated");
    }
    var changeId = ChangeId.isGiven(method) ? ids.get() : "";
    return new LeaderCall<>(calls, method, options, changeId, state.get().index());
  }

  /// Gives later changes ids.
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
    if (calls.locator().nowUnlessClosed() instanceof ManagedChannel leader
        && leader.getState(false) == ConnectivityState.TRANSIENT_FAILURE) {
      leader.enterIdle();
    }
    calls.locator().changed();
    calls.redirectable().forEach(LeaderCall::redirect);
    if (!calls.redirectable().isEmpty()) {
      try {
        calls.executor().execute(this::keepRedirecting);
      } catch (RejectedExecutionException closing) {
        // The calls end with their connections.
      }
    }
  }

  /// Keeps checking for a while: the new leader's address may become known later, without an event.
  private void keepRedirecting() {
    var end = calls.nanoTime().getAsLong() + TimeUnit.MILLISECONDS.toNanos(LEADER_TIMEOUT_MS);
    try {
      for (var left = end - calls.nanoTime().getAsLong();
          left > 0 && !calls.redirectable().isEmpty();
          left = end - calls.nanoTime().getAsLong()) {
        calls.locator().pause(left);
        calls.redirectable().forEach(LeaderCall::redirect);
      }
    } catch (InterruptedException stopped) {
      Thread.currentThread().interrupt();
    }
  }

  @Override
  public String authority() {
    return "leader";
  }
}
