package dev.skein.system.sim;

import dev.skein.common.time.Times;
import dev.skein.manager.backup.RestoredState;
import dev.skein.manager.session.dispatch.Takeover;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.model.replica.Singletons;
import dev.skein.proto.v1.BackupInfo;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeAvailability;
import dev.skein.proto.v1.NodeRole;
import dev.skein.proto.v1.RestoreRequest;
import dev.skein.proto.v1.Task;
import dev.skein.state.ClusterBackup;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// The machines of a [CarelessRun], and what goes wrong with them.
final class CarelessFaults {
  private final SimulatedCluster cluster;
  private final Chance chance;
  private final List<SimulatedWorker> managers = new ArrayList<>();

  /// Each seed has only some kinds of fault.
  private final List<Runnable> faults = new ArrayList<>();

  private @Nullable SimulatedWorker leading;
  private Instant leaderLostAt = Instant.MIN;
  private Instant lastEnd = Instant.MIN;
  private int machines;

  CarelessFaults(SimulatedCluster cluster) {
    this.cluster = cluster;
    chance = cluster.chance();
    List<Runnable> all =
        List.of(
            this::crashDaemon,
            this::cutPower,
            this::partition,
            this::crashTask,
            this::unseatLeader,
            this::loseMachine,
            this::restoreCluster);
    all.stream().filter(_ -> chance.in(3)).forEach(faults::add);
  }

  /// Joins one or three managers, and some workers.
  void joinNodes() {
    var count = chance.in(2) ? 1 : 3;
    for (var i = 0; i < count; i++) {
      managers.add(join("manager", NodeRole.NODE_ROLE_MANAGER));
    }
    leading = managers.getFirst();
    for (var i = count == 1 ? 2 : 1; i > 0; i--) {
      join(chance.in(3) ? "ephemeral" : "worker", NodeRole.NODE_ROLE_WORKER);
    }
  }

  /// Joins a worker that satisfies every constraint that the operator uses.
  String joinSpare() {
    return join("spare", NodeRole.NODE_ROLE_WORKER).id();
  }

  private SimulatedWorker join(String kind, NodeRole role) {
    var id = kind + ++machines;
    cluster.join(
        id,
        role,
        (spec, description) -> {
          description.getSharesBuilder().addPaths(SimulatedStorage.SHARE);
          description.addCapabilitiesBuilder().setName(Singletons.CAPABILITY).setAvailable(true);
          if (kind.equals("spare")) {
            spec.putLabels("zone", "east").putLabels("disk", "ssd");
          } else if (!chance.in(3)) {
            spec.putLabels("disk", "ssd");
          }
          if (kind.equals("ephemeral")) {
            spec.setEphemeral(true).setEphemeralAfter(Times.proto(Duration.ofSeconds(20)));
          }
        });
    return cluster.worker(id);
  }

  void strike() {
    if (!faults.isEmpty()) {
      chance.of(faults).run();
      reviewQuorum();
    }
  }

  /// Waits until the faults have ended that are not permanent, and there is a leader.
  void awaitEnd() {
    while (cluster.now().isBefore(lastEnd) || cluster.leader() == null) {
      cluster.passUntil(cluster.now().plusSeconds(1));
    }
  }

  /// Prefers the nodes with tasks.
  private SimulatedWorker pickNode() {
    var all = cluster.workers().values().stream().filter(worker -> !worker.hasLeft()).toList();
    var busy = all.stream().filter(worker -> !worker.running().isEmpty()).toList();
    return chance.of(busy.isEmpty() || chance.in(4) ? all : busy);
  }

  private void endLater(SimulatedWorker worker, String fault, Runnable end) {
    var length = chance.millis(500, chance.in(2) ? 8_000 : 40_000);
    cluster.trace("%s %s for %s", worker.id(), fault, length);
    lastEnd = Collections.max(List.of(lastEnd, cluster.now().plus(length)));
    cluster.time().after(length, end);
  }

  private void crashDaemon() {
    var worker = pickNode();
    worker.killAgent();
    endLater(worker, "loses its daemon", worker::start);
  }

