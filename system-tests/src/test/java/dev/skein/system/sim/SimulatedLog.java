package dev.skein.system.sim;

import dev.skein.manager.session.dispatch.ProposalOutcome;
import dev.skein.proto.v1.ChangeSet;
import dev.skein.proto.v1.Service;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.Commit;
import dev.skein.state.InMemoryStore;
import dev.skein.state.StoreException;
import dev.skein.state.Watch;
import io.grpc.StatusException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;

/// Raft as its users see it: proposals are committed in order after a delay. When the leader
/// changes, some of the pending proposals are still committed and the others are lost; the old
/// leader learns neither.
final class SimulatedLog {
  /// From this seed on, the planners' sets often conflict.
  static final int CONTESTED_FROM = 10_000;

  private static final int CONTESTED_ONE_IN = 5;

  private final SimulatedTime time;
  private final Chance chance;
  private InMemoryStore store = new InMemoryStore();
  private Watch watch = store.watch();
  private final ArrayDeque<Entry> underWay = new ArrayDeque<>();
  private final List<Consumer<Commit>> readers = new ArrayList<>();
  private final List<Consumer<Commit>> followers = new ArrayList<>();
  private final boolean contested;
  private long term;

  private record Entry(long term, ChangeSet set, Consumer<ProposalOutcome> outcome) {}

  @FunctionalInterface
  interface StoreUser {
    void use(InMemoryStore store) throws StatusException, InterruptedException;
  }

  SimulatedLog(SimulatedTime time, Chance chance, long seed) {
    this.contested = seed >= CONTESTED_FROM;
    this.time = time;
    this.chance = chance;
  }

  ClusterState state() {
    return store.state();
  }

  long term() {
    return term;
  }

  /// Passes every commit to a reader, across leaders.
  void read(Consumer<Commit> reader) {
    readers.add(reader);
  }

  /// Passes every commit of this term to a follower.
  void follow(Consumer<Commit> follower) {
    followers.add(follower);
  }

  /// Begins a term, and decides which pending proposals of the last leader are committed.
  void elect() {
    var kept = underWay.isEmpty() ? 0 : chance.below(underWay.size() + 1);
    followers.clear();
    term++;
    for (var entry : List.copyOf(underWay)) {
      if (kept-- > 0) {
        commit(entry.set);
      }
    }
    underWay.clear();
  }

  /// Starts a new log from a restored state.
  void restore(ClusterState restored) {
    term++;
    underWay.clear();
    store = new InMemoryStore(restored);
    watch = store.watch();
  }

  /// Proposes a change set in a term. Reports the outcome only while that term lasts.
  void propose(long ofTerm, ChangeSet set, Consumer<ProposalOutcome> outcome) {
    if (ofTerm != term) {
      return;
    }
    underWay.add(new Entry(ofTerm, set, outcome));
    time.after(chance.micros(300, 5_000), () -> commitNext(ofTerm));
  }

  /// Proposes a set of the planners. On a busy cluster, such a set often has an object that a user
  /// has just changed, and all other changes of the set are refused with it.
  void proposePlan(long ofTerm, ChangeSet set, Consumer<ProposalOutcome> outcome) {
    var proposed = set.toBuilder();
    if (contested && chance.in(CONTESTED_ONE_IN)) {
      proposed.addChanges(ChangeSets.update(Service.newBuilder().setId("missing").build()));
    }
    propose(ofTerm, proposed.build(), outcome);
  }

  private void commitNext(long ofTerm) {
    if (ofTerm != term) {
      return;
    }
    var entry = underWay.remove();
    var outcome = commit(entry.set);
    // Sometimes the answer is lost, and the proposer can't know the outcome.
    entry.outcome.accept(
        chance.in(200) ? new ProposalOutcome.Unavailable("the answer was lost") : outcome);
  }

  void withStore(StoreUser user) {
    try {
      user.use(store);
    } catch (StatusException | InterruptedException e) {
      throw new IllegalStateException(e);
    }
    passOn();
  }

  private void passOn() {
    while (watch.poll() instanceof Commit commit) {
      readers.forEach(reader -> reader.accept(commit));
      List.copyOf(followers).forEach(follower -> follower.accept(commit));
    }
  }

  private ProposalOutcome commit(ChangeSet set) {
    try {
      var after = store.commit(set);
      passOn();
      return new ProposalOutcome.Committed(after.index());
    } catch (StoreException.ConflictException conflict) {
      return new ProposalOutcome.Conflicting(String.valueOf(conflict.getMessage()));
    }
  }
}
