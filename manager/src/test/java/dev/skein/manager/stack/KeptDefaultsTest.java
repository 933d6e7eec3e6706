package dev.skein.manager.stack;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.common.time.Times;
import dev.skein.manager.access.read.ReadScope;
import dev.skein.manager.backup.RestoredState;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.service.admission.ServiceAdmission;
import dev.skein.manager.session.feed.AssignmentBuilder;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.cluster.KeptDefaults;
import dev.skein.proto.v1.BackupInfo;
import dev.skein.proto.v1.NodeRole;
import dev.skein.proto.v1.RestoreRequest;
import dev.skein.proto.v1.UpdateServiceRequest;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterBackup;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/// Which release's defaults a stack has, before and after an upgrade.
class KeptDefaultsTest extends StackWorld {
  private void runAt(int level) {
    var cluster = requireNonNull(world.state().cluster()).toBuilder().setFeatureLevel(level);
    world.change(ChangeSets.update(cluster.build()));
  }

  /// The planner raises the level once the cluster has a manager with this program.
  private void upgrade() {
    var node = requireNonNull(world.state().node("a")).toBuilder();
    node.getSpecBuilder().setRole(NodeRole.NODE_ROLE_MANAGER);
    world.change(ChangeSets.update(node.build()));
    world.settle();
    assertThat(FeatureLevels.level(world.state().cluster())).isEqualTo(FeatureLevels.PROGRAM);
  }

  private int level(String stack) {
    return KeptDefaults.listed(StackViews.list(ReadScope.all(world.state())), stack);
  }

  @ParameterizedTest
  @ValueSource(ints = {6, 7})
  void aStackKeepsItsReleaseThroughAnUpgradeDeploymentsAndARollback(int release) throws Rejection {
    runAt(release);
    entry("web");
    file.setDefaultsLevel(level("shop"));
    deployed();
    assertThat(level("shop")).isEqualTo(release);
    assertThat(FeatureLevels.beyond(release, StackViews.stack(world.state(), "shop"))).isNull();

    upgrade();
    assertThat(level("shop")).isEqualTo(release);
    assertThat(level("new")).isEqualTo(KeptDefaults.CURRENT);
    assertThat(deployed().getRevision()).isOne();

    container("web").addEnv("A=b");
    deployed();
    rollBack(1);
    assertThat(level("shop")).isEqualTo(release);
  }

  /// An older client names the level 0.
  @ParameterizedTest
  @CsvSource({"0, 6", "7, 7"})
  void aNewStackOfAnUpgradedClusterHasTheDefaultsOfItsClient(int named, int kept) throws Rejection {
    runAt(6);
    upgrade();
    entry("web");
    file.setDefaultsLevel(named);
    deployed();

    file.clearDefaultsLevel();
    container("web").addEnv("A=b");
    deployed();
    assertThat(level("shop")).isEqualTo(kept);
  }

  @Test
  void aStackOfDockersClientFromAnEarlierReleaseFollowsItsTags() throws Rejection {
    runAt(5);
    createByHand(spec("web").putLabels(Stacks.LABEL, "shop"));
    upgrade();
    assertThat(level("shop")).isEqualTo(KeptDefaults.FORMER);
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 5, 7})
  void onlyAServiceOfTheFirstReleaseKeepsItsPortsAtTheAdvertisedAddress(int release)
      throws Rejection {
    runAt(release);
    createByHand(spec("old"));
    world.work();
    assertThat(isAdvertisedOnly("old")).isEqualTo(release == 1);

    upgrade();
    world.pass(Duration.ofSeconds(1));
    createByHand(spec("new"));
    world.work();
    assertThat(isAdvertisedOnly("old")).isEqualTo(release == 1);
    assertThat(isAdvertisedOnly("new")).isFalse();
    assertThat(warningsOfANewPort("old")).hasSize(release == 1 ? 1 : 0);
    assertThat(warningsOfANewPort("new")).isEmpty();
  }

  private List<String> warningsOfANewPort(String name) throws Rejection {
    var request =
        UpdateServiceRequest.newBuilder()
            .setRef(name)
            .setVersion(service(name).getVersion())
            .setSpec(service(name).getSpec());
    request.getSpecBuilder().getEndpointSpecBuilder().addPortsBuilder().setTargetPort(80);
    return ServiceAdmission.update(world.state(), request.build(), world.now()).warnings();
  }

  private boolean isAdvertisedOnly(String name) {
    return AssignmentBuilder.full(world.state(), task(name)).getAdvertisedOnly();
  }

  /// No task runs for the whole window of a minute, and the policy allows two attempts.
  @ParameterizedTest
  @CsvSource({"1, 40, true", "1, 10, false", "5, 40, false"})
  void aServiceOfTheFirstReleaseCountsItsRestartsAnewInEachWindow(
      int release, int secondsBetweenFailures, boolean goesOn) throws Rejection {
    runAt(release);
    var spec = spec("web");
    spec.getTaskTemplateBuilder()
        .getRestartPolicyBuilder()
        .setMaxAttempts(2)
        .setDelay(Times.proto(Duration.ZERO))
        .setWindow(Times.proto(Duration.ofMinutes(1)));
    createByHand(spec);

    for (var failure = 0; failure < 8; failure++) {
      if (failure == 2) {
        upgrade();
      }
      world.work().pass(Duration.ofSeconds(secondsBetweenFailures));
      world.live(service("web").getId()).forEach(world::fail);
    }
    assertThat(world.work().live(service("web").getId())).hasSize(goesOn ? 1 : 0);
  }

  @ParameterizedTest
  @ValueSource(ints = {6, 7})
  void aRestoredClusterKeepsTheDefaultsOfItsBackup(int release) {
    runAt(release);
    var backup = new ClusterBackup(BackupInfo.getDefaultInstance(), world.state());
    var request = RestoreRequest.newBuilder().setDropNodes(true).build();
    var restored = RestoredState.cluster(backup, request, world.now(), new SecureRandom());
    assertThat(KeptDefaults.ofOldest(restored)).isEqualTo(release);
  }

  @Test
  void anUnknownLevelIsRefused() {
    entry("web");
    file.setDefaultsLevel(99);
    assertThatThrownBy(this::deploy).hasMessageContaining("invalid DefaultsLevel 99: use 6 or 7");
  }
}
