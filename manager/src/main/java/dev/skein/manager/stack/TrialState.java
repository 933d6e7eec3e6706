package dev.skein.manager.stack;

import static dev.skein.manager.rpc.Rejection.invalid;

import com.google.protobuf.Message;
import dev.skein.manager.admission.Admission;
import dev.skein.manager.mutation.AdmissionResult;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.rpc.Rejection;
import dev.skein.proto.v1.Change;
import dev.skein.state.ChangeOutcome;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.Kind;
import java.security.SecureRandom;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;

/// A private copy of the state, on which each step sees the earlier steps. Owned by one thread.
final class TrialState {
  static final Admission ADMISSION = new Admission(List::of, new SecureRandom());

  /// Room for the version and the times that an object gets when it is committed.
  private static final int STAMP_BYTES = 256;

  private final Instant now;
  private final List<Change> changes = new ArrayList<>();
  private ClusterState state;
  private int bytes;

  TrialState(ClusterState state, Instant now) {
    this.state = state;
    this.now = now;
  }

  ClusterState state() {
    return state;
  }

  Instant now() {
    return now;
  }

  /// The changes so far. They fit the first state only if no object was changed twice.
  List<Change> changes() {
    return changes;
  }

  /// The serialized size of the changes.
  int bytes() {
    return bytes;
  }

  /// Validates a mutation as if a user had asked for it, without applying it.
  AdmissionResult check(Mutation mutation) throws Rejection {
    return ADMISSION.validate(state, mutation);
  }

  /// Validates and applies a mutation.
  ///
  /// @return its warnings
  List<String> admit(Mutation mutation) throws Rejection {
    var admitted = check(mutation);
    apply(admitted.changes());
    return admitted.warnings();
  }

  /// Refuses an object that the log would not take, since a deployment would retry it for ever.
  <M extends Message> void update(Kind<M> kind, M object) throws Rejection {
    applyIfItFits(ChangeSets.update(kind, object));
  }

  /// Works like [#update], for a new object.
  <M extends Message> void create(Kind<M> kind, M object) throws Rejection {
    applyIfItFits(ChangeSets.create(kind, object));
  }

  private void applyIfItFits(Change change) throws Rejection {
    var limit = ChangeSets.bytesMax(change) - STAMP_BYTES;
    if (change.getSerializedSize() > limit) {
      throw invalid("its %d bytes exceed the limit of %d", change.getSerializedSize(), limit);
    }
    apply(List.of(change));
  }

  /// Applies all of the changes or none.
  void apply(List<Change> more) throws Rejection {
    var set = ChangeSets.of(now, more);
    var applied = state.apply(state.index() + 1, List.of(set));
    if (applied.outcomes().getFirst() instanceof ChangeOutcome.Conflict(var message)) {
      throw invalid("%s", message);
    }
    state = applied.state();
    changes.addAll(more);
    bytes += set.getSerializedSize();
  }
}
