package dev.skein.manager.stack;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.common.time.Times;
import dev.skein.manager.access.read.ReadScope;
import dev.skein.manager.exception.ExceptionListing;
import dev.skein.manager.exception.SettleExceptions;
import dev.skein.manager.migration.Migration;
import dev.skein.manager.plan.DirtyKeys;
import dev.skein.manager.plan.cluster.FeatureLevelPlanner;
import dev.skein.manager.problem.ProblemFinder;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.service.state.FirewallPolicies;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.network.FirewallExceptions;
import dev.skein.model.network.Networks;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.DependencyCondition;
import dev.skein.proto.v1.Loss;
import dev.skein.proto.v1.LossType;
import dev.skein.proto.v1.NodeDescription;
import dev.skein.proto.v1.NodeRole;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.PublishMode;
import dev.skein.proto.v1.SettleExceptionsRequest;
import dev.skein.proto.v1.UserRole;
import dev.skein.state.ChangeSets;
import dev.skein.state.Kinds;
import dev.skein.state.ObjectChange;
import java.time.Duration;
import java.util.List;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/// The upgrade records the access that services had, and an admin confirms or closes it.
class RecordedExceptionsTest extends ReviewedStack {
  private static final String PORT = "host-firewall:8080/tcp";

  RecordedExceptionsTest() {
    editCluster(cluster -> cluster.setFeatureLevel(FeatureLevels.OLDEST_PEER));
    setNodeAddresses("10.0.0.");
    useContainer("web");
    publish("web", 8080);
  }

  private void editCluster(Consumer<Cluster.Builder> edit) {
    var cluster = world.state().cluster().toBuilder();
    edit.accept(cluster);
    world.change(ChangeSets.update(cluster.build()));
  }

  private void useContainer(String name) {
    spec(name).getTaskTemplateBuilder().setRuntime("container");
    container(name).setImage("app");
  }

  private void editNode(Consumer<NodeDescription.Builder> edit) {
    world.node(
        "a",
        node -> {
          edit.accept(node.getDescriptionBuilder());
          return node;
        });
  }

  private void closeInFirewall(int first, int last) {
    editNode(node ->
        node.getFirewallBuilder()
            .clearBypassed()
            .addBypassedBuilder()
            .setProtocol("tcp")
            .setFirst(first)
            .setLast(last));
  }

  private boolean migrateOnce() {
    var changes = Migration.nextChanges(world.state(), FeatureLevels.PROGRAM, world.now());
    changes.forEach(world::change);
    return !changes.isEmpty();
  }

  private void migrate() {
    while (migrateOnce()) {
      world.settle();
    }
    assertThat(FirewallExceptions.areRecorded(world.state().cluster())).isTrue();
  }

  private List<String> listed(boolean unconfirmed) {
    return ExceptionListing.pages(ReadScope.all(world.state())).stream()
        .flatMap(page -> page.getExceptionsList().stream())
        .filter(entry -> entry.getUnconfirmed() == unconfirmed)
        .map(entry -> entry.getService() + " " + entry.getName())
        .toList();
  }

  private List<Problem> problems() {
    return ProblemFinder.ofState(world.state(), world.now()).stream()
        .filter(problem -> problem.getId().startsWith("exceptions-unconfirmed/"))
        .toList();
  }

  private SettleExceptions settling(boolean close, String... services) {
    var request = SettleExceptionsRequest.newBuilder().setClose(close);
    return new SettleExceptions(
        request.addAllServices(List.of(services)).build(), false, world.now());
  }

  @Test
  void theMigrationRecordsWhatServicesHadAndReplacesNoTask() throws Rejection {
    closeInFirewall(8000, 8999);
    useContainer("allowed");
    publish("allowed", 9000);
    useContainer("offline");
    spec("offline").getTaskTemplateBuilder().addNetworksBuilder().setTarget(Networks.NONE);
    publish("process", 8081);
    deployed();
    var tasks = world.state().tasks();

    migrate();
    world.passWorking(Duration.ofSeconds(10));

    assertThat(listed(true))
        .containsExactlyInAnyOrder(
            "web metadata", "web ports", "web " + PORT, "allowed metadata", "allowed ports");
    assertThat(world.state().tasks().values()).containsExactlyElementsOf(tasks.values());
    assertThat(dryRun().changes()).isEmpty();
    assertThat(problems())
        .singleElement()
        .extracting(Problem::getText)
        .asString()
        .contains("2 services", PORT, "skein swarm exceptions confirm");
  }

