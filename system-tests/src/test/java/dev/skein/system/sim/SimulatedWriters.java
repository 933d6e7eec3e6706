package dev.skein.system.sim;

import dev.skein.system.sim.SimulatedDisk.Copy;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/// A node's tasks as databases: each writes numbered records to its volumes in turn, unless it is
/// frozen or fenced. They need no daemon for that.
final class SimulatedWriters {
  /// The live month's ledger writes as often, so that its budgets for lost rows apply.
  private static final Duration SCRIPTED_PAUSE = Duration.ofMillis(500);

  private final SimulatedWorker worker;
  private final SimulatedCluster cluster;
  private final Chance chance;

  /// A volume's name for each round that has frozen its tasks.
  private final List<String> frozen = new ArrayList<>();

  private final Map<String, Integer> records = new HashMap<>();

  SimulatedWriters(SimulatedWorker worker, SimulatedCluster cluster, Chance chance) {
    this.worker = worker;
    this.cluster = cluster;
    this.chance = chance;
  }

  void freeze(List<String> volumes, boolean freeze) {
    if (!freeze) {
      volumes.forEach(frozen::remove);
    } else if (!cluster.has(StandbyMutation.A_ROUND_FREEZES_NO_TASK)) {
      frozen.addAll(volumes);
    }
  }

  /// Lets a task that has just started write to each of its volumes from now on.
  void start(String task, List<String> names) {
    if (!names.isEmpty()) {
      write(task, names, names.stream().map(worker.volumes().volumes::get).toList());
    }
  }

  private void write(String task, List<String> names, List<Copy> open) {
    if (!worker.isRunning(task)) {
      return;
    }
    if (!worker.leases().isFenced(task)
        && Collections.disjoint(frozen, names)
        && worker.ailments().canWrite()) {
      var turn = records.merge(task, 1, Integer::sum) % names.size();
      worker.volumes().write(names.get(turn), open.get(turn));
    }
    var pause = cluster.isScripted() ? SCRIPTED_PAUSE : chance.millis(20, 400);
    worker.host().after(pause, () -> write(task, names, open));
  }
}
