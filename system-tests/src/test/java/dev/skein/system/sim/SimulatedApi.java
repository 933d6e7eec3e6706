package dev.skein.system.sim;

import dev.skein.manager.admission.Admission;
import dev.skein.manager.admission.MutationExecutor;
import dev.skein.manager.capacity.stats.ClusterStats;
import dev.skein.manager.control.ControlService;
import dev.skein.manager.problem.ProblemTracker;
import dev.skein.manager.query.EventLog;
import dev.skein.manager.session.dispatch.ProposalOutcome;
import dev.skein.manager.volume.backup.VolumeBackupService;
import dev.skein.manager.volume.service.ClusterVolumeService;
import dev.skein.manager.volume.session.VolumeQueries;
import dev.skein.model.access.Principals;
import dev.skein.model.review.Consent;
import dev.skein.node.backup.ResticKeys;
import dev.skein.proto.v1.ChangeSet;
import dev.skein.proto.v1.DispatcherMessage;
import dev.skein.proto.v1.Loss;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.Review;
import dev.skein.proto.v1.UserRole;
import dev.skein.state.ClusterState;
import dev.skein.state.ClusterStore;
import dev.skein.state.InMemoryStore;
import dev.skein.state.StoreException;
import dev.skein.state.Watch;
import io.grpc.Context;
import io.grpc.Status;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/// The leader's real API services, called by an admin who accepts no losses. Simulated time passes
/// while a call waits for its commit, so no event may make a call.
final class SimulatedApi {
  /// The error of a request that may or may not have been committed.
  static final String OUTCOME_UNKNOWN = "the leader did not respond";

  private static final Principal ADMIN =
      Principal.newBuilder().setUser("operator").setRole(UserRole.USER_ROLE_ADMIN).build();

  final ControlService control;
  final ClusterVolumeService volumes;
  final VolumeBackupService backups;
  private final SimulatedCluster cluster;
  private final SimulatedStorage storage;
  private final VolumeQueries questions;

  /// A failed check during a call, which the API's error handling must not swallow.
  private @Nullable RuntimeException failedCheck;

  /// The error of a call, as its user sees it.
  static final class Refusal extends Exception {
    Refusal(String message) {
      super(message, null, false, false);
    }
  }

  SimulatedApi(SimulatedCluster cluster, SimulatedStorage storage) {
    this.cluster = cluster;
    this.storage = storage;
    var store = new Store();
    var ids = cluster.ids();
    InstantSource clock = cluster::now;
    var admission = new Admission(List::of, new SecureRandom());
    var mutations = new MutationExecutor(store, admission, clock, Runnable::run);
    questions = new VolumeQueries(this::ask, ids);
    var events = new EventLog(new InMemoryStore(), clock);
    events.close();
    var problems =
        new ProblemTracker(store, Map::of, List::of, clock, () -> clock.millis() * 1_000_000);
    control =
        new ControlService(
            store,
            mutations,
            List::of,
            _ -> CompletableFuture.failedFuture(new UnsupportedOperationException()),
            events,
            (_, caller) -> caller.onCompleted(),
            new ClusterStats(clock),
            problems,
            questions,
            ids,
            clock,
            Runnable::run);
    volumes = new ClusterVolumeService(store, mutations, questions, Map::of, ids, clock);
    backups =
        new VolumeBackupService(
            store, mutations, questions, new ResticKeys(Path.of("unused")), "", ids, clock);
  }

  <Q, A> A call(BiConsumer<Q, StreamObserver<A>> method, Q request) throws Refusal {
    if (cluster.leader() == null) {
      throw new Refusal("there is no leader");
    }
    var response = new CompletableFuture<A>();
    var caller =
        new StreamObserver<A>() {
          @Override
          public void onNext(A value) {
            response.complete(value);
          }

          @Override
          public void onError(Throwable failure) {
            response.completeExceptionally(failure);
          }

          @Override
          public void onCompleted() {}
        };
    Context.current()
        .withValue(Principals.CURRENT, ADMIN)
        .run(() -> method.accept(request, caller));
    if (failedCheck != null) {
      throw failedCheck;
    } else if (!response.isCompletedExceptionally()) {
      return response.resultNow();
    }
    var failure = response.exceptionNow();
    var status = Status.fromThrowable(failure);
    if (status.getCode() == Status.Code.UNKNOWN) {
      throw new IllegalStateException(failure);
    }
    var text = new StringBuilder(String.valueOf(status.getDescription()));
    losses(failure).forEach(loss -> text.append("; ").append(loss.getText()));
    throw new Refusal(text.toString());
  }

  private static List<Loss> losses(Throwable failure) {
    var trailers = Status.trailersFromThrowable(failure);
    var review = trailers == null ? null : trailers.get(Consent.REVIEW);
    try {
      return review == null ? List.of() : Review.parseFrom(review).getLossesList();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private CompletableFuture<Boolean> ask(String nodeId, DispatcherMessage message) {
    var worker = cluster.worker(nodeId);
    return CompletableFuture.completedFuture(
        worker.isConnectedSince(cluster.now())
            && questions.deliver(nodeId, storage.respond(worker, message.getVolumeQuestion())));
  }

  /// Proposes through the simulated log, so that a request can race with the planners.
  private final class Store implements ClusterStore {
    @Override
    public ClusterState state() {
      return cluster.state();
    }

    @Override
    public CompletableFuture<ClusterState> read() {
      return CompletableFuture.completedFuture(state());
    }

    @Override
    public CompletableFuture<Long> propose(ChangeSet set) {
      var outcomes = new ArrayList<ProposalOutcome>();
      var leader = cluster.leader();
      if (leader != null) {
        leader.propose(set, outcomes::add);
      }
      var end = cluster.now().plusSeconds(1);
      var isWaiting = true;
      try {
        while (isWaiting && outcomes.isEmpty()) {
          isWaiting = cluster.time().step(end);
        }
      } catch (RuntimeException failure) {
        failedCheck = failure;
      }
      return switch (outcomes.isEmpty() ? null : outcomes.getFirst()) {
        case ProposalOutcome.Committed(var index) -> CompletableFuture.completedFuture(index);
        case ProposalOutcome.Conflicting(var reason) ->
            CompletableFuture.failedFuture(new StoreException.ConflictException(reason));
        case null, default ->
            CompletableFuture.failedFuture(
                new StoreException.UnavailableException(OUTCOME_UNKNOWN, null, true));
      };
    }

    @Override
    public Watch watch(Runnable available) {
      throw new UnsupportedOperationException("no simulated request watches the state");
    }
  }
}
