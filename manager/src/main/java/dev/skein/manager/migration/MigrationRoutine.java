package dev.skein.manager.migration;

import dev.skein.common.time.Wait;
import dev.skein.manager.leader.LeaderRoutine;
import dev.skein.manager.leader.LeaderThread;
import dev.skein.manager.node.NodeNames;
import dev.skein.manager.upgrade.state.Upgrades;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.cluster.OlderReleaseException;
import dev.skein.model.node.NodeStates;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.Node;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.ClusterStore;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Begins a leader's other routines once the state has at least the previous release's level, and
/// completes the [Migration] when `FeatureLevelPlanner` has raised the level to this program's.
///
/// No release before the previous one can work with this one. So if a node still runs one while the
/// cluster can return to an earlier release, this manager stops before it changes anything.
public final class MigrationRoutine implements LeaderRoutine {
  private static final Logger LOG = LoggerFactory.getLogger(MigrationRoutine.class);

  /// A running node tries each manager at least every four seconds.
  public static final Duration NODES_WAIT = Duration.ofSeconds(10);

  private static final Duration RETRY = Duration.ofMillis(100);

  private final String nodeId;
  private final ClusterStore store;
  private final InstantSource clock;
  private final Duration nodesWait;
  private final List<LeaderRoutine> routines;
  private final Consumer<Throwable> failed;

  /// The levels of the programs that have tried to connect during the migration, by node id.
  private final Map<String, Integer> heard = new ConcurrentHashMap<>();

  // Guarded by this.
  private @Nullable Run run;
  private volatile boolean hasBegunRoutines;

  /// @param nodeId this manager's node
  /// @param nodesWait how long to wait for the nodes that last ran an older release
  /// @param routines those that need migrated state
  /// @param failed stops the daemon
  public MigrationRoutine(
      String nodeId,
      ClusterStore store,
      InstantSource clock,
      Duration nodesWait,
      List<LeaderRoutine> routines,
      Consumer<Throwable> failed) {
    this.nodeId = nodeId;
    this.store = store;
    this.clock = clock;
    this.nodesWait = nodesWait;
    this.routines = routines;
    this.failed = failed;
  }

  /// Whether a leader must not serve its state yet.
  public boolean isPending() {
    return !hasBegunRoutines
        && !(nextChanges().isEmpty() && possiblyOlder(store.state()).isEmpty());
  }

  /// Notes the feature level of a node that has tried to connect.
  void heard(String node, int level) {
    heard.put(node, level);
  }

  @Override
  public synchronized void begin() {
    heard.clear();
    var begun = new Run();
    run = begun;
    if (!isPending()) {
      beginRoutines(begun);
    }
    begun.begin();
  }

  private synchronized void beginRoutines(Run of) {
    if (of.equals(run) && !hasBegunRoutines) {
      routines.forEach(LeaderRoutine::begin);
      hasBegunRoutines = true;
    }
  }

  @Override
  public synchronized void end() {
    if (run != null) {
      run.end();
      run = null;
    }
    if (hasBegunRoutines) {
      hasBegunRoutines = false;
      routines.reversed().forEach(LeaderRoutine::end);
    }
  }

  private List<Change> nextChanges() {
    return Migration.nextChanges(store.state(), FeatureLevels.OLDEST_PEER, clock.instant());
  }

  private static boolean isCurrent(ClusterState state) {
    return FeatureLevels.level(state.cluster()) >= FeatureLevels.PROGRAM;
  }

  /// The other nodes that may still run a release before the previous one.
  private List<Node> possiblyOlder(ClusterState state) {
    return isCurrent(state)
        ? List.of()
        : state.nodes().values().stream()
            .filter(node -> !node.getId().equals(nodeId) && !NodeStates.isDown(node))
            .filter(node -> FeatureLevels.level(node) < FeatureLevels.OLDEST_PEER)
            .toList();
  }

  /// One leadership.
  private final class Run extends LeaderThread {
    Run() {
      super("migration");
    }

    @Override
    protected void run() throws InterruptedException {
      try {
        if (!hasBegunRoutines) {
          requireNoOlderNode();
          migrate();
          beginRoutines(this);
        }
        for (var state = store.state(); !isCurrent(state); state = store.state()) {
          if (!awaitChange(store, state)) {
            return;
          }
        }
        migrate();
      } catch (OlderReleaseException | RuntimeException e) {
        failed.accept(e);
      }
    }

    private void migrate() throws InterruptedException {
      for (var changes = nextChanges(); !changes.isEmpty(); changes = nextChanges()) {
        try {
          store.propose(ChangeSets.of(clock.instant(), changes)).get();
          LOG.info("migrated {} objects of an earlier release", changes.size());
        } catch (ExecutionException e) {
          // An object has changed meanwhile, or the leadership is about to end.
          LOG.info("the migration is retried: {}", e.getCause() == null ? e : e.getCause());
          Wait.sleep(RETRY);
        }
      }
    }

    private void requireNoOlderNode() throws OlderReleaseException, InterruptedException {
      var state = store.state();
      if (isOnTrialAfterSkip(state)) {
        throw OlderReleaseException.ofSkippingUpgrade();
      }
      var awaited = possiblyOlder(state);
      if (!awaited.isEmpty()) {
        LOG.info(
            "before it migrates the state, this manager waits up to {} s to learn the release of"
                + " {}",
            nodesWait.toSeconds(),
            awaited.stream().map(NodeNames::of).toList());
      }
      var _ =
          Wait.upTo(nodesWait)
              .every(RETRY)
              .until(() -> {
                requireCurrent(state);
                return awaited.stream().map(Node::getId).allMatch(heard::containsKey);
              });
      Wait.sleep(Duration.ZERO); // Throws if the leadership has ended.
      requireCurrent(state);
    }

    /// The upgrader of such a release must be able to put it back.
    private boolean isOnTrialAfterSkip(ClusterState state) {
      var step = Upgrades.unsettled(Upgrades.of(state));
      return FeatureLevels.level(state.cluster()) < FeatureLevels.OLDEST_PEER
          && step != null
          && step.getNodeId().equals(nodeId);
    }

    private void requireCurrent(ClusterState state) throws OlderReleaseException {
      for (var each : heard.entrySet()) {
        var node = state.node(each.getKey());
        if (node != null && each.getValue() < FeatureLevels.OLDEST_PEER) {
          throw OlderReleaseException.of("node " + NodeNames.of(node));
        }
      }
    }
  }
}
