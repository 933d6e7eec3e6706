package dev.skein.system.sim;

import dev.skein.manager.volume.state.VolumeStandbys;
import dev.skein.model.volume.StandbySettings;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.worker.volume.job.JobStep;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;

/// The faults of a cluster with standbys. Many last for longer than a failover takes, and some are
/// aimed at the steps of a job.
final class StandbyFaults {
  private final SimulatedCluster cluster;
  private final SimulatedTime time;
  private final Chance chance;

  // An entry for each fault that lasts.
  private final List<Set<String>> cutLinks = new ArrayList<>();
  private final List<String> lossy = new ArrayList<>();

  StandbyFaults(SimulatedCluster cluster, SimulatedTime time, Chance chance) {
    this.cluster = cluster;
    this.time = time;
    this.chance = chance;
  }

  boolean connects(SimulatedWorker one, SimulatedWorker other) {
    return !one.host().isPaused() && !other.host().isPaused() && !isCut(one, other);
  }

  boolean isCut(SimulatedWorker one, SimulatedWorker other) {
    return !cutLinks.isEmpty()
        && cutLinks.stream().anyMatch(List.of(one.id(), other.id())::containsAll);
  }

  /// Cuts or mends the link between two nodes, or all links of one node.
  void setCut(Set<String> ends, boolean cut) {
    toggle(cutLinks, ends, cut);
  }

  void mendLinks() {
    cutLinks.clear();
  }

  /// Whether the messages of the node's leases are lost and delayed.
  boolean isLossy(SimulatedWorker owner) {
    return !cluster.isCalm() && lossy.contains(owner.id());
  }

  /// Lets a fault hit one of the standbys.
  void strike() {
    var standbys = VolumeStandbys.all(cluster.state());
    if (!standbys.isEmpty()) {
      hit(chance.of(standbys), chance.millis(8_000, 45_000));
    }
  }

  /// Sometimes lets a fault hit a job that has taken a step or a part of one, before the next.
  void aimAt(VolumeJob job, JobStep step, boolean isWhole, Duration next) {
    var isRound =
        StandbySettings.isStandby(job)
            && Set.of(JobStep.FETCH, JobStep.COMMIT, JobStep.APPLY).contains(step);
    if (cluster.isCalm()) {
      return;
    } else if (step == JobStep.APPLY && !isWhole && chance.in(isRound ? 150 : 8)) {
      time.after(next.dividedBy(2), () -> tear(job));
    } else if (chance.in(isRound || !isWhole ? 1_000 : 25)) {
      time.after(
          chance.in(2) ? next.dividedBy(2) : next.plus(chance.millis(0, 40)),
          () -> hit(job, chance.millis(200, chance.in(2) ? 3_000 : 30_000)));
    }
  }

  /// Lets a fault hit a move or a failover that has entered a phase.
  void aimAtPhase(VolumeJob job) {
    if (!cluster.isCalm() && chance.in(8)) {
      time.after(chance.millis(0, 20), () -> hit(job, chance.millis(200, 30_000)));
    }
  }

  /// Stops the standby's node in the middle of a round, and takes the owner, so that no later round
  /// mends the copy.
  private void tear(VolumeJob job) {
    if (!cluster.isCalm()) {
      stop(cluster.worker(job.getTargetNodeId()), chance.millis(200, 3_000));
      stop(cluster.worker(job.getSourceNodeId()), chance.millis(25_000, 45_000));
    }
  }

  private void hit(VolumeJob job, Duration length) {
    if (cluster.isCalm()) {
      return;
    }
    var owner = cluster.worker(job.getSourceNodeId());
    var standby = cluster.worker(job.getTargetNodeId());
    var victim = chance.in(3) ? standby : owner;
    switch (chance.below(19)) {
      case 0, 1, 2, 3 -> stop(victim, length);
      case 4, 5 -> during(length, victim.id() + " is paused", victim::pause);
      case 6, 7 -> during(length, victim.id() + " is cut off from the managers", victim::cutOff);
      case 8 -> {
        during(length, victim.id() + " is cut off from the managers", victim::cutOff);
        cut(Set.of(victim.id()), length);
      }
      case 9 -> cut(Set.of(owner.id(), standby.id()), length);
      case 10 -> cluster.loseLeader(length);
      case 11 -> cluster.deposeLeader(owner, length);
      case 12 -> {
        during(length, owner.id() + " has a bad network", on -> toggle(lossy, owner.id(), on));
        if (chance.in(2)) {
          cluster.deposeLeader(owner, length);
        }
      }
      case 13 -> {
        var most = chance.in(2) ? 5_000 : 3_600_000;
        victim.host().setWallError(chance.millis(-most, most));
      }
      case 14 -> cluster.loseLeader(chance.millis(50, 2_000));
      case 15, 16 -> {
        cluster.trace("%s restarts its daemon", victim.id());
        victim.restart(chance.in(2) ? length : chance.millis(60_000, 100_000));
        if (chance.in(2)) {
          // The leader then gives the owner up long before the end of its long lease.
          time.after(
              chance.millis(3_000, 8_000),
              () -> during(length, owner.id() + " is cut off from the managers", owner::cutOff));
        }
      }
      case 17 -> {
        cluster.trace("%s is shut down", victim.id());
        victim.shutDown();
        time.after(length.plusSeconds(30), victim::start);
      }
      default -> cluster.machines().cancel(job.getId());
    }
  }

  private void stop(SimulatedWorker worker, Duration length) {
    if (chance.in(2)) {
      cluster.trace("%s loses its power", worker.id());
      worker.powerOff();
    } else {
      cluster.trace("%s loses its daemon", worker.id());
      worker.killAgent();
    }
    time.after(length, worker::start);
  }

  /// Cuts the link between two nodes, or all links of one node.
  private void cut(Set<String> ends, Duration length) {
    var names = String.join(" to ", ends.stream().sorted().toList());
    during(length, "no link from " + names, on -> setCut(ends, on));
  }

  private static <T> void toggle(List<T> faults, T fault, boolean on) {
    var _ = on ? faults.add(fault) : faults.remove(fault);
  }

  private void during(Duration length, String what, Consumer<Boolean> fault) {
    cluster.trace("%s for %s", what, length);
    fault.accept(true);
    time.after(length, () -> fault.accept(false));
  }
}
