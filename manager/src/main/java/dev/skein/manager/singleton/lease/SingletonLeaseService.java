package dev.skein.manager.singleton.lease;

import dev.skein.common.time.Wait;
import dev.skein.manager.rpc.UnaryResponse;
import dev.skein.manager.rpc.auth.Caller;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.LeaseVerdict;
import dev.skein.proto.v1.PrepareStopRequest;
import dev.skein.proto.v1.PrepareStopResponse;
import dev.skein.proto.v1.SingletonLeasesGrpc;
import dev.skein.proto.v1.SingletonRenewalRequest;
import dev.skein.proto.v1.SingletonRenewalResponse;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.ClusterStore;
import io.grpc.Status;
import io.grpc.StatusException;
import io.grpc.stub.StreamObserver;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Function;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// The RPCs of [SingletonRenewal]. Without a quorum, they give no response.
public final class SingletonLeaseService extends SingletonLeasesGrpc.SingletonLeasesImplBase {
  private static final Logger LOG = LoggerFactory.getLogger(SingletonLeaseService.class);

  /// A commit conflicts with any other change of the cluster's object.
  private static final int ATTEMPTS = 3;

  /// A node asks every two seconds, so this gives each two chances.
  private static final Duration EXTENSION_WAIT = Duration.ofMillis(4_500);

  private static final Duration POLL = Duration.ofMillis(50);

  private final ClusterStore store;
  private final LeaseGrants grants;
  private final InstantSource clock;

  /// Keeps the commits of long leases from conflicting with each other.
  private final ReentrantLock extending = new ReentrantLock(true);

  public SingletonLeaseService(ClusterStore store, LeaseGrants grants, InstantSource clock) {
    this.store = store;
    this.grants = grants;
    this.clock = clock;
  }

  @Override
  public void renew(
      SingletonRenewalRequest request, StreamObserver<SingletonRenewalResponse> caller) {
    var nodeId = Caller.current().nodeId();
    UnaryResponse.to(caller, () -> renewed(nodeId, request));
  }

  SingletonRenewalResponse renewed(String nodeId, SingletonRenewalRequest request)
      throws StatusException, InterruptedException {
    var state = UnaryResponse.await(store.read());
    var renewal = SingletonRenewal.of(state, nodeId, request, clock.instant());
    var verdict = renewal.verdict();
    if (verdict == LeaseVerdict.LEASE_VERDICT_EXTENDED) {
      if (!grants.tryExtension(request.getTaskId(), clock.instant()) || !extend(nodeId, request)) {
        verdict = SingletonRenewal.withoutExtension(store.state(), nodeId, request);
      }
    } else if (!renewal.changes().isEmpty()) {
      // A slow disk must not delay the renewal. If this fails, the next request repeats it.
      var _ = store.propose(ChangeSets.of(clock.instant(), renewal.changes()));
    }
    if (verdict == LeaseVerdict.LEASE_VERDICT_GRANTED
        || verdict == LeaseVerdict.LEASE_VERDICT_EXTENDED) {
      grants.granted(request.getTaskId(), clock.instant());
    }
    return SingletonRenewalResponse.newBuilder()
        .setVerdict(verdict)
        .setIndex(state.index())
        .build();
  }

  /// Returns whether a long lease is committed.
  private boolean extend(String nodeId, SingletonRenewalRequest request)
      throws InterruptedException {
    if (!extending.tryLock(EXTENSION_WAIT.toMillis(), TimeUnit.MILLISECONDS)) {
      return false;
    }
    try {
      Function<ClusterState, List<Change>> extension =
          state -> {
            var renewal = SingletonRenewal.of(state, nodeId, request, clock.instant());
            return renewal.verdict() == LeaseVerdict.LEASE_VERDICT_EXTENDED
                ? renewal.changes()
                : List.of();
          };
      return commit(extension) != 0;
    } finally {
      extending.unlock();
    }
  }

  /// Returns the log index of the changes, or 0 if there are none or they may not be committed.
  private long commit(Function<ClusterState, List<Change>> decision) throws InterruptedException {
    for (var attempt = 0; attempt < ATTEMPTS; attempt++) {
      var changes = decision.apply(store.state());
      if (changes.isEmpty()) {
        break;
      }
      try {
        return UnaryResponse.await(store.propose(ChangeSets.of(clock.instant(), changes)));
      } catch (StatusException e) {
        LOG.debug("a long lease was not committed: {}", e.getMessage());
        if (e.getStatus().getCode() != Status.Code.ABORTED) {
          break;
        }
      }
    }
    return 0;
  }

  @Override
  public void prepareStop(PrepareStopRequest request, StreamObserver<PrepareStopResponse> caller) {
    var nodeId = Caller.current().nodeId();
    UnaryResponse.to(caller, () -> prepared(nodeId));
  }

  private PrepareStopResponse prepared(String nodeId) throws InterruptedException {
    var index =
        commit(state ->
            Stream.ofNullable(SingletonRenewal.beforeStopOf(state, nodeId, clock.instant()))
                .toList());
    Wait.upTo(EXTENSION_WAIT)
        .every(POLL)
        .until(() -> index == 0 || SingletonRenewal.areAllExtended(store.state(), index));
    return PrepareStopResponse.getDefaultInstance();
  }
}
