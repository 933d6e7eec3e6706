package dev.skein.manager.control;

import dev.skein.manager.admission.MutationExecutor;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.query.ObjectLookup;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.rpc.UnaryResponse;
import dev.skein.proto.v1.LeadNodeRequest;
import dev.skein.proto.v1.LeadNodeResponse;
import dev.skein.proto.v1.RemoveNodeRequest;
import dev.skein.proto.v1.RemoveNodeResponse;
import dev.skein.proto.v1.UpdateNodeRequest;
import dev.skein.proto.v1.UpdateNodeResponse;
import dev.skein.state.ClusterStore;
import io.grpc.StatusException;
import java.time.InstantSource;
import java.util.concurrent.CompletableFuture;

/// Carries out the control API's requests about one node.
///
/// A method that returns a future does not block. Thread-safe.
record NodeRequests(
    ClusterStore store,
    MutationExecutor mutations,
    LeaderTransfer succession,
    InstantSource clock) {
  CompletableFuture<UpdateNodeResponse> update(UpdateNodeRequest request) {
    return mutations
        .submit(new Mutation.UpdateNode(request, clock.instant()))
        .thenApply(done ->
            UpdateNodeResponse.newBuilder()
                .setVersion(done.version())
                .addAllWarnings(done.admitted().warnings())
                .build());
  }

  /// Returns the warnings that an update would cause.
  UpdateNodeResponse preview(UpdateNodeRequest request)
      throws StatusException, InterruptedException {
    var update = new Mutation.UpdateNode(request, clock.instant());
    var admitted = mutations.dryRun(UnaryResponse.await(store.read()), update);
    return UpdateNodeResponse.newBuilder().addAllWarnings(admitted.warnings()).build();
  }

  CompletableFuture<RemoveNodeResponse> remove(RemoveNodeRequest request) {
    return mutations
        .submit(new Mutation.RemoveNode(request))
        .thenApply(done ->
            RemoveNodeResponse.newBuilder()
                .setIndex(done.index())
                .addAllWarnings(done.admitted().warnings())
                .build());
  }

  LeadNodeResponse lead(LeadNodeRequest request) throws StatusException, InterruptedException {
    var state = UnaryResponse.await(store.read());
    var node = ObjectLookup.node(state, request.getRef());
    if (!node.hasManagerStatus()) {
      throw Rejection.precondition("node %s is not a manager: promote it first", request.getRef());
    }
    UnaryResponse.await(succession.to(node.getId()));
    return LeadNodeResponse.getDefaultInstance();
  }
}
