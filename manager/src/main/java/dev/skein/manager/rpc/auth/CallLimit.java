package dev.skein.manager.rpc.auth;

import io.grpc.ForwardingServerCallListener.SimpleForwardingServerCallListener;
import io.grpc.Grpc;
import io.grpc.ServerCall;
import java.net.InetSocketAddress;
import java.util.HashMap;
import java.util.Map;

/// Limits concurrent calls per worker, over all its connections, and per address for callers
/// without a certificate. Managers forward their clients' calls and have no limit. Thread-safe.
final class CallLimit {

  /// A worker has one session, at most 200 log streams and 128 commands.
  static final int WORKER = 512;

  /// A joining node makes one call at a time, and an address may have 128 connections.
  static final int STRANGERS = 128;

  private final Map<String, Integer> calls = new HashMap<>();

  /// The node id or address that the call counts against.
  static String holder(Caller caller, ServerCall<?, ?> call) {
    if (caller.isMember()) {
      return caller.nodeId();
    }
    return call.getAttributes().get(Grpc.TRANSPORT_ATTR_REMOTE_ADDR) instanceof InetSocketAddress at
        ? "address " + at.getAddress()
        : "an unknown address";
  }

  /// Counts a new call; false if `holder` already has `max` calls.
  synchronized boolean begin(String holder, int max) {
    if (calls.getOrDefault(holder, 0) >= max) {
      return false;
    }
    calls.merge(holder, 1, Integer::sum);
    return true;
  }

  private synchronized void end(String holder) {
    calls.computeIfPresent(holder, (any, count) -> count == 1 ? null : Integer.valueOf(count - 1));
  }

  /// Releases the call when it ends: gRPC calls either `onComplete` or `onCancel`.
  <Q> ServerCall.Listener<Q> counted(String holder, ServerCall.Listener<Q> listener) {
    return new SimpleForwardingServerCallListener<>(listener) {
      @Override
      public void onComplete() {
        end(holder);
        super.onComplete();
      }

      @Override
      public void onCancel() {
        end(holder);
        super.onCancel();
      }
    };
  }
}
