package dev.skein.system.sim;

import dev.skein.manager.plan.Planner;
import dev.skein.manager.plan.loop.Planners;
import dev.skein.proto.v1.Repository;
import dev.skein.state.ChangeSets;
import dev.skein.state.IdSource;
import dev.skein.state.Kinds;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.function.Function;

/// A small cluster with a [CarelessOperator] and [CarelessFaults], decided by one seed, and judged
/// by a [DataOracle] and a [WaitOracle]. Each run needs a new object.
final class CarelessRun {
  private static final int STEPS = 12;
  private static final Duration TICK = Duration.ofSeconds(1);

  private final SimulatedCluster cluster;
  private final SimulatedStorage storage;
  private final CarelessFaults faults;
  private long ticks;

  CarelessRun(long seed) {
    this(seed, Planners::create);
  }

  CarelessRun(long seed, Function<IdSource, List<Planner>> planners) {
    cluster = new SimulatedCluster(seed, planners, SimulatedCluster.Script.CARELESS);
    storage = Objects.requireNonNull(cluster.storage());
    faults = new CarelessFaults(cluster);
  }

  SimulatedCluster cluster() {
    return cluster;
  }

  /// @throws Violation if data is lost, split or written twice, or a replica waits without advice
  void run() {
    var chance = cluster.chance();
    cluster.read(storage.oracle()::observe);
    cluster.found();
    faults.joinNodes();
    var repository = Repository.newBuilder().setId("backups");
    repository.getSpecBuilder().setName("backups").setUrl("/backups");
    cluster.propose(ChangeSets.create(Kinds.REPOSITORY, repository.build()));
    cluster.time().after(TICK, this::tick);
    pass(Duration.ofSeconds(2));
    var client = new SimulatedClient(cluster, new SimulatedApi(cluster, storage), storage.oracle());
    var operator = new CarelessOperator(cluster, client, storage);
    operator.begin();
    for (var step = 0; step < STEPS; step++) {
      pass(chance.millis(20, chance.in(3) ? 1_000 : 12_000));
      if (chance.in(3)) {
        faults.strike();
      } else {
        operator.act();
      }
    }
    faults.awaitEnd();
    new WaitOracle(cluster, client, faults).check();
  }

  private void pass(Duration duration) {
    cluster.passUntil(cluster.now().plus(duration));
  }

  private void tick() {
    storage.oracle().tick();
    var scans = ++ticks % SimulatedStorage.REPORT_INTERVAL.dividedBy(TICK) == 0;
    cluster.workers().values().forEach(worker -> storage.report(worker, scans || !worker.isUp()));
    faults.reviewQuorum();
    cluster.time().after(TICK, this::tick);
  }
}
