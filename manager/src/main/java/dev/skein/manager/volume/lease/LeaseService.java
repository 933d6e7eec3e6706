package dev.skein.manager.volume.lease;

import dev.skein.manager.rpc.UnaryResponse;
import dev.skein.manager.rpc.auth.Caller;
import dev.skein.proto.v1.RenewalAnswer;
import dev.skein.proto.v1.RenewalRequest;
import dev.skein.proto.v1.VolumeLeasesGrpc;
import dev.skein.state.ClusterStore;
import io.grpc.stub.StreamObserver;

/// The RPC of [LeaseVerdicts]. Without a quorum it gives no answer.
public final class LeaseService extends VolumeLeasesGrpc.VolumeLeasesImplBase {
  private final ClusterStore store;

  public LeaseService(ClusterStore store) {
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
}
