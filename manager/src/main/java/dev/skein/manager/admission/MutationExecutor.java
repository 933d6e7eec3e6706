package dev.skein.manager.admission;

import dev.skein.common.text.UserText;
import dev.skein.manager.mutation.AdmissionResult;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.review.LossNotices;
import dev.skein.manager.review.Losses;
import dev.skein.manager.rpc.ChangeId;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.rpc.UnaryResponse;
import dev.skein.model.access.Principals;
import dev.skein.model.review.Consent;
import dev.skein.proto.v1.ChangeSet;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.Receipt;
import dev.skein.proto.v1.Version;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.ClusterStore;
import dev.skein.state.StoreException;
import io.grpc.Deadline;
import io.grpc.StatusException;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.BiFunction;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Executes mutations on the leader: validates them by [Admission] and proposes their changes.
/// Thread-safe.
///
/// @param clock timestamps for changes
/// @param threads runs the admissions, which may take long in a large cluster
public record MutationExecutor(
    ClusterStore store, Admission admission, InstantSource clock, Executor threads) {
  private static final Logger LOG = LoggerFactory.getLogger(MutationExecutor.class);

  /// Maximum attempts when the state changes under a mutation.
  private static final int ATTEMPTS_MAX = 10;

  /// Maximum attempts for new objects. Networks created at once all want the next free subnet.
  private static final int CREATE_ATTEMPTS_MAX = 200;

  /// The most characters of warnings in a receipt.
  private static final int RECEIPT_WARNINGS_MAX = 2_000;

  /// A committed mutation.
  ///
  /// @param index Raft index of the log entry
  /// @param admitted without its changes, if an earlier attempt of the request has made them
  public record Done(long index, AdmissionResult admitted) {
    public Version version() {
      return Version.newBuilder().setIndex(index).build();
    }
  }

  /// Validates and proposes a mutation until it is committed or refused. The first attempt uses the
  /// local state, which on a leader is nearly always the latest. A refusal counts only on a state
  /// that is proven to be the latest. After a conflict, the mutation is validated again on the
  /// newer state: a request with a version is then refused as out of sequence, others are retried.
  ///
  /// @return fails with a [Rejection] or a [StoreException]; may complete on the store's thread
  public CompletableFuture<Done> submit(Mutation mutation) {
    return submit(mutation, (_, admitted) -> admitted);
  }

  /// As [#submit(Mutation)], with changes and losses that the state alone does not show.
  ///
  /// @param amend gets each attempt's state and decision, before the losses are checked
  public CompletableFuture<Done> submit(
      Mutation mutation, BiFunction<ClusterState, AdmissionResult, AdmissionResult> amend) {
    var attempts = new Attempts(mutation, amend);
    attempts.begin();
    // The audit record is on the manager that took the request, and may be lost with it.
    if (!attempts.principal.getForwardedBy().isEmpty()) {
      var _ = attempts.done.thenAcceptAsync(attempts::log, threads);
    }
    return attempts.done;
  }

  /// Runs [#submit] and waits for the result.
  ///
  /// @throws StatusException with a message for the user, if the mutation is refused or fails
  public Done commit(Mutation mutation) throws StatusException, InterruptedException {
    var done = submit(mutation);
    try {
      return UnaryResponse.await(done);
    } finally {
      // An interrupt ends the attempts.
      done.cancel(false);
    }
  }

  /// Validates a mutation against a state, and proposes nothing.
  public AdmissionResult dryRun(ClusterState state, Mutation mutation) throws Rejection {
    return admission.admit(state, Principals.CURRENT.get(), mutation);
  }

  /// The attempts of one mutation; each step starts the next.
  private final class Attempts {
    private final Mutation mutation;
    private final BiFunction<ClusterState, AdmissionResult, AdmissionResult> amend;
    private final Principal principal = Principals.CURRENT.get();
    private final @Nullable ChangeId change = ChangeId.CURRENT.get();
    private final @Nullable Consent consent = Consent.CURRENT.get();
    private final Deadline deadline = UnaryResponse.deadline();
    private final CompletableFuture<Done> done = new CompletableFuture<>();
    private int count;

    Attempts(Mutation mutation, BiFunction<ClusterState, AdmissionResult, AdmissionResult> amend) {
      this.mutation = mutation;
      this.amend = amend;
    }

    void log(Done committed) {
      LOG.info(
          "{} of {} at index {} for {}, through manager {}",
          mutation.getClass().getSimpleName(),
          committed.admitted().id(),
          committed.index(),
          UserText.oneLine(principal.getUser()),
          principal.getForwardedBy());
    }

    void begin() {
      try {
        threads.execute(this::propose);
      } catch (RejectedExecutionException closing) {
        done.completeExceptionally(
            new StoreException.UnavailableException("this manager is stopping", closing, false));
      }
    }

    private void propose() {
      if (done.isCancelled()) {
        return;
      }
      count++;
      try {
        if (deadline.isExpired()) {
          throw new StoreException.UnavailableException(
              "the leader is too busy: try again", null, false);
        }
        var state = store.state();
        var receipt = change == null || !mutation.concludes() ? null : change.receiptIn(state);
        if (receipt != null) {
          var earlier =
              new AdmissionResult(receipt.getObjectId(), List.of(), receipt.getWarningsList());
          done.complete(new Done(receipt.getIndex(), earlier));
          return;
        }
        var admitted = amend.apply(state, admission.admit(state, principal, mutation));
        Losses.requireAccepted(consent, admitted.losses());
        var set = changeSet(state, admitted);
        then(store.propose(set), index -> done.complete(new Done(index, admitted)));
      } catch (StatusException | RuntimeException | Error failure) {
        failed(failure);
      }
    }

    private ChangeSet changeSet(ClusterState state, AdmissionResult admitted) {
      var now = clock.instant();
      var changes = new ArrayList<>(admitted.changes());
      if (mutation.concludes()) {
        var user = Principals.named(principal);
        changes.addAll(LossNotices.recording(state, admitted.losses(), user, now));
      }
      var set = ChangeSets.of(now, changes);
      if (change == null || !mutation.concludes()) {
        return set;
      }
      var receipt =
          Receipt.newBuilder()
              .setId(change.id())
              .setObjectId(admitted.id())
              .setAnswer(mutation.answer());
      var room = RECEIPT_WARNINGS_MAX;
      for (var warning : admitted.warnings()) {
        room -= warning.length();
        if (room < 0) {
          receipt.addWarnings("further warnings were lost with the leader");
          break;
        }
        receipt.addWarnings(warning);
      }
      return set.toBuilder().setReceipt(receipt).build();
    }

    private void failed(Throwable failure) {
      var attemptsMax =
          switch (failure) {
            // The first state may be outdated, but later states are proven to be the latest.
            case Rejection _ -> 2;
            case StoreException.ConflictException _ ->
                mutation instanceof Mutation.CreateObject ? CREATE_ATTEMPTS_MAX : ATTEMPTS_MAX;
            default -> 1;
          };
      if (count < attemptsMax) {
        // Composing passes an exception that the store throws on to the caller.
        then(
            CompletableFuture.completedFuture(store).thenCompose(ClusterStore::read), _ -> begin());
      } else {
        done.completeExceptionally(failure);
      }
    }

    private <T> void then(CompletableFuture<T> step, Consumer<T> next) {
      var _ =
          step.whenComplete((result, failure) -> {
            if (failure == null) {
              next.accept(result);
            } else {
              failed(UnaryResponse.unwrapped(failure));
            }
          });
    }
  }
}
