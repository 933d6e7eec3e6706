package dev.skein.manager.control;

import dev.skein.manager.admission.MutationExecutor;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.query.ObjectLookup;
import dev.skein.manager.query.ObjectView;
import dev.skein.proto.v1.CreateObjectRequest;
import dev.skein.proto.v1.CreateObjectResponse;
import dev.skein.proto.v1.RemoveObjectRequest;
import dev.skein.proto.v1.RemoveObjectResponse;
import dev.skein.proto.v1.UpdateClusterRequest;
import dev.skein.proto.v1.UpdateClusterResponse;
import dev.skein.proto.v1.UpdateObjectRequest;
import dev.skein.proto.v1.UpdateObjectResponse;
import dev.skein.state.ClusterStore;
import dev.skein.state.IdSource;
import io.grpc.StatusException;
import java.time.InstantSource;
import java.util.concurrent.CompletableFuture;

/// Changes the cluster's settings, and the objects whose kinds have no requests of their own.
///
/// A method that returns a future does not block. Thread-safe.
record ObjectRequests(
    ClusterStore store, MutationExecutor mutations, IdSource ids, InstantSource clock) {
  CompletableFuture<CreateObjectResponse> create(CreateObjectRequest request) {
    return mutations
        .submit(new Mutation.CreateObject(request, ids.next()))
        .thenApply(done ->
            CreateObjectResponse.newBuilder()
                .addAllWarnings(done.admitted().warnings())
                .setId(done.admitted().id())
                .setIndex(done.index())
                .build());
  }

  CompletableFuture<UpdateObjectResponse> update(UpdateObjectRequest request) {
    return mutations
        .submit(new Mutation.UpdateObject(request, ids.next(), clock.instant()))
        .thenApply(done ->
            UpdateObjectResponse.newBuilder()
                .setVersion(done.version())
                .addAllWarnings(done.admitted().warnings())
                .build());
  }

  CompletableFuture<RemoveObjectResponse> remove(RemoveObjectRequest request) {
    return mutations
        .submit(new Mutation.RemoveObject(request))
        .thenApply(done -> RemoveObjectResponse.newBuilder().setIndex(done.index()).build());
  }

  UpdateClusterResponse updateCluster(UpdateClusterRequest request)
      throws StatusException, InterruptedException {
    var done = mutations.commit(new Mutation.UpdateCluster(request, clock.instant()));
    return UpdateClusterResponse.newBuilder()
        .setCluster(ObjectView.cluster(ObjectLookup.cluster(store.state())))
        .setIndex(done.index())
        .build();
  }
}
