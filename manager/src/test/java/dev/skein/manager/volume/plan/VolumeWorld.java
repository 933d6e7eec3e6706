package dev.skein.manager.volume.plan;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.common.time.Times;
import dev.skein.manager.plan.World;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.manager.volume.state.VolumeStandbys;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.Capability;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.StandbyConfig;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.proto.v1.VolumeJobType;
import dev.skein.state.ChangeSets;
import dev.skein.state.Kinds;

/// Steps for tests of volume jobs in a [World].
public final class VolumeWorld {
  private VolumeWorld() {}

  /// A world with one node that can move and back up volumes.
  public static World create(String node) {
    var world = new World();
    join(world, node);
    var cluster = Cluster.newBuilder().setId("cluster").setFeatureLevel(FeatureLevels.PROGRAM);
    cluster.getSpecBuilder().getOrchestrationBuilder().setTaskHistoryRetentionLimit(5);
    world.change(ChangeSets.create(cluster.build()));
    return world;
  }

  public static void join(World world, String name) {
    world.node(
        name,
        node -> {
          node.getDescriptionBuilder()
              .setFeatureLevel(FeatureLevels.PROGRAM)
              .addCapabilities(Capability.newBuilder().setName("restic").setAvailable(true));
          return node;
        });
  }

  public static ServiceSpec.Builder stateful(String name, String... volumes) {
    var spec = World.replicated(name, 1);
    for (var volume : volumes) {
      spec.getTaskTemplateBuilder()
          .getContainerSpecBuilder()
          .addMountsBuilder()
          .setType(MountType.MOUNT_TYPE_VOLUME)
          .setSource(volume)
          .setTarget("/" + volume);
    }
    return spec;
  }

  public static VolumeJob.Builder draft(String id, VolumeJobType type, String target) {
    return VolumeJob.newBuilder().setId(id).setType(type).setTargetNodeId(target);
  }

  public static void begin(World world, VolumeJob.Builder draft, String node, String volume)
      throws Rejection {
    var job =
        new VolumeJobRules(world.state(), world.now())
            .begin(draft, VolumeGroup.of(world.state(), node, volume));
    world.change(ChangeSets.create(Kinds.VOLUME_JOB, job));
  }

  /// Returns a service whose volume has a standby with the default times.
  public static ServiceSpec.Builder withStandby(String name, String volume, boolean failover) {
    return stateful(name, volume).setStandby(StandbyConfig.newBuilder().setFailover(failover));
  }

  /// The nodes of all standbys complete a round now.
  public static void completeRounds(World world) {
    for (var standby : VolumeStandbys.all(world.work().state())) {
      if (!VolumeJobs.isLost(world.state(), standby.getTargetNodeId())) {
        var next = standby.toBuilder();
        next.getRoundBuilder()
            .setNumber(standby.getRound().getNumber() + 1)
            .setInstant(Times.timestamp(world.now()));
        world.change(ChangeSets.update(Kinds.VOLUME_JOB, next.build()));
      }
    }
    world.work();
  }

  /// The job's nodes that are up complete its present phase.
  public static void report(World world, String id) {
    var job = job(world, id).toBuilder();
    if (!VolumeJobs.isLost(world.state(), job.getSourceNodeId())) {
      job.setSourceDone(job.getPhase());
    }
    if (!VolumeJobs.isLost(world.state(), job.getTargetNodeId())) {
      job.setTargetDone(job.getPhase());
    }
    world.change(ChangeSets.update(Kinds.VOLUME_JOB, job.build()));
  }

  /// The nodes take the job to a phase, with another leader after each step.
  public static void reach(World world, String id, VolumeJobPhase phase) {
    for (var i = 0; i < 5 && job(world, id).getPhaseValue() < phase.getNumber(); i++) {
      report(world, id);
      world.changeLeader().work();
    }
    assertThat(job(world, id).getPhase()).as(job(world, id).getMessage()).isEqualTo(phase);
  }

  public static VolumeJob job(World world, String id) {
    return requireNonNull(world.state().objects(Kinds.VOLUME_JOB).get(id), id);
  }
}
