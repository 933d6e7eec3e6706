package dev.skein.manager.volume.lease;

import dev.skein.manager.rpc.UnaryResponse;
import dev.skein.manager.rpc.auth.Caller;
import dev.skein.proto.v1.LeaseVerdict;
import dev.skein.proto.v1.RenewalAnswer;
import dev.skein.proto.v1.RenewalRequest;
import dev.skein.proto.v1.VolumeLeasesGrpc;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterStore;
import dev.skein.state.Kinds;
import io.grpc.stub.StreamObserver;
import java.time.InstantSource;
import java.util.List;

/// The RPC of [LeaseVerdicts]. Without a quorum it gives no answer.
public final class LeaseService extends VolumeLeasesGrpc.VolumeLeasesImplBase {
  private final ClusterStore store;
  private final InstantSource clock;

  public LeaseService(ClusterStore store, InstantSource clock) {
    this.clock = clock;
    this.store = store;
  }

  @Override
  public void renew(RenewalRequest request, StreamObserver<RenewalAnswer> caller) {
    var nodeId = Caller.current().nodeId();
    UnaryResponse.to(
        caller,
        () -> {
          var verdict = LeaseVerdicts.of(UnaryResponse.await(store.read()), nodeId, request);
          return RenewalAnswer.newBuilder().setVerdict(verdict).build();
        });
  }

  /// A commit that conflicts fails the call, and the owner asks again.
  @Override
  public void extend(RenewalRequest request, StreamObserver<RenewalAnswer> caller) {
    var nodeId = Caller.current().nodeId();
    UnaryResponse.to(
        caller,
        () -> {
          var extended = LeaseVerdicts.extended(UnaryResponse.await(store.read()), nodeId, request);
          if (extended != null) {
            var change = ChangeSets.update(Kinds.VOLUME_JOB, extended);
            UnaryResponse.await(store.propose(ChangeSets.of(clock.instant(), List.of(change))));
          }
          var verdict = LeaseVerdicts.of(UnaryResponse.await(store.read()), nodeId, request);
          var isLong = extended != null && verdict == LeaseVerdict.LEASE_VERDICT_GRANTED;
          return RenewalAnswer.newBuilder()
              .setVerdict(isLong ? LeaseVerdict.LEASE_VERDICT_EXTENDED : verdict)
              .build();
        });
  }
}
