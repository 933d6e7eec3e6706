package dev.skein.system.sim;

import dev.skein.common.time.Times;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.volume.admission.StandbyRules;
import dev.skein.manager.volume.plan.FailoverRules;
import dev.skein.manager.volume.plan.VolumeJobRules;
import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.manager.volume.state.VolumeStandbys;
import dev.skein.model.vm.Vms;
import dev.skein.model.volume.StandbySettings;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.StandbyConfig;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.proto.v1.VolumeJobType;
import dev.skein.state.ChangeSets;
import dev.skein.state.Commit;
import dev.skein.state.IdSource;
import dev.skein.state.Kinds;
import java.time.Duration;
import java.util.List;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// A user who runs databases with standbys, and the checks that the standbys come to rest.
final class SimulatedStandbys {
  static final int SEEDS_START = 170;
  static final int SEEDS_END = 200;

  /// The beginning of the name of a service that must have the standby that it asks for.
  static final String DATABASE = "db-";

  private static final int DATABASES = 2;

  /// The longest interval, and the time that a round may take.
  private static final Duration AGE_MAX = Duration.ofSeconds(20);

  private final SimulatedCluster cluster;
  private final Chance chance;
  private final IdSource ids;
  private final StandbyInvariant invariant;
  private final StandbyFaults faults;
  private int count;

  SimulatedStandbys(SimulatedCluster cluster, SimulatedTime time, Chance chance, IdSource ids) {
    this.cluster = cluster;
    this.chance = chance;
    this.ids = ids;
    invariant = new StandbyInvariant(cluster);
    faults = new StandbyFaults(cluster, time, chance);
  }

  /// Whether a seed's cluster has standbys: some of those with volumes and without machines.
  static boolean areIn(long seed) {
    return seed % 1_000 >= SEEDS_START && seed % 1_000 < SEEDS_END;
  }

  StandbyInvariant invariant() {
    return invariant;
  }

  StandbyFaults faults() {
    return faults;
  }

  // ---- The user

  void act() {
    var state = cluster.state();
    var services = state.services().values().stream().filter(it -> !it.getPendingDelete()).toList();
    var standbys = VolumeStandbys.all(state);
    var lost =
        standbys.stream().filter(it -> VolumeJobs.isLost(state, it.getSourceNodeId())).toList();
    try {
      if (services.stream().filter(SimulatedStandbys::isDatabase).count() < DATABASES) {
        createDatabase();
      } else if (!lost.isEmpty() && chance.in(3)) {
        failOver(chance.of(lost));
      } else if (!standbys.isEmpty() && chance.in(30)) {
        failOver(chance.of(standbys));
      } else if (!standbys.isEmpty() && chance.in(10)) {
        moveTo(chance.of(standbys));
      } else if (chance.in(10)) {
        configure(chance.of(services));
      }
    } catch (Rejection refused) {
      // A user whose request is rejected does something else.
    }
  }

  private static boolean isDatabase(Service service) {
    return service.getSpec().getName().startsWith(DATABASE);
  }

  private void createDatabase() {
    var spec = ServiceSpec.newBuilder().setName(DATABASE + count++).setStandby(settings());
    spec.getModeBuilder().getReplicatedBuilder().setReplicas(chance.in(4) ? 2 : 1);
    var task = spec.getTaskTemplateBuilder().setRuntime("process");
    for (var name : List.of("data", "log", "index").subList(0, chance.between(2, 3))) {
      task.getContainerSpecBuilder()
          .addMountsBuilder()
          .setType(MountType.MOUNT_TYPE_VOLUME)
          .setSource("{{.Service.Name}}-" + name + "-{{.Task.Slot}}")
          .setTarget("/" + name);
    }
    var service = Service.newBuilder().setId(ids.next()).setSpecVersion(1).setSpec(spec);
    cluster.propose(ChangeSets.create(service.build()));
  }

  private StandbyConfig.Builder settings() {
    return StandbyConfig.newBuilder()
        .setEvery(Times.proto(chance.millis(1_000, 10_000)))
        .setFailover(!chance.in(4))
        .setFailoverAfter(Times.proto(chance.millis(0, 4_000)));
  }

  private void configure(Service service) throws Rejection {
    var changed = service.toBuilder();
    if (service.getSpec().hasStandby() && chance.in(3)) {
      changed.getSpecBuilder().clearStandby();
    } else {
      StandbyRules.check(changed.getSpecBuilder().setStandby(settings()).build());
    }
    cluster.propose(ChangeSets.update(changed.build()));
  }

