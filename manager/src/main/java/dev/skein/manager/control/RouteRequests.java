package dev.skein.manager.control;

import dev.skein.manager.access.read.ReadScope;
import dev.skein.manager.admission.MutationExecutor;
import dev.skein.manager.capacity.stats.ClusterStats;
import dev.skein.manager.problem.ProblemTracker;
import dev.skein.manager.query.ObjectLookup;
import dev.skein.manager.route.acme.RenewCertificate;
import dev.skein.manager.route.admission.CreateRouteAuthority;
import dev.skein.manager.route.query.OpenAddresses;
import dev.skein.manager.route.query.RouteListing;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.rpc.ServerStream;
import dev.skein.proto.v1.ListRoutesRequest;
import dev.skein.proto.v1.RenewRouteRequest;
import dev.skein.proto.v1.RenewRouteResponse;
import dev.skein.proto.v1.RouteList;
import dev.skein.proto.v1.RouteRoot;
import dev.skein.state.ClusterStore;
import io.grpc.StatusException;
import java.time.InstantSource;
import java.util.concurrent.CompletableFuture;

/// Carries out the control API's requests about routes and their certificates.
///
/// A method that returns a future does not block. Thread-safe.
record RouteRequests(
    ClusterStore store,
    MutationExecutor mutations,
    ClusterStats stats,
    ProblemTracker problems,
    InstantSource clock) {
  void list(ReadScope scope, ListRoutesRequest request, ServerStream<RouteList> stream)
      throws InterruptedException {
    if (request.getExposure()) {
      for (var page : OpenAddresses.pages(scope)) {
        stream.send(page);
      }
      return;
    }
    var shown = scope.shown(problems.fresh(scope.state()));
    for (var page : new RouteListing(scope, stats.fresh(), shown, clock.instant()).pages()) {
      stream.send(page);
    }
  }

  CompletableFuture<RenewRouteResponse> renew(RenewRouteRequest request) {
    var renewal = new RenewCertificate(request.getHost(), clock.instant());
    return mutations.submit(renewal).thenApply(_ -> RenewRouteResponse.getDefaultInstance());
  }

  /// Returns the root certificate of the routes' authority. Creates a missing authority.
  RouteRoot root(ReadScope scope) throws StatusException, InterruptedException {
    if (!ObjectLookup.cluster(scope.state()).hasRouteAuthority()) {
      if (!scope.seesValues()) {
        throw Rejection.notFound(
            "the cluster has no authority for routes yet: the first route that needs it"
                + " creates it");
      }
      var _ = mutations.commit(new CreateRouteAuthority(clock.instant()));
    }
    var authority = ObjectLookup.cluster(store.state()).getRouteAuthority();
    return RouteRoot.newBuilder().setCertificate(authority.getCertificate()).build();
  }
}
