package dev.skein.manager.control;

import dev.skein.manager.control.Admission.Admitted;
import dev.skein.manager.rpc.Answer;
import dev.skein.proto.v1.Version;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterStore;
import dev.skein.state.StoreException;
import io.grpc.StatusException;
import java.time.InstantSource;

/// Executes mutations on the leader: validates them by [Admission] and proposes their changes.
/// Blocks the calling thread. Thread-safe.
public final class Mutations {
  /// Maximum attempts when the state changes under a mutation.
  private static final int ATTEMPTS_MAX = 10;

  /// The same for new objects: networks created at the same time all want the next free subnet.
  private static final int CREATE_ATTEMPTS_MAX = 200;

  private final ClusterStore store;
  private final Admission admission;
  private final InstantSource clock;

  /// @param clock timestamps for changes
  public Mutations(ClusterStore store, Admission admission, InstantSource clock) {
    this.store = store;
    this.admission = admission;
    this.clock = clock;
  }

  /// A committed mutation.
  ///
  /// @param index Raft index of the log entry
  public record Done(long index, Admitted admitted) {
    Version version() {
      return Version.newBuilder().setIndex(index).build();
    }
  }

  /// Validates and proposes a mutation until it is committed or refused. The first attempt uses the
  /// local state, which on a leader is nearly always the latest. A refusal counts only on a state
  /// that is proven to be the latest. After a conflict, the mutation is validated again on the
  /// newer state: a request with a version is then refused as out of sequence, others are retried.
  ///
  /// @throws StatusException with a message for the user, if the mutation is refused or fails
  public Done commit(Mutation mutation) throws StatusException, InterruptedException {
    for (var attempt = 1; ; attempt++) {
      var proven = attempt > 1;
      var state = proven ? Answer.await(store.read()) : store.state();
      Admitted admitted;
      try {
        admitted = admission.admit(state, mutation);
      } catch (Rejection rejection) {
        if (proven) {
          throw rejection;
        }
        continue;
      }
      try {
        var index = Answer.await(store.propose(ChangeSets.of(clock.instant(), admitted.changes())));
        return new Done(index, admitted);
      } catch (StatusException failure) {
        if (attempt
                == (mutation instanceof Mutation.CreateObject ? CREATE_ATTEMPTS_MAX : ATTEMPTS_MAX)
            || !(failure.getStatus().getCause() instanceof StoreException.ConflictException)) {
          throw failure;
        }
      }
    }
  }
}
