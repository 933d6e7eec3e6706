package dev.skein.manager.control;

import dev.skein.manager.access.read.ReadScope;
import dev.skein.manager.admission.MutationExecutor;
import dev.skein.manager.capacity.admission.RearrangeAdmission;
import dev.skein.manager.capacity.stats.ClusterStats;
import dev.skein.manager.capacity.stats.StatsView;
import dev.skein.manager.query.ObjectLookup;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.rpc.UnaryResponse;
import dev.skein.proto.v1.RearrangeRequest;
import dev.skein.proto.v1.RearrangeResponse;
import dev.skein.proto.v1.StatsRequest;
import dev.skein.proto.v1.StatsResponse;
import dev.skein.state.ClusterStore;
import dev.skein.state.IdSource;
import io.grpc.StatusException;
import java.time.InstantSource;

/// Carries out the control API's requests that show usage or rearrange tasks. Thread-safe.
record CapacityRequests(
    ClusterStore store,
    MutationExecutor mutations,
    ClusterStats stats,
    IdSource ids,
    InstantSource clock) {
  StatsResponse usage(ReadScope scope, StatsRequest request) throws StatusException {
    var view = new StatsView(scope, stats.fresh());
    return switch (request.getKind()) {
      case OBJECT_KIND_NODE -> view.of(ObjectLookup.node(scope.state(), request.getRef()));
      case OBJECT_KIND_SERVICE -> view.of(ObjectLookup.service(scope, request.getRef()));
      case OBJECT_KIND_UNSPECIFIED -> view.ofCluster();
      default ->
          throw Rejection.invalid(
              "there are no stats of kind %d: ask for a service, a node or nothing",
              request.getKindValue());
    };
  }

  RearrangeResponse rearrange(RearrangeRequest request)
      throws StatusException, InterruptedException {
    var id = ids.next();
    var now = clock.instant();
    if (!request.getDryRun()) {
      var done = mutations.commit(new RearrangeAdmission.Rearrange(request, id, now));
      var isRepeated = done.admitted().changes().isEmpty();
      return RearrangeAdmission.answer(store.state(), isRepeated ? done.admitted().id() : id)
          .toBuilder()
          .setIndex(done.index())
          .build();
    }
    return RearrangeAdmission.proposal(UnaryResponse.await(store.read()), request);
  }
}
