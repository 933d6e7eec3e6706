package dev.skein.manager.control;

import dev.skein.manager.access.read.ReadScope;
import dev.skein.manager.admission.MutationExecutor;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.problem.ProblemTracker;
import dev.skein.manager.query.ObjectLookup;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.rpc.UnaryResponse;
import dev.skein.manager.service.protection.ClosedRoutes;
import dev.skein.manager.service.protection.Protections;
import dev.skein.manager.service.query.Convergence;
import dev.skein.manager.service.query.ServiceExplanation;
import dev.skein.manager.stack.FoundData;
import dev.skein.manager.volume.session.VolumeQueries;
import dev.skein.model.access.Principals;
import dev.skein.model.review.Consent;
import dev.skein.proto.v1.ConvergenceRequest;
import dev.skein.proto.v1.CreateServiceRequest;
import dev.skein.proto.v1.CreateServiceResponse;
import dev.skein.proto.v1.ExplainServiceRequest;
import dev.skein.proto.v1.ExplainServiceResponse;
import dev.skein.proto.v1.RemoveServiceRequest;
import dev.skein.proto.v1.RemoveServiceResponse;
import dev.skein.proto.v1.ServiceConvergence;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.UpdateServiceRequest;
import dev.skein.proto.v1.UpdateServiceResponse;
import dev.skein.proto.v1.UserRole;
import dev.skein.state.ClusterStore;
import dev.skein.state.IdSource;
import io.grpc.Context;
import io.grpc.StatusException;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

/// Carries out the control API's requests about one service.
///
/// A method that returns a future does not block. Thread-safe.
record ServiceRequests(
    ClusterStore store,
    MutationExecutor mutations,
    ProblemTracker problems,
    VolumeQueries questions,
    IdSource ids,
    InstantSource clock) {
  CompletableFuture<CreateServiceResponse> create(CreateServiceRequest request) {
    var creation = new Mutation.CreateService(request, ids.next(), clock.instant());
    return submit(creation, request.getSpec())
        .thenApply(done ->
            CreateServiceResponse.newBuilder()
                .setId(done.admitted().id())
                .addAllWarnings(done.admitted().warnings())
                .setIndex(done.index())
                .build());
  }

  /// Submits a mutation that brings this spec, with what the nodes have for the mounts that it
  /// adds.
  private CompletableFuture<MutationExecutor.Done> submit(Mutation mutation, ServiceSpec spec) {
    var isAdmin = isAdmin();
    return findData(mutation, spec)
        .thenComposeAsync(
            found ->
                mutations.submit(
                    mutation, (state, admitted) -> found.amend(state, spec, admitted, isAdmin)),
            Context.current()::run);
  }

  private static boolean isAdmin() {
    return Principals.has(Principals.CURRENT.get(), UserRole.USER_ROLE_ADMIN);
  }

  /// Nodes inspect the mounts as root, so only an admin's request may ask them before it is
  /// admitted.
  private CompletableFuture<FoundData> findData(Mutation mutation, ServiceSpec spec) {
    if (isAdmin() || spec.getTaskTemplate().getContainerSpec().getMountsCount() == 0) {
      return FoundData.ask(store.state(), List.of(spec), questions);
    }
    return store
        .read()
        .thenComposeAsync(
            state -> {
              try {
                var _ = mutations.dryRun(state, mutation);
                return FoundData.ask(state, List.of(spec), questions);
              } catch (Rejection _) {
                // The submission repeats the refusal, or finds the receipt of an earlier attempt.
                return CompletableFuture.completedFuture(new FoundData(Map.of()));
              }
            },
            Context.current().fixedContextExecutor(mutations.threads()));
  }

  CompletableFuture<UpdateServiceResponse> update(UpdateServiceRequest request) {
    var dropped = Protections.droppedBy(Consent.CURRENT.get());
    return submit(new Mutation.UpdateService(request, dropped, clock.instant()), newSpec(request))
        .thenApply(done ->
            UpdateServiceResponse.newBuilder()
                .setVersion(done.version())
                .addAllWarnings(done.admitted().warnings())
                .build());
  }

  /// Returns the warnings that an update would cause.
  UpdateServiceResponse preview(UpdateServiceRequest request)
      throws StatusException, InterruptedException {
    var update = new Mutation.UpdateService(request, clock.instant());
    var spec = newSpec(request);
    var found = UnaryResponse.await(findData(update, spec));
    var state = UnaryResponse.await(store.read());
    var admitted = found.amend(state, spec, mutations.dryRun(state, update), isAdmin());
    return UpdateServiceResponse.newBuilder().addAllWarnings(admitted.warnings()).build();
  }

  /// A rollback or a promotion ignores the spec that its request carries.
  private static ServiceSpec newSpec(UpdateServiceRequest request) {
    return request.getRollback() || request.getPromote()
        ? ServiceSpec.getDefaultInstance()
        : request.getSpec();
  }

  CompletableFuture<RemoveServiceResponse> remove(RemoveServiceRequest request) {
    return mutations
        .submit(new Mutation.RemoveService(request))
        .thenApply(done ->
            RemoveServiceResponse.newBuilder()
                .setIndex(done.index())
                .addAllWarnings(done.admitted().warnings())
                .build());
  }

  ExplainServiceResponse explain(ReadScope scope, ExplainServiceRequest request)
      throws StatusException {
    var service = ObjectLookup.service(scope, request.getRef());
    var shown = scope.shown(problems.fresh(scope.state()));
    return ServiceExplanation.shown(scope, service, shown, clock.instant());
  }

  ServiceConvergence convergence(ReadScope scope, ConvergenceRequest request)
      throws StatusException {
    var service = ObjectLookup.service(scope, request.getRef());
    var found = Convergence.of(scope.state(), service, request, clock.instant());
    return scope.redacted(
        service,
        request.getRollback() ? ClosedRoutes.afterRollback(scope.state(), service, found) : found);
  }
}
