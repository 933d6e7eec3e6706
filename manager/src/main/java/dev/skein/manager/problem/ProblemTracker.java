package dev.skein.manager.problem;

import dev.skein.manager.leader.LeaderThread;
import dev.skein.manager.member.query.QuorumProblems;
import dev.skein.manager.problem.state.Observation;
import dev.skein.manager.problem.state.ProblemRecords;
import dev.skein.manager.route.state.RouteAnswers;
import dev.skein.manager.rpc.UnaryResponse;
import dev.skein.model.node.NodeStates;
import dev.skein.proto.v1.NodeStats;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.VolumeProgress;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.ClusterStore;
import dev.skein.state.ratis.PeerStatus;
import io.grpc.StatusException;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Keeps the leader's list of problems up to date, and stores it. Thread-safe.
public final class ProblemTracker extends LeaderThread {
  private static final Logger LOG = LoggerFactory.getLogger(ProblemTracker.class);

  /// The tracker looks this often while the state changes. A caller's list is never older.
  private static final Duration PERIOD = Duration.ofSeconds(1);

  /// The tracker looks at least this often, since reports and time also bring problems.
  private static final Duration PERIOD_MAX = Duration.ofSeconds(5);

  /// Within these periods, the tracker rests this many times as long as its last look took.
  private static final int REST_FACTOR = 100;

  /// A new leader knows after this time which managers answer.
  private static final Duration SETTLING_MIN = Duration.ofSeconds(5);

  /// A new leader waits this long for the reports of all nodes.
  private static final Duration SETTLING_MAX = Duration.ofSeconds(30);

  private final ClusterStore store;
  private final Supplier<Map<String, NodeStats>> stats;
  private final Supplier<List<PeerStatus>> peers;
  private final InstantSource clock;
  private final LongSupplier nanoTime;
  private Supplier<RouteAnswers> answers = () -> RouteAnswers.NONE;
  private Supplier<Map<String, VolumeProgress>> progress = Map::of;

  /// Null until the first look of a leadership.
  private @Nullable Look last;

  /// @param index of the state
  /// @param firstNanos when this leader looked for the first time
  private record Look(
      List<Problem> problems,
      long index,
      boolean isSettled,
      long firstNanos,
      long endNanos,
      long costNanos) {}

  /// @param stats gives the nodes' fresh reports
  public ProblemTracker(
      ClusterStore store,
      Supplier<Map<String, NodeStats>> stats,
      Supplier<List<PeerStatus>> peers,
      InstantSource clock,
      LongSupplier nanoTime) {
    super("problem-tracker");
    this.store = store;
    this.stats = stats;
    this.peers = peers;
    this.clock = clock;
    this.nanoTime = nanoTime;
  }

  /// Sets the source of the routes' latest answers.
  public synchronized void useAnswers(Supplier<RouteAnswers> source) {
    answers = source;
  }

  /// Sets the source of the progress of the jobs on volumes.
  public synchronized void useProgress(Supplier<Map<String, VolumeProgress>> source) {
    progress = source;
  }

  /// Returns the latest list, which is a few seconds old at most. It is cheap. Only for the leader.
  public synchronized List<Problem> current() {
    return last == null ? fresh(store.state()) : last.problems;
  }

  /// Returns a list that is not older than a state that the caller has read. Only for the leader.
  public synchronized List<Problem> fresh(ClusterState read) {
    if (last == null
        || last.index < read.index()
        || nanoTime.getAsLong() - last.endNanos >= PERIOD.toNanos()) {
      last = look(last);
    }
    return last.problems;
  }

  /// Whether this leader has had time to hear from the nodes and managers. Until then, the list
  /// keeps the stored problems that only their reports can confirm or end.
  public synchronized boolean isSettled() {
    return last != null && last.isSettled;
  }

  @Override
  protected void run() throws InterruptedException {
    forget();
    try {
      do {
        try {
          step();
        } catch (StatusException e) {
          LOG.debug("the list of problems is stored in the next round: {}", e.getMessage());
        } catch (RuntimeException bug) {
          // One finder's bug must not end the search for good.
          LOG.error("the search for problems has failed", bug);
          var _ = pause(SETTLING_MAX);
        }
      } while (pause(PERIOD));
    } finally {
      forget();
    }
  }

  private synchronized void forget() {
    last = null;
  }

  /// Looks if that is due, and stores the list if it has changed.
  void step() throws StatusException, InterruptedException {
    var look = lookIfDue();
    var now = clock.instant();
    var change = look.isSettled ? ProblemRecords.change(store.state(), look.problems, now) : null;
    if (change != null) {
      var _ = UnaryResponse.await(store.propose(ChangeSets.of(now, change)));
    }
  }

  /// Returns the latest look, also if a caller has made it.
  private synchronized Look lookIfDue() {
    if (last != null && last.isSettled) {
      var rested = nanoTime.getAsLong() - last.endNanos;
      var hasChanged = last.index < store.state().notableIndex();
      if (rested < PERIOD_MAX.toNanos()
          && !(hasChanged && rested >= last.costNanos * REST_FACTOR)) {
        return last;
      }
    }
    last = look(last);
    return last;
  }

  private Look look(@Nullable Look before) {
    var start = nanoTime.getAsLong();
    var first = before == null ? start : before.firstNanos;
    var seen =
        new Observation(
            store.state(), stats.get(), peers.get(), answers.get(), progress, clock.instant());
    var wasSettled = before != null && before.isSettled;
    var isSettled = wasSettled || hasHeardAll(seen, Duration.ofNanos(start - first));
    var stored = wasSettled ? List.<Problem>of() : ProblemRecords.stored(seen.state());
    var earlier = new ArrayList<>(stored);
    if (before != null) {
      earlier.addAll(before.problems);
    }
    var assumed =
        new ArrayList<Problem>(isSettled ? List.of() : ProblemRecords.reported(seen.state()));
    if (store.isSlow()) {
      assumed.add(QuorumProblems.slow(seen));
    }
    var problems = ProblemFinder.after(earlier, seen, assumed);
    var end = nanoTime.getAsLong();
    return new Look(problems, seen.state().index(), isSettled, first, end, end - start);
  }

  private static boolean hasHeardAll(Observation seen, Duration led) {
    return led.compareTo(SETTLING_MAX) >= 0
        || (led.compareTo(SETTLING_MIN) >= 0
            && seen.state().nodes().values().stream()
                .allMatch(
                    node -> NodeStates.isDown(node) || seen.stats().containsKey(node.getId())));
  }
}