  @ParameterizedTest
  @CsvSource({
    "no firewall, false",
    "down, true",
    "silent, true",
    "not upgraded, true",
    "rootless, false",
    "strict, false"
  })
  void aPortGetsAnExceptionIfANodeMayNeedIt(String node, boolean isRecorded) throws Rejection {
    editCluster(cluster -> cluster.getSpecBuilder().getTaskFirewallBuilder().setEnabled(true));
    deployed();
    switch (node) {
      case "down" -> world.nodeState("a", NodeState.NODE_STATE_DOWN);
      case "silent" -> editNode(NodeDescription.Builder::clear);
      case "not upgraded" -> editNode(it -> it.setFeatureLevel(FeatureLevels.OLDEST_PEER));
      case "rootless" -> {
        editNode(description -> description.addCapabilitiesBuilder().setName("root"));
        world.nodeState("a", NodeState.NODE_STATE_DOWN);
      }
      case "strict" -> {
        closeInFirewall(1, 65_535);
        editNode(description -> description.getFirewallBuilder().setForbidden(true));
      }
      default -> {}
    }

    migrate();

    assertThat(listed(true)).isEqualTo(isRecorded ? List.of("web " + PORT) : List.of());
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aPortThatWasOpenOnBridgeStaysOpenThereUntilItIsClosed(boolean hadFirewall) throws Rejection {
    if (hadFirewall) {
      editCluster(cluster -> cluster.getSpecBuilder().getTaskFirewallBuilder().setEnabled(true));
    }
    List.of("admin", "kept", "db").forEach(this::useContainer);
    List.of("admin", "kept", "process")
        .forEach(name -> routes(name, name + ".test:80,basic-auth=users"));
    publish("db", 5432);
    spec("db").getEndpointSpecBuilder().getPortsBuilder(0).setHostAddr("127.0.0.1");
    deployed();

    migrate();

    // Without the task firewall, the clients of db have the exception "ports".
    var expected = hadFirewall ? List.of("admin", "db", "kept") : List.of("admin", "kept");
    assertThat(findOpenOnBridge()).isEqualTo(expected);
    assertThat(listed(true)).contains("admin bridge");
    carryOut(settling(false, "kept"));
    assertThat(carryOut(settling(true)).warnings())
        .anyMatch(it -> it.contains("on bridge") && it.contains("admin"));
    useContainer("later");
    routes("later", "later.test:80,basic-auth=users");
    deployed();
    assertThat(findOpenOnBridge()).containsExactly("kept");
  }

  private List<String> findOpenOnBridge() {
    var cluster = world.state().cluster();
    return world.state().services().values().stream()
        .filter(it -> FirewallPolicies.of(cluster, it, it.getSpecVersion()).getOpenOnBridge())
        .map(it -> it.getSpec().getName())
        .sorted()
        .toList();
  }

  @Test
  void theExceptionBridgeNeedsUpgradedManagers() throws Rejection {
    deployed();

    assertThatThrownBy(() -> carryOut(updating("web", it -> it.addTaskFirewallAllow("bridge"))))
        .hasMessageContaining("finish the upgrade");
  }

  @Test
  void aDeploymentThatOutlastsTheMigrationRecordsWhatItAddsAndTheNextOneDoesNot() throws Rejection {
    closeInFirewall(8000, 8999);
    deployed();
    useContainer("late");
    publish("web", 8081);
    depend("web", "db", DependencyCondition.DEPENDENCY_CONDITION_STARTED);
    depend("late", "db", DependencyCondition.DEPENDENCY_CONDITION_STARTED);
    deploy();
    migrate();
    assertThat(world.state().serviceByName("late")).isNull();
    assertThatThrownBy(() -> review(settling(true))).hasMessageContaining("stack shop");
    carryOut(updating("web", it -> it.clearTaskFirewallAllow().addTaskFirewallAllow("ports")));

    finish();
    useContainer("next");
    deployed();

    assertThat(listed(true))
        .containsExactlyInAnyOrder(
            "web ports", "web host-firewall:8081/tcp", "late metadata", "late ports");
  }

  @Test
  void theAutomaticRollbackOfSuchADeploymentRecordsWhatItRestores() throws Rejection {
    closeInFirewall(8000, 8999);
    deployed();
    spec("web").getEndpointSpecBuilder().getPortsBuilder(0).setPublishedPort(9000);
    depend("slow", "web", DependencyCondition.DEPENDENCY_CONDITION_STARTED);
    file.setRollbackOnFailure(true).setTimeout(Times.proto(Duration.ofMinutes(1)));
    spec("slow").getTaskTemplateBuilder().getPlacementBuilder().addConstraints("node.id==none");
    deploy();
    world.passWorking(Duration.ofSeconds(30));
    migrate();
    assertThat(listed(true)).doesNotContain("web " + PORT);

    world.passWorking(Duration.ofMinutes(2));

    assertThat(listed(true)).contains("web " + PORT);
  }

  @Test
  void aServiceThatSuchADeploymentRecreatesRegainsNoClosedException() throws Rejection {
    deployed();
    spec("web").getModeBuilder().getGlobalBuilder();
    file.setRollbackOnFailure(true).setTimeout(Times.proto(Duration.ofMinutes(1)));
    spec("slow").getTaskTemplateBuilder().getPlacementBuilder().addConstraints("node.id==none");
    deploy();
    world.passWorking(Duration.ofSeconds(30));
    migrate();
    carryOut(settling(true));
    assertThat(service("web").getSpec().getMode().hasGlobal()).isTrue();

    world.passWorking(Duration.ofMinutes(2));

    assertThat(service("web").getSpec().getMode().hasGlobal()).isFalse();
    assertThat(service("web").getSpec().getTaskFirewallAllowList()).isEmpty();
  }

  @Test
  void suchADeploymentDoesNotDelayADecisionAboutNamedServices() throws Rejection {
    deployed();
    useContainer("late");
    depend("late", "db", DependencyCondition.DEPENDENCY_CONDITION_STARTED);
    deploy();
    migrate();
    assertThat(world.state().serviceByName("late")).isNull();

    carryOut(settling(true, "web"));
    finish();

    assertThat(listed(true)).containsExactly("late metadata", "late ports");
  }

  @Test
  void closeDoesNotSucceedWhileANodeOfThePreviousReleaseKeepsTheAccessOpen() throws Rejection {
    deployed();
    migrate();
    editNode(node -> node.setFeatureLevel(FeatureLevels.OLDEST_PEER));
    carryOut(settling(true));

    var result = settling(true).preview(world.state());
    assertThat(result.getRemaining()).isOne();
    assertThat(result.getWarningsList()).singleElement().asString().contains("node a", "upgrade");
    assertThat(settling(false).preview(world.state()).getRemaining()).isZero();

    editNode(node -> node.setFeatureLevel(FeatureLevels.PROGRAM));
    assertThat(settling(true).preview(world.state()).getRemaining()).isZero();
  }

  @Test
  void aRestoreKeepsPortsOpenOnMachinesThatTheBackupDoesNotKnow() throws Exception {
    deployed();

    var restored = Migration.toCurrentLevel(world.state(), world.now());

    assertThat(restored.service(service("web").getId()).getUnconfirmedExceptionsList())
        .contains(PORT);
  }

  @Test
  void aPortThatItsNodeChoosesIsRecordedByItsTarget() throws Rejection {
    closeInFirewall(1_024, 65_535);
    var port = spec("web").getEndpointSpecBuilder().getPortsBuilder(0);
    port.setPublishedPort(0).setPublishMode(PublishMode.PUBLISH_MODE_HOST);
    deployed();

    migrate();
    container("web").setImage("app:2");
    deployed();

    assertThat(listed(true)).contains("web host-firewall:80/tcp");
  }

  @Test
  void theLeadersPlannerLeavesTheDefaultsWaiting() {
    var dirty = new DirtyKeys();
    dirty.mark(new ObjectChange<>(Kinds.CLUSTER, null, world.state().cluster()));
    world.node(
        "a",
        node -> {
          node.getSpecBuilder().setRole(NodeRole.NODE_ROLE_MANAGER);
          node.getDescriptionBuilder().setFeatureLevel(FeatureLevels.PROGRAM);
          return node;
        });

    new FeatureLevelPlanner(FeatureLevels.PROGRAM)
        .plan(world.state(), dirty, world.now())
        .changes()
        .forEach(world::change);

    assertThat(world.state().cluster().getFeatureLevel()).isEqualTo(FeatureLevels.PROGRAM);
    assertThat(FirewallExceptions.areRecorded(world.state().cluster())).isFalse();
    assertThatThrownBy(() -> review(settling(true))).hasMessageContaining("not recorded");
  }

  @Test
  void aDeploymentInProgressAndAServiceCreatedMeanwhileKeepTheirAccess() throws Rejection {
    deployed();
    container("web").setImage("app:2");
    depend("web", "db", DependencyCondition.DEPENDENCY_CONDITION_STARTED);
    deploy();
    migrateOnce();
    migrateOnce();
    assertThat(listed(true)).contains("web metadata");
    createByHand(spec("web").clone().setName("late").clearEndpointSpec());

    migrate();
    finish();

    assertThat(listed(true)).contains("web metadata", "late metadata");
    assertThat(service("web").getSpec().toString()).contains("app:2");
  }

  @Test
  void closeAsksBeforeAFirewallClosesAPortAndSparesWhatIsConfirmed() throws Rejection {
    closeInFirewall(8000, 8999);
    useContainer("uploader");
    deployed();
    migrate();
    var task = task("web");
    carryOut(settling(false, "uploader"));

    assertThat(review(settling(true)).losses())
        .filteredOn(Loss::getNeedsConsent)
        .singleElement()
        .extracting(Loss::getText)
        .asString()
        .contains("8080:80/tcp", "ufw allow 8080/tcp");
    closeInFirewall(8081, 8999);
    var closed = carryOut(settling(true));

    assertThat(closed.losses()).noneMatch(Loss::getNeedsConsent);
    assertThat(closed.warnings()).anyMatch(it -> it.contains("web lose access to the cloud's"));
    assertThat(listed(false)).containsExactly("uploader metadata", "uploader ports");
    assertThat(problems()).isEmpty();
    assertThat(task("web")).isEqualTo(task);
    assertThat(dryRun().changes()).isEmpty();
  }

  @Test
  void onlyAnAdminSettlesThem() throws Rejection {
    deployed();
    migrate();
    var deployer = ADMIN.toBuilder().setRole(UserRole.USER_ROLE_DEPLOYER).addStacks("shop").build();

    assertThatThrownBy(() -> TrialState.ADMISSION.admit(world.state(), deployer, settling(false)))
        .hasMessageContaining("admin");
  }

  @Test
  void anAdminsFileOrUpdateSettlesTheOnesThatItNames() throws Rejection {
    deployed();
    migrate();

    spec("web").addTaskFirewallAllow("metadata");
    deployed();
    assertThat(listed(true)).containsExactly("web ports");
    carryOut(
        updating("web", spec -> spec.clearTaskFirewallAllow().addTaskFirewallAllow("metadata")));
    carryOut(updating("web", spec -> spec.addTaskFirewallAllow("ports")));

    assertThat(listed(false)).containsExactly("web metadata", "web ports");
  }

  @Test
  void aStandaloneContainerIsListedUntilItIsConfirmedOrItsNodeHasClosedIt() throws Rejection {
    migrate();
    editNode(node -> {
      node.addUnconfirmedContainersBuilder().setId("1").setName("db").setPublishes(true);
      node.addUnconfirmedContainersBuilder().setId("2").setName("tool").setExempt(true);
    });
    assertThat(listed(true)).containsExactly("a/db published-ports", "a/tool metadata,ports");
    assertThat(problems().getFirst().getText()).contains("2 standalone containers: a/db");
    assertThatThrownBy(() -> carryOut(settling(false, "a/typo"))).hasMessageContaining("a/typo");

    carryOut(settling(false, "a/tool"));
    assertThat(carryOut(settling(true)).losses())
        .singleElement()
        .matches(loss -> loss.getNeedsConsent() && loss.getText().contains("a/db"));

    assertThat(world.state().node("a").getContainerSettlementsList())
        .extracting(each -> each.getId() + " " + each.getClose())
        .containsExactly("2 false", "1 true");
    var result = new SettleExceptions(settling(true).request(), true, world.now());
    assertThat(result.preview(world.state()).getRemaining()).isOne();
    assertThat(SettleExceptions.awaitsNodes(world.state())).isTrue();
    assertThat(problems()).hasSize(1);

    editNode(NodeDescription.Builder::clearUnconfirmedContainers);
    assertThat(result.preview(world.state()).getRemaining()).isZero();
    assertThat(problems()).isEmpty();
  }

  @Test
  void aChangeOfModeConfirmsNothing() throws Rejection {
    deployed();
    migrate();

    spec("web").getModeBuilder().getGlobalBuilder();
    deployed();

    assertThat(listed(true)).containsExactly("web metadata", "web ports");
  }

  @Test
  void closeUnpublishesABypassForGoodOrSaysWhatToDo() throws Rejection {
    routes("web", "a.test:80,basic-auth=users");
    routes("process", "b.test:80,basic-auth=users");
    deployed();
    migrate();
    assertThat(listed(true)).contains("web bypass:8080", "process bypass:host");
    assertThat(dryRun().answer().getLossesList()).isEmpty();

    assertThat(carryOut(settling(true)).losses())
        .anyMatch(loss -> loss.getNeedsConsent() && loss.getText().contains("8080:80"));
    world.passWorking(Duration.ofSeconds(30));
    carryOut(rollingBack("web"));

    assertThat(service("web").getSpec().getEndpointSpec().getPortsList()).isEmpty();
    assertThat(dryRun().answer().getLossesList())
        .anyMatch(loss -> loss.getType() == LossType.LOSS_TYPE_BYPASS && loss.getNeedsConsent());
    assertThat(settling(true).preview(world.state()).getWarningsList())
        .singleElement()
        .asString()
        .contains("host network", "skein swarm exceptions confirm process");
    carryOut(settling(false));
    assertThat(listed(false)).containsExactly("process bypass:host");
    assertThat(problems()).isEmpty();
  }
}
