package dev.skein.manager.stack;

import static java.time.Duration.ofSeconds;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.access.read.ReadScope;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.manager.volume.plan.VolumeWorld;
import dev.skein.manager.volume.session.VolumeQueries.Inventories;
import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.node.NodeStates;
import dev.skein.proto.v1.Capability;
import dev.skein.proto.v1.DeployStackResponse;
import dev.skein.proto.v1.MountSpec;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.Stack;
import dev.skein.proto.v1.StackRequest;
import dev.skein.proto.v1.StackStatus;
import dev.skein.proto.v1.UserRole;
import dev.skein.proto.v1.VolumeInventory;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeSnapshot;
import dev.skein.state.ChangeSets;
import dev.skein.state.Kinds;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/// A world in which one file is deployed as `shop`, and then as `staging` on a copy of its data.
abstract class CopyWorld extends StackWorld {
  static final Principal ADMIN =
      Principal.newBuilder().setUser("ada").setRole(UserRole.USER_ROLE_ADMIN).build();

  final Map<String, Long> freeBytes = new TreeMap<>(Map.of("a", 1L << 40, "b", 1L << 40));
  final List<VolumeSnapshot> snapshots = new ArrayList<>();
  Principal user = ADMIN;

  CopyWorld() {
    for (var node : world.state().nodes().values()) {
      var able = node.toBuilder();
      able.getDescriptionBuilder()
          .setFeatureLevel(FeatureLevels.PROGRAM)
          .addCapabilities(Capability.newBuilder().setName("restic").setAvailable(true));
      world.change(ChangeSets.update(able.build()));
    }
  }

  /// Starts the file anew for a stack: a database on node `a` with two volumes, and a web service.
  void write(String stack) {
    file.clear().setName(stack);
    mount(stack + "_db", stack + "_data");
    mount(stack + "_db", stack + "_wal");
    container(stack + "_db").setImage("postgres:18");
    spec(stack + "_web");
    if (stack.equals("shop")) {
      constrain("shop_db", "node.hostname==a");
    } else {
      file.getDataFromBuilder().setStack("shop");
    }
  }

  MountSpec.Builder mount(String service, String volume) {
    spec(service).getTaskTemplateBuilder().setRuntime("container");
    var mount =
        container(service)
            .setImage("app")
            .addMountsBuilder()
            .setType(
                volume.startsWith("/") ? MountType.MOUNT_TYPE_BIND : MountType.MOUNT_TYPE_VOLUME)
            .setSource(volume)
            .setTarget("/" + container(service).getMountsCount());
    if (volume.startsWith(file.getName() + "_")) {
      mount.getVolumeOptionsBuilder().putLabels(Stacks.LABEL, file.getName());
    }
    return mount;
  }

  void constrain(String service, String constraint) {
    spec(service)
        .getTaskTemplateBuilder()
        .getPlacementBuilder()
        .clearConstraints()
        .addConstraints(constraint);
  }

  /// Each node has the volumes that replicas claim there, of 1 GiB each.
  private CopyFacts facts() {
    var inventories = new TreeMap<String, VolumeInventory>();
    for (var node : world.state().nodes().values()) {
      var inventory =
          VolumeInventory.newBuilder().setFreeBytes(freeBytes.getOrDefault(node.getId(), 0L));
      for (var group : VolumeGroup.allOn(world.state(), node.getId())) {
        group
            .volumes()
            .forEach(name -> inventory.addVolumesBuilder().setName(name).setBytes(1 << 30));
      }
      if (NodeStates.isReady(node)) {
        inventories.put(node.getId(), inventory.build());
      }
    }
    return new CopyFacts(new Inventories(inventories, Map.of()), snapshots);
  }

  @Override
  StackAdmission.Decision dryRun() throws Rejection {
    return new StackAdmission(ids, user, world.now()).deploy(world.state(), file.build(), facts());
  }

  @Override
  StackStatus status(long revision) throws Rejection {
    var request = StackRequest.newBuilder().setName(file.getName()).setRevision(revision);
    return StackViews.status(ReadScope.all(world.state()), request.build(), world.now());
  }

  Stack stack() {
    return requireNonNull(world.state().byName(Kinds.STACK, file.getName()));
  }

  List<VolumeJob> jobs() {
    return VolumeJobs.unfinished(world.state());
  }

  /// The nodes complete the jobs' phases one by one, with another leader after each.
  void completeJobs(Runnable check) {
    world.work();
    for (var round = 0; !jobs().isEmpty(); round++) {
      assertThat(round).isLessThan(12);
      for (var job : jobs()) {
        check.run();
        VolumeWorld.report(world, job.getId());
        world.changeLeader().work();
      }
      world.passWorking(ofSeconds(1));
    }
  }

  /// Deploys the file with its copy to the end.
  DeployStackResponse copied() throws Rejection {
    var answer = deploy();
    completeJobs(() -> {});
    finish();
    return answer;
  }

  static List<String> pairs(DeployStackResponse answer) {
    return answer.getCopy().getVolumesList().stream()
        .map(it ->
            "%s:%s > %s:%s"
                .formatted(it.getSourceNode(), it.getSource(), it.getNode(), it.getTarget()))
        .toList();
  }
}
