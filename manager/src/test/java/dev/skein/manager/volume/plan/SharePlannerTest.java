package dev.skein.manager.volume.plan;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.plan.World;
import dev.skein.manager.session.feed.AssignmentBuilder;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.MountSpec;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeShares;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.VolumeClaim;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Replicas whose paths and volumes nodes report as network shares, with all planners.
class SharePlannerTest {
  private static final NodeShares NAS =
      NodeShares.newBuilder()
          .addPaths("/mnt/nas")
          .addLocalPaths("/mnt/nas/scratch")
          .addVolumes("uploads")
          .build();
  private static final NodeShares NOTHING = NodeShares.getDefaultInstance();
  private static final Duration LONG = Duration.ofMinutes(5);

  private final World world = new World().cluster(5);

  private static ServiceSpec.Builder app(String source) {
    var mount = MountSpec.newBuilder().setSource(source).setTarget("/data");
    mount.setType(source.startsWith("/") ? MountType.MOUNT_TYPE_BIND : MountType.MOUNT_TYPE_VOLUME);
    var spec = World.replicated("app", 1);
    spec.getTaskTemplateBuilder().getContainerSpecBuilder().addMounts(mount);
    return spec;
  }

  private World report(String name, NodeShares shares) {
    return describe(name, FeatureLevels.PROGRAM, shares);
  }

  private World describe(String name, int level, NodeShares shares) {
    return world.node(
        name,
        node -> {
          node.getDescriptionBuilder().setFeatureLevel(level).setShares(shares);
          return node;
        });
  }

  private List<String> nodes() {
    return world.running("app").stream().map(Task::getNodeId).toList();
  }

  private List<String> claims() {
    return world.state().nodes().values().stream()
        .map(Node::getVolumeClaimsList)
        .flatMap(List::stream)
        .map(VolumeClaim::getVolume)
        .toList();
  }

  @ParameterizedTest
  @ValueSource(strings = {"/mnt/nas", "/mnt/nas/app-{{.Task.Slot}}", "uploads"})
  void aReplicaOnAShareMovesOnlyToANodeThatHasIt(String source) {
    report("a", NAS).create(app(source)).work();
    report("b", NOTHING).drain("a").passWorking(LONG);
    assertThat(nodes()).isEmpty();
    assertThat(world.slot("app", 1).getStatus().getErr())
        .contains("network share not mounted on 1 node", "--volume-roaming app");

    report("c", NAS).work();

    assertThat(nodes()).containsExactly("c");
    assertThat(claims()).isEmpty();
    assertThat(AssignmentBuilder.full(world.state(), world.slot("app", 1)).getShareTargetsList())
        .containsExactly("/data");
  }

  @ParameterizedTest
  @ValueSource(strings = {"/mnt/nas2", "/mnt/nas/scratch/db", "/mnt/nas/{{.Node.ID}}", "data"})
  void localDataBesideAShareStaysPinned(String source) {
    report("a", NAS).create(app(source)).work();

    report("b", NAS).nodeState("a", NodeState.NODE_STATE_DOWN).passWorking(LONG);

    assertThat(nodes()).isEmpty();
  }

  @Test
  void aReplicaWaitsWhileNoNodeHasItsShareUnlessItRoams() {
    report("a", NAS).create(app("/mnt/nas")).work();

    report("a", NOTHING).work().fail(world.slot("app", 1)).changeLeader().passWorking(LONG);
    assertThat(nodes()).isEmpty();

    world.update("app", spec -> spec.setVolumeRoaming(true)).work();
    assertThat(nodes()).containsExactly("a");

    // The data is on the node's own disk from now on.
    world.update("app", spec -> spec.setVolumeRoaming(false)).newArgs("app", "new").work();
    assertThat(nodes()).containsExactly("a");
    assertThat(claims()).containsExactly("/mnt/nas");
  }

  @ParameterizedTest
  @ValueSource(strings = {"app", "old"})
  void aPathRemainsAShareAfterItsServiceIsRemoved(String formerName) {
    report("a", NAS).create(app("/mnt/nas/app").setName(formerName)).work();
    world.removeService(formerName).work();

    report("a", NOTHING).changeLeader().create(app("/mnt/nas/app")).passWorking(LONG);
    assertThat(nodes()).isEmpty();
    assertThat(world.slot("app", 1).getStatus().getErr())
        .contains("network share not mounted on 1 node", "--volume-roaming app");

    report("a", NAS).work();
    assertThat(nodes()).containsExactly("a");
  }

  @Test
  void aFormerShareThatBecameALocalDirectoryStaysOne() {
    report("a", NAS).create(app("/mnt/nas").setName("first")).work().removeService("first").work();
    report("a", NOTHING).create(app("/mnt/nas").setName("second")).work();
    world.update("second", spec -> spec.setVolumeRoaming(true)).work();
    assertThat(world.running("second")).hasSize(1);

    world.removeService("second").work().create(app("/mnt/nas")).passWorking(LONG);

    assertThat(nodes()).containsExactly("a");
  }

  @Test
  void theOldestUnusedSharesAreForgottenAtTheLimit() {
    report("a", NAS).create(app("/mnt/nas/app")).work();
    var prefix = "/mnt/nas/" + "x".repeat(2_000);
    for (var i = 0; i < 40; i++) {
      world.create(app(prefix + i).setName("s" + i)).work().removeService("s" + i).work();
    }

    assertThat(world.state().clusterOrEmpty().getSharePathsList())
        .contains("/mnt/nas/app", prefix + 39)
        .doesNotContain(prefix + 0);
  }

  @Test
  void aPathThatIsAShareOnlyOnAnotherNodeStaysPinned() {
    report("a", NOTHING).create(app("/mnt/nas")).work();

    report("b", NAS).work().newArgs("app", "new").passWorking(LONG);

    assertThat(nodes()).containsExactly("a");
  }

  @ParameterizedTest
  @ValueSource(strings = {"/mnt/nas", "uploads"})
  void aRenamedServiceFindsItsLocalDataAlthoughAnotherNodeHasAShareThere(String source) {
    report("a", NOTHING).create(app(source).setName("old")).work();

    report("b", NAS).removeService("old").work().create(app(source)).passWorking(LONG);

    assertThat(nodes()).containsExactly("a");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void replicasOnAShareAreSpread(boolean isInStack) {
    var spec = app("/mnt/nas");
    spec.getModeBuilder().getReplicatedBuilder().setReplicas(3);
    if (isInStack) {
      spec.putLabels("com.docker.stack.namespace", "shop");
    }
    List.of("a", "b", "c").forEach(name -> report(name, NAS));

    world.create(spec).work();

    assertThat(nodes()).containsExactlyInAnyOrder("a", "b", "c");
  }

  @Test
  void aClaimFromBeforeTheReportIsReleasedWithoutARestart() {
    var first = report("a", NOTHING).create(app("/mnt/nas")).work().slot("app", 1);
    assertThat(claims()).containsExactly("/mnt/nas");

    report("a", NAS).work();

    assertThat(claims()).isEmpty();
    assertThat(world.slot("app", 1).getId()).isEqualTo(first.getId());
  }

  @Test
  void aBindMountKeepsItsFailoverWhileWorkersAreUpgraded() {
    describe("a", FeatureLevels.OLDEST_PEER, NOTHING).create(app("/mnt/nas")).work();
    report("b", NAS).drain("a").passWorking(LONG);
    assertThat(nodes()).containsExactly("b");

    describe("c", FeatureLevels.OLDEST_PEER, NOTHING).drain("b").passWorking(LONG);

    assertThat(nodes()).containsExactly("c");
    assertThat(claims()).isEmpty();
  }
}
