package dev.skein.system.sim;

import dev.skein.manager.session.dispatch.Takeover;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// Gives the leader a node, so that the faults of nodes decide whether there is a leader, and which
/// agents reach it. A manager leads while it and a majority can write their logs and reach each
/// other. Raft itself does not run.
final class SimulatedQuorum {
  /// As `LeaderlessTimer.LONG`.
  private static final Duration STANDSTILL = Duration.ofSeconds(5);

  private final SimulatedCluster cluster;
  private final List<SimulatedWorker> managers;
  private @Nullable SimulatedWorker leading;
  private String formerId = "";
  private Instant lostAt = Instant.MIN;
  private Instant electionAt = Instant.MIN;

  /// @param managers the first one leads
  SimulatedQuorum(SimulatedCluster cluster, List<SimulatedWorker> managers) {
    this.cluster = cluster;
    this.managers = managers;
    leading = managers.getFirst();
  }

  /// The leader's node. Call it only while there is a leader.
  SimulatedWorker leading() {
    return Objects.requireNonNull(leading);
  }

  /// Follows what has happened to the nodes. Call it several times a second.
  void review() {
    if (leading != null && !canLead(leading)) {
      unseat(leading);
    } else if (leading == null && !cluster.now().isBefore(electionAt)) {
      var candidates = managers.stream().filter(this::canLead).toList();
      if (!candidates.isEmpty()) {
        leading = cluster.chance().of(candidates);
        cluster.trace("%s leads", leading.id());
        var standstill =
            lostAt.plus(STANDSTILL).isBefore(cluster.now()) || leading.wasOutOfActionAfter(lostAt);
        cluster.elect(new Takeover(standstill, leading.id().equals(formerId) ? "" : formerId));
      }
    }
    var faults = cluster.standbys().faults();
    for (var worker : cluster.workers().values()) {
      worker.cutOff(faults.isCut(worker, leading == null ? worker : leading));
    }
  }

  private void unseat(SimulatedWorker former) {
    cluster.trace("%s no longer leads", former.id());
    var leader = cluster.leader();
    if (leader != null && !(former.isPowered() && cluster.connects(former, former))) {
      leader.fallSilent();
    }
    cluster.unseatLeader();
    leading = null;
    formerId = former.id();
    lostAt = cluster.now();
    electionAt = lostAt.plus(cluster.chance().millis(300, 1_000));
  }

  private boolean canLead(SimulatedWorker candidate) {
    var votes = 0;
    for (var other : managers) {
      votes += canVote(other) && cluster.connects(candidate, other) ? 1 : 0;
    }
    return canVote(candidate) && votes > managers.size() / 2;
  }

  private static boolean canVote(SimulatedWorker manager) {
    return manager.isUp() && manager.ailments().canWrite();
  }
}