  private void failOver(VolumeJob standby) throws Rejection {
    var failover =
        FailoverRules.begin(
            cluster.state(), standby.getSourceNodeId(), standby.getVolumes(0), cluster.now());
    failover.abandoned().forEach(job -> cluster.propose(ChangeSets.update(Kinds.VOLUME_JOB, job)));
    var job = failover.job().toBuilder().setId(ids.next()).build();
    cluster.propose(ChangeSets.create(Kinds.VOLUME_JOB, job));
  }

  private void moveTo(VolumeJob standby) throws Rejection {
    var group = VolumeGroup.of(cluster.state(), standby.getSourceNodeId(), standby.getVolumes(0));
    var draft =
        VolumeJob.newBuilder()
            .setId(ids.next())
            .setType(VolumeJobType.VOLUME_JOB_TYPE_MOVE)
            .setSpare(!chance.in(4))
            .setTargetNodeId(standby.getTargetNodeId());
    var job = new VolumeJobRules(cluster.state(), cluster.now()).begin(draft, group);
    cluster.propose(ChangeSets.create(Kinds.VOLUME_JOB, job));
  }

  /// Follows a standby's advice to remove the volumes in its way. A task that started on a node
  /// that was cut off leaves volumes that the managers don't know.
  void repair() {
    for (var standby : VolumeStandbys.all(cluster.state())) {
      var target = cluster.worker(standby.getTargetNodeId());
      if (standby.getMessage().endsWith(SimulatedRounds.NAME_TAKEN)
          && target.runningWithAny(standby.getVolumesList()).isEmpty()) {
        standby.getVolumesList().forEach(target.volumes().volumes::remove);
      }
    }
  }

  // ---- Checks

  void check(Commit commit) {
    invariant.check(commit);
    for (var change : commit.changes()) {
      if (change.after() instanceof VolumeJob job
          && change.before() instanceof VolumeJob before
          && job.getPhase() != before.getPhase()
          && !StandbySettings.standbyId(job).isEmpty()) {
        faults.aimAtPhase(job);
        entered(job, before.getPhase());
      }
    }
  }

  private void entered(VolumeJob job, VolumeJobPhase from) {
    var kind = StandbySettings.isFailover(job) ? "a failover" : "a move to a standby";
    var message = job.getMessage().replaceAll("node-\\d+", "N").replaceAll("( of volume |;).*", "");
    if (StandbySettings.isStandby(job)) {
      cluster.reach("a standby ends: " + message);
    } else if (job.getPhase() == VolumeJobPhase.VOLUME_JOB_PHASE_SWITCHING) {
      cluster.reach(kind + (job.getOrigin().isEmpty() ? " for a user" : " for the leader"));
    } else if (!message.isEmpty()) {
      cluster.reach("%s ends in %s: %s".formatted(kind, Vms.name(from), message));
    }
  }

  /// What is left to do; null if all standbys are fresh, and ended ones have left nothing behind.
  @Nullable String whyNot() {
    var state = cluster.state();
    var standbys = VolumeStandbys.all(state);
    for (var standby : standbys) {
      var instant = Times.instant(standby.getRound().getInstant());
      var target = cluster.worker(standby.getTargetNodeId());
      // A user decides on the copy of a removed owner, and on a replica that is in a copy's way.
      if (state.node(standby.getSourceNodeId()) != null
          && target.runningWithAny(standby.getVolumesList()).isEmpty()
          && instant.plus(AGE_MAX).isBefore(cluster.now())) {
        return VolumeJobs.describe(state, standby) + " is behind: " + standby.getMessage();
      }
    }
    var open = standbys.stream().map(VolumeJob::getId).collect(Collectors.toSet());
    for (var nodeId : state.nodes().keys()) {
      var worker = cluster.worker(nodeId);
      var leftover =
          open.containsAll(worker.rounds().standbys())
              ? worker.leases().leftover(open)
              : "the copy of a standby that has ended";
      leftover = leftover != null ? leftover : misprotected(worker);
      if (leftover != null) {
        return "node %s has %s".formatted(nodeId, leftover);
      }
    }
    return invariant.whyNotKept();
  }

  /// Every other node suits a database, so each running one has as many standbys as it asks for.
  private @Nullable String misprotected(SimulatedWorker worker) {
    var state = cluster.state();
    for (var taskId : worker.running()) {
      var task = state.task(taskId);
      var service = task == null ? null : state.service(task.getServiceId());
      if (service != null && isDatabase(service)) {
        var volumes = worker.volumesOf(taskId);
        var standbys = VolumeStandbys.of(state, worker.id(), volumes);
        if (standbys.size() != (service.getSpec().hasStandby() ? 1 : 0)
            || !standbys.stream().allMatch(it -> it.getVolumesList().containsAll(volumes))) {
          return "%d standbys of %s".formatted(standbys.size(), volumes);
        }
      }
    }
    return null;
  }
}
