package dev.skein.state.ratis.read;

import dev.skein.state.StoreException.UnavailableException;
import dev.skein.state.ratis.RaftLimits;
import dev.skein.state.ratis.RaftMember;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Confirms leadership for linearizable reads without a log entry: ReadIndex from section 6.4 of
/// Ongaro's dissertation, with requests for the others' terms in place of heartbeats.
///
/// A member that answers with the leader's own term has not voted in a later one yet. If a majority
/// does so, asked after a read began, no later leader was elected before the read began, because
/// its majority would share a member with this one. So every change acknowledged by then came from
/// this leader, which had applied it, or from an earlier one, whose entries a leader applies before
/// it is ready. This holds however long the process pauses in between, and needs no clock.
///
/// A round first asks only the majority that confirmed the last one, and the other members a little
/// later if it still needs them. Reads that arrive during a round share the next one, which begins
/// after all of them. Thread-safe; futures complete on the given executor only.
public final class ReadIndex {
  /// This member's leadership, once it is ready.
  ///
  /// @param voters the voters of each configuration in force, two during a change; a majority of
  ///   each must agree
  public record Leading(long term, String self, List<Set<RaftMember>> voters) {
    boolean isMajority(Set<String> ids) {
      return voters.stream()
          .allMatch(configuration ->
              2 * configuration.stream().filter(voter -> ids.contains(voter.id())).count()
                  > configuration.size());
    }

    Set<RaftMember> others() {
      Set<RaftMember> others = new HashSet<>();
      voters.forEach(others::addAll);
      others.removeIf(voter -> voter.id().equals(self));
      return others;
    }
  }

  /// Asks other members.
  public interface Peers {
    /// Asks a member for its term. The future completes soon, and may already be complete.
    CompletableFuture<Long> term(RaftMember member);
  }

  private final Supplier<@Nullable Leading> leading;
  private final Peers others;
  private final Executor completions;
  private final Executor later;
  // The members that confirmed the last round.
  private volatile Set<String> usual = Set.of();

  private final Object lock = new Object();
  // All guarded by lock.
  private CompletableFuture<Boolean> next = new CompletableFuture<>();
  private int waiting;
  private boolean running;

  /// @param leading this member's current leadership; null if it does not lead or is not ready
  /// @param later runs a task after [RaftLimits#ASK_ALL_AFTER]
  public ReadIndex(
      Supplier<@Nullable Leading> leading, Peers others, Executor completions, Executor later) {
    this.leading = leading;
    this.others = others;
    this.completions = completions;
    this.later = later;
  }

  /// Whether the state machine has every change that was acknowledged before this call. False means
  /// only that no majority confirmed it.
  ///
  /// @return fails with [UnavailableException]
  public CompletableFuture<Boolean> confirm() {
    CompletableFuture<Boolean> round;
    synchronized (lock) {
      round = next;
      if (running) {
        if (waiting >= RaftLimits.PROPOSALS_MAX) {
          return CompletableFuture.failedFuture(
              new UnavailableException(
                  waiting + " reads wait already, the most allowed; try again later", null, false));
        }
        waiting++;
        return round;
      }
      running = true;
      next = new CompletableFuture<>();
    }
    ask(round);
    return round;
  }

  private void ask(CompletableFuture<Boolean> reads) {
    Round round = new Round(reads);
    boolean asked = false;
    try {
      round.ask();
      asked = true;
    } finally {
      if (!asked) {
        round.end(false); // Else all later reads would wait for it.
      }
    }
  }

  private void finish(CompletableFuture<Boolean> reads, boolean confirmed) {
    CompletableFuture<Boolean> following = null;
    synchronized (lock) {
      if (waiting == 0) {
        running = false;
      } else {
        following = next;
        next = new CompletableFuture<>();
        waiting = 0;
      }
    }
    try {
      if (following != null) {
        ask(following);
      }
    } finally {
      reads.complete(confirmed);
    }
  }

  private final class Round {
    private final CompletableFuture<Boolean> reads;
    // Guarded by this.
    private final Set<String> agreed = new HashSet<>();
    private final Set<String> silent = new HashSet<>();
    private volatile boolean over;

    Round(CompletableFuture<Boolean> reads) {
      this.reads = reads;
    }

    void ask() {
      Leading now = leading.get();
      if (now == null) {
        end(false);
        return;
      }
      Set<String> first = usual;
      List<RaftMember> atOnce = new ArrayList<>();
      List<RaftMember> spare = new ArrayList<>();
      boolean suffice = now.isMajority(first);
      synchronized (this) {
        agreed.add(now.self());
        for (RaftMember member : now.others()) {
          silent.add(member.id());
          (suffice && !first.contains(member.id()) ? spare : atOnce).add(member);
        }
        decide(now);
      }
      ask(now, atOnce);
      if (!spare.isEmpty()) {
        later.execute(() -> ask(now, spare));
      }
    }

    private void ask(Leading now, List<RaftMember> members) {
      for (RaftMember member : members) {
        if (over) {
          return;
        }
        CompletableFuture<Long> term;
        try {
          term = others.term(member);
        } catch (RuntimeException e) {
          term = CompletableFuture.failedFuture(e);
        }
        var _ = term.whenComplete((answer, _) -> answered(now, member.id(), answer));
      }
    }

    private synchronized void answered(Leading now, String id, @Nullable Long term) {
      silent.remove(id);
      if (term != null && term == now.term()) {
        agreed.add(id);
      }
      decide(now);
    }

    private synchronized void decide(Leading now) {
      if (over) {
        return;
      }
      if (now.isMajority(agreed)) {
        usual = Set.copyOf(agreed);
        end(true);
        return;
      }
      Set<String> possible = new HashSet<>(agreed);
      possible.addAll(silent);
      if (!now.isMajority(possible)) {
        end(false);
      }
    }

    synchronized void end(boolean confirmed) {
      if (!over) {
        over = true;
        completions.execute(() -> finish(reads, confirmed));
      }
    }
  }
}
