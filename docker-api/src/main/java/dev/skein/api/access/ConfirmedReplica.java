package dev.skein.api.access;

import com.google.protobuf.Empty;
import dev.skein.api.backend.LocalNode;
import dev.skein.api.http.ApiException;
import dev.skein.api.http.ErrorResponses;
import dev.skein.proto.v1.TokensGrpc;
import dev.skein.state.ClusterState;
import io.grpc.Channel;
import io.grpc.Context;
import io.grpc.Deadline;
import io.grpc.StatusException;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/// This manager's copy of the state, and the proof that it lacks no revocation. Thread-safe.
final class ConfirmedReplica {
  private static final long PATIENCE_SECONDS = 8;

  private final LocalNode node;
  private final Channel leader;
  private final InstantSource clock;
  private final AtomicLong rounds = new AtomicLong();
  private volatile Instant provenAt = Instant.EPOCH;

  /// The reason why the last round failed. Guarded by this.
  private @Nullable String failure;

  ConfirmedReplica(LocalNode node, Channel leader, InstantSource clock) {
    this.node = node;
    this.leader = leader;
    this.clock = clock;
  }

  /// Returns the local state, which may lag.
  ClusterState state() {
    var state = node.replica();
    if (state == null) {
      throw ApiException.unavailable(
          "this node is no running manager of a swarm, and can't check tokens: ask a manager");
    }
    return state;
  }

  /// Returns when the state was last known to be the latest.
  Instant provenAt() {
    return provenAt;
  }

  /// Returns a state with all changes that were acknowledged before this call. Callers that wait at
  /// the same time share one query, so the leader has at most one from each manager.
  ///
  /// @throws ApiException 503 without a leader
  ClusterState latest() throws InterruptedException {
    var _ = state(); // Refuses on a worker.
    var begunBefore = rounds.get();
    synchronized (this) {
      if (rounds.get() == begunBefore) {
        rounds.incrementAndGet();
        failure = "it was interrupted";
        // Other callers wait for the query too, so this caller's cancellation must not cancel it.
        var own = Context.ROOT.attach();
        try {
          failure = catchUp();
        } finally {
          Context.ROOT.detach(own);
        }
      }
      if (failure != null) {
        throw ApiException.unavailable("this manager can't check tokens now: " + failure);
      }
    }
    return state();
  }

  private @Nullable String catchUp() throws InterruptedException {
    var askedAt = clock.instant();
    var deadline = Deadline.after(PATIENCE_SECONDS, TimeUnit.SECONDS);
    long index;
    try {
      var stub = TokensGrpc.newBlockingV2Stub(leader).withDeadline(deadline);
      index = stub.getIndex(Empty.getDefaultInstance()).getIndex();
    } catch (StatusException e) {
      return ErrorResponses.message(e.getStatus());
    }
    if (!node.awaitReplica(deadline, Duration.ofMillis(10), () -> state().index() >= index)) {
      return "it lags behind the leader";
    }
    provenAt = askedAt;
    return null;
  }
}