  private void cutPower() {
    var worker = pickNode();
    worker.powerOffSilently();
    endLater(worker, "loses its power", worker::start);
  }

  private void partition() {
    var worker = pickNode();
    worker.cutOff(true);
    endLater(worker, "is cut off", () -> worker.cutOff(false));
  }

  private void crashTask() {
    var worker = pickNode();
    if (!worker.running().isEmpty()) {
      var task = chance.of(List.copyOf(worker.running()));
      cluster.trace("task %.6s crashes", task);
      worker.failProcess(task, 1);
    }
  }

  private void loseMachine() {
    var worker = pickNode();
    if (!managers.contains(worker)) {
      cluster.trace("%s is lost for good", worker.id());
      worker.powerOffSilently();
      worker.leave();
    }
  }

  private void unseatLeader() {
    if (leading != null) {
      cluster.trace("%s no longer leads", leading.id());
      cluster.unseatLeader();
      leading = null;
      leaderLostAt = cluster.now();
    }
  }

  /// Gives the cluster a leader exactly while a majority of its managers works.
  void reviewQuorum() {
    var voters = managers.stream().filter(it -> it.isUp() && !it.isCutOff()).toList();
    var hasQuorum = voters.size() > managers.size() / 2;
    if (leading != null && !(hasQuorum && voters.contains(leading))) {
      unseatLeader();
    } else if (leading == null && hasQuorum && cluster.now().isAfter(leaderLostAt)) {
      leading = chance.of(voters);
      cluster.trace("%s leads", leading.id());
      cluster.elect(new Takeover(leaderLostAt.plusSeconds(5).isBefore(cluster.now()), ""));
    }
  }

  /// The planners need a moment to record where a task has started.
  private boolean hasUnrecordedStart(Task task) {
    return !task.getNodeId().isEmpty()
        && cluster.worker(task.getNodeId()).isRunning(task.getId())
        && (!task.hasRunningSince()
            || Times.instant(task.getRunningSince()).plusMillis(100).isAfter(cluster.now()));
  }

  /// Loses the first manager or all machines, and restores a backup file on a new machine. The file
  /// is up to date, because no cluster could know of data that is newer than its backup.
  private void restoreCluster() {
    var state = cluster.state();
    if (leading == null
        || !VolumeJobs.unfinished(state).isEmpty()
        || state.tasks().values().stream().anyMatch(this::hasUnrecordedStart)) {
      return;
    }
    faults.clear();
    var dropsNodes = chance.in(2);
    cluster.trace("$ skein swarm restore%s", dropsNodes ? " --drop-nodes" : "");
    unseatLeader();
    var lost = managers.getFirst();
    (dropsNodes ? cluster.workers().values() : List.of(lost)).forEach(SimulatedWorker::leave);
    managers.clear();
    managers.add(join("restored", NodeRole.NODE_ROLE_MANAGER));
    var self = Node.newBuilder().setId(managers.getFirst().id());
    self.setRole(NodeRole.NODE_ROLE_MANAGER)
        .getSpecBuilder()
        .setRole(NodeRole.NODE_ROLE_MANAGER)
        .setAvailability(NodeAvailability.NODE_AVAILABILITY_ACTIVE);
    self.getDescriptionBuilder().setHostname(self.getId());
    var address = Objects.requireNonNull(state.node(lost.id())).getManagerStatus().getAddr();
    self.getManagerStatusBuilder().setRaftId(self.getId()).setAddr(address);
    var request = RestoreRequest.newBuilder().setDropNodes(dropsNodes).build();
    var restored = state.clusterOrEmpty().toBuilder();
    restored
        .getRestorationBuilder()
        .setIndex(cluster.now().toEpochMilli())
        .setRestoredAt(Times.timestamp(cluster.now()))
        .setRejoinWithin(Times.proto(Duration.ofSeconds(20)));
    if (dropsNodes) {
      restored.clearRemovedNodes();
    }
    var backup = new ClusterBackup(BackupInfo.getDefaultInstance(), state);
    try {
      cluster.restore(RestoredState.of(backup, request, restored.build(), self.build()));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    cluster.reach("the cluster is restored");
  }
}
