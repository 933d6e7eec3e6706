package dev.skein.manager.stack;

import static dev.skein.proto.v1.DependencyCondition.DEPENDENCY_CONDITION_COMPLETED;
import static dev.skein.proto.v1.DependencyCondition.DEPENDENCY_CONDITION_STARTED;
import static dev.skein.proto.v1.DeploymentState.DEPLOYMENT_STATE_DEPLOYING;
import static dev.skein.proto.v1.DeploymentState.DEPLOYMENT_STATE_FAILED;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.common.time.Times;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.review.Losses;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.service.protection.ClosedRoutes;
import dev.skein.manager.service.protection.Protections;
import dev.skein.manager.service.query.Convergence;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.model.review.Consent;
import dev.skein.model.route.RouteText;
import dev.skein.proto.v1.ConvergenceRequest;
import dev.skein.proto.v1.ConvergenceState;
import dev.skein.proto.v1.EditServiceRequest;
import dev.skein.proto.v1.FailureAction;
import dev.skein.proto.v1.Repository;
import dev.skein.proto.v1.RollbackStackRequest;
import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.ServiceConvergence;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.UpdateServiceRequest;
import dev.skein.state.ChangeSets;
import dev.skein.state.Kinds;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Deployments keep the protections that were added outside the file, and rollbacks keep all.
class KeptProtectionsTest extends ReviewedStack {
  private int release;

  KeptProtectionsTest() {
    var repository = Repository.newBuilder().setId("nas");
    repository.getSpecBuilder().setName("nas");
    world.change(ChangeSets.create(Kinds.REPOSITORY, repository.build()));
  }

  private void newRelease(String service) {
    container(service).clearEnv().addEnv("RELEASE=" + ++release);
  }

  private List<String> variables(String service) {
    return service(service).getSpec().getTaskTemplate().getContainerSpec().getEnvList();
  }

  private void assertRoutes(String service, String texts) {
    assertThat(service(service).getSpec().getRoutesList())
        .map(route -> route.toBuilder().clearFromLabel().build())
        .containsExactlyInAnyOrder(
            Stream.of(texts.split(" ")).map(RouteText::parse).toArray(Route[]::new));
  }

  private void setRoutesByHand(String service, String texts) throws Rejection {
    carryOut(updating(service, spec -> routes(spec, texts.split(" "))));
    world.passWorking(ofSeconds(30));
  }

  private List<String> lossesOfFile() throws Rejection {
    return Losses.texts(dryRun().answer().getLossesList());
  }

  private static void protectData(ServiceSpec.Builder spec) {
    spec.getVolumeBackupBuilder().setRepository("nas").setSchedule("@yearly").setKeepLast(3);
    spec.getStandbyBuilder().setFailover(true);
    spec.getEndpointSpecBuilder().getPortsBuilder(0).getOptionsBuilder().addAllow("10.0.0.1");
  }

  private void assertDataIsProtected() {
    var spec = service("db").getSpec();
    assertThat(spec.getVolumeBackup().getSchedule()).isEqualTo("@yearly");
    assertThat(spec.getVolumeBackup().getKeepLast()).isEqualTo(3);
    assertThat(spec.getStandby().getFailover()).isTrue();
    assertThat(spec.getEndpointSpec().getPorts(0).getOptions().getAllowList())
        .containsExactly("10.0.0.1");
  }

  // ---- Deployments

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          a.test:80 | a.test:80,basic-auth=users | a.test:80 | a.test:80,basic-auth=users
          a.test:80 | a.test:80,forward-auth=b.test,hsts | a.test:81 | a.test:81,forward-auth=b.test
          a.test:80,allow=10.0.0.0/8 | a.test:80,allow=10.0.0.1 | a.test:80,allow=10.0.0.0/8 | a.test:80,allow=10.0.0.1
          a.test:80,tls=off | a.test:80 | a.test:80,tls=off a.test/x:80,tls=off | a.test:80 a.test/x:80
          a.test/x:80,tls=off | a.test/x:80 | a.test/x:80,tls=off a.test/y:80,tls=off | a.test/x:80 a.test/y:80,allow-http
          a.test:80 | a.test:80 a.test/x:90,basic-auth=users | a.test:80 | a.test:80 a.test/x:90,basic-auth=users
          a.test:80 a.test/x:90 | a.test:80 a.test/x:90,basic-auth=users | a.test:80 | a.test:80 a.test/x:80,basic-auth=users
          a.test:80 | a.test:80,basic-auth=users | b.test:80 | b.test:80,basic-auth=users
          a.test:80 | a.test:80,forward-auth=b.test b.test:90 | a.test:80 | a.test:80,forward-auth=b.test b.test:90
          """)
  void aRouteKeepsWhatWasAddedOutsideTheFile(String first, String byHand, String next, String kept)
      throws Rejection {
    routes("web", first.split(" "));
    deployed();
    setRoutesByHand("web", byHand);
    routes("web", next.split(" "));

    for (var round = 0; round < 2; round++) {
      newRelease("web");
      assertThat(deployed().getLossesList()).isEmpty();
      assertRoutes("web", kept);
    }
    assertThat(dryRun().changes()).isEmpty();
  }

  @Test
  void protectionsOutliveTheHistoryAndEndWhenAnUpdateRemovesThem() throws Rejection {
    mount("db", "data");
    publish("db", 5432);
    deployed();
    var plain = service("db").getSpec();
    carryOut(updating("db", KeptProtectionsTest::protectData));

    var preview = dryRun().answer();
    assertThat(preview.getChangesList()).isEmpty();
    assertThat(preview.getWarningsList())
        .contains(
            "service db keeps the allow list of port 80/tcp, its backup schedule, its standby (set"
                + " outside the file)");
    for (var round = 0; round <= StackRevisions.REVISIONS_KEPT; round++) {
      spec("db").putLabels("round", "" + round);
      assertThat(deployed().getLossesList()).isEmpty();
      assertDataIsProtected();
    }

    carryOut(updating("db", spec -> spec.clear().mergeFrom(plain)));
    deployed();
    assertThat(service("db").getSpec().hasVolumeBackup()).isFalse();
  }

  @Test
  void anEditAndADeploymentOfAnotherServiceDoNotMakeAPasswordPartOfTheFile() throws Rejection {
    routes("web", "a.test:80");
    entry("api");
    deployed();
    edit(EditServiceRequest.newBuilder().setRef("web").addAddRoutes("a.test:80,basic-auth=users"));
    finish();
    newRelease("api");
    file.addOnly("api");
    deployed();

    file.clearOnly();
    newRelease("web");

    assertThat(deployed().getLossesList()).isEmpty();
    assertRoutes("web", "a.test:80,basic-auth=users");
  }

  @Test
  void aProtectionThatTheFileAdoptsAndDropsIsALoss() throws Rejection {
    routes("web", "a.test:80");
    entry("api");
    deployed();
    setRoutesByHand("web", "a.test:80,basic-auth=users,allow=10.0.0.1");
    routes("web", "a.test:80,basic-auth=users");
    deployed();
    newRelease("api");
    file.addOnly("api");
    deployed();

    file.clearOnly();
    routes("web", "a.test:80");

    assertThat(lossesOfFile()).containsExactly("a.test loses its password");
    deployed();
    assertRoutes("web", "a.test:80,allow=10.0.0.1");
  }

  @Test
  void aPasswordFollowsItsAddressToAnotherService() throws Rejection {
    routes("web", "a.test:80");
    deployed();
    setRoutesByHand("web", "a.test:80,basic-auth=users");
    routes("web");
    routes("front", "a.test:80");
    job("migrate");
    depend("front", "migrate", DEPENDENCY_CONDITION_COMPLETED);

    assertThat(deployed().getLossesList()).isEmpty();

    assertRoutes("front", "a.test:80,basic-auth=users");
  }

  @Test
  void aRouteFromALabelKeepsItsPassword() throws Rejection {
    spec("web").putLabels("skein.route", "a.test:80");
    deployed();
    carryOut(updating("web", spec -> spec.putLabels("skein.route", "a.test:80,basic-auth=users")));
    assertThat(dryRun().answer().getChangesList()).isEmpty();

    spec("web").putLabels("skein.route", "a.test:81");
    deployed();

    assertRoutes("web", "a.test:81,basic-auth=users");
  }

  @Test
  void pruningSparesTheSecretAndTheLoginServiceOfAKeptProtection() throws Rejection {
    routes("web", "a.test:80");
    routes("login", "login.test:80");
    entry("loginDb");
    depend("login", "loginDb", DEPENDENCY_CONDITION_STARTED);
    entry("other");
    deployed();
    setRoutesByHand("web", "a.test:80,basic-auth=users,forward-auth=login.test");
    List.of("login", "loginDb", "other").forEach(this::drop);
    file.setPrune(true).getContentBuilder().clearSecrets();

    for (var round = 0; round < 2; round++) {
      newRelease("web");
      assertThat(deployed().getLossesList()).isEmpty();
      assertThat(names()).containsExactly("login", "loginDb", "web");
      assertThat(world.state().byName(Kinds.SECRET, "users")).isNotNull();
    }
  }

  @Test
  void anUpdateByDockersClientKeepsTheAllowListOfAPortThatGetsAnotherNumber() throws Rejection {
    mount("db", "data");
    publish("db", 5432);
    deployed();
    var spec = service("db").getSpec().toBuilder();
    carryOut(updating("db", KeptProtectionsTest::protectData));

    spec.getEndpointSpecBuilder().getPortsBuilder(0).setPublishedPort(5433);
    var request = UpdateServiceRequest.newBuilder().setRef("db").setKeepBeyondDocker(true);
    carryOut(new Mutation.UpdateService(request.setSpec(spec).build(), world.now()));

    assertDataIsProtected();
  }

  @Test
  void anInvalidAllowListIsReportedAndNotMerged() throws Rejection {
    routes("web", "a.test:80,allow=10.0.0.1");
    deployed();
    spec("web").getRoutesBuilder(0).setAllow(0, "nonsense");

    assertThatThrownBy(this::dryRun).isInstanceOf(Rejection.class).hasMessageContaining("nonsense");
  }

  /// Docker's client sends the whole spec of its file, as an update.
  private List<String> deployByDocker(String route) throws Rejection {
    var spec = spec("web").putLabels(Stacks.LABEL, "shop").putLabels("skein.route", route);
    var request = UpdateServiceRequest.newBuilder().setRef("web").setKeepBeyondDocker(true);
    var update = new Mutation.UpdateService(request.setSpec(spec).build(), world.now());
    return Losses.texts(carryOut(update).losses());
  }

  @Test
  void dockersClientKeepsAnAllowListThatWasAddedToALabelUntilItsFileAdoptsIt() throws Rejection {
    createByHand(spec("web").putLabels(Stacks.LABEL, "shop").putLabels("skein.route", "a.test:80"));
    carryOut(updating("web", spec -> spec.putLabels("skein.route", "a.test:80,allow=10.0.0.1")));

    for (var port : List.of(80, 80, 81)) {
      assertThat(deployByDocker("a.test:" + port)).isEmpty();
      assertRoutes("web", "a.test:%d,allow=10.0.0.1".formatted(port));
    }

    assertThat(deployByDocker("a.test:81,allow=10.0.0.1")).isEmpty();
    assertThat(deployByDocker("a.test:81")).containsExactly("a.test loses its address list");
  }

  // ---- Rollbacks

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          a.test:80 | a.test:81,basic-auth=users,hsts | a.test:80,basic-auth=users
          a.test:80,tls=off | a.test:80,allow=10.0.0.1 | a.test:80,allow=10.0.0.1
          a.test:80 | a.test:80 a.test/x:90,basic-auth=users | a.test:80 a.test/x:80,basic-auth=users
          a.test:80 | b.test:80,basic-auth=users | a.test:80,basic-auth=users
          a.test:443,tls=passthrough | a.test:80,basic-auth=users | a.test:443,https,basic-auth=users
          """)
  void bothRollbacksByHandKeepAccessControl(String good, String bad, String kept) throws Rejection {
    routes("web", good.split(" "));
    deployed();
    routes("web", bad.split(" "));
    newRelease("web");
    deployed();

    var ofService = review(rollingBack("web"));
    assertThat(ofService.losses()).isEmpty();
    assertThat(rollBack(0).getLossesList()).isEmpty();
    finish();

    assertRoutes("web", kept);
    assertThat(variables("web")).isEmpty();
    assertThat(ofService.changes().getFirst().getUpdate().getService().getSpec().getRoutesList())
        .isEqualTo(service("web").getSpec().getRoutesList());
  }

  @Test
  void theAutomaticRollbackOfAServiceKeepsWhatTheUpdateHasAdded() throws Rejection {
    mount("db", "data");
    publish("db", 5432);
    routes("db", "a.test:80");
    deployed();
    carryOut(
        updating(
            "db",
            spec -> {
              protectData(spec);
              routes(spec, "a.test:80,basic-auth=users");
              spec.getTaskTemplateBuilder().getContainerSpecBuilder().addEnv("BROKEN=1");
              spec.getUpdateConfigBuilder().setFailureAction(FailureAction.FAILURE_ACTION_ROLLBACK);
            }));
    world.passWorking(ofSeconds(1));

    world.fail(task("db")).settle();

    assertThat(variables("db")).isEmpty();
    assertRoutes("db", "a.test:80,basic-auth=users");
    assertDataIsProtected();
  }

  @Test
  void theAutomaticRollbackOfAStackKeepsAPasswordAndItsSecret() throws Rejection {
    var secrets = file.getContent().getSecretsList();
    file.getContentBuilder().clearSecrets();
    routes("web", "a.test:80");
    deployed();
    file.getContentBuilder().addAllSecrets(secrets);
    routes("web", "a.test:80,basic-auth=users");
    newRelease("web");
    file.setRollbackOnFailure(true).setTimeout(Times.proto(ofSeconds(20)));
    deploy();

    world.pass(ofSeconds(30));
    finish();

    assertThat(variables("web")).isEmpty();
    assertRoutes("web", "a.test:80,basic-auth=users");
    assertThat(world.state().byName(Kinds.SECRET, "users")).isNotNull();
    assertThat(Stacks.latest(StackViews.stack(world.state(), "shop")).getMessage())
        .isEqualTo(
            "rollback to revision 1; service web keeps the password of a.test; to roll that back"
                + " too, run \"skein stack rollback --to 1 --accept-losses password shop\"");
    routes("web", "a.test:80");
    assertThat(lossesOfFile()).containsExactly("a.test loses its password");
  }

  @Test
  void aRollbackDoesNotMakeAKeptPasswordPartOfTheFile() throws Rejection {
    routes("web", "a.test:80");
    deployed();
    setRoutesByHand("web", "a.test:80,basic-auth=users");
    newRelease("web");
    deployed();
    rollBack(0);
    finish();

    assertThat(deployed().getLossesList()).isEmpty();

    assertRoutes("web", "a.test:80,basic-auth=users");
  }

  @Test
  void aProtectedPathOfARemovedServiceGoesToTheRestoredOne() throws Rejection {
    routes("web", "a.test:80");
    deployed();
    routes("admin", "a.test/admin:90,basic-auth=users");
    deployed();

    assertThat(rollBack(0).getLossesList()).isEmpty();
    finish();

    assertThat(names()).containsExactly("web");
    assertRoutes("web", "a.test:80 a.test/admin:80,basic-auth=users");
  }

  @Test
  void aRollbackDropsOnlyTheTypesThatItsConsentNames() throws Rejection {
    routes("web", "a.test:80");
    deployed();
    routes("web", "a.test:80,basic-auth=users,allow=10.0.0.1");
    deployed();
    assertThat(Protections.droppedBy(Consent.parse("none"))).isEmpty();
    var dropped = Protections.droppedBy(Consent.parse("address-list"));

    var ofService = UpdateServiceRequest.newBuilder().setRef("web").setRollback(true).build();
    assertThat(
            Losses.texts(
                review(new Mutation.UpdateService(ofService, dropped, world.now())).losses()))
        .containsExactly("a.test loses its address list");
    var ofStack = RollbackStackRequest.newBuilder().setName("shop").build();
    commit(admission().rollback(world.state(), ofStack, dropped));
    finish();

    assertRoutes("web", "a.test:80,basic-auth=users");
  }

  @Test
  void theRollbackOfAServiceFailsIfItsLoginHasNoService() throws Rejection {
    deployLogin();
    carryOut(rollingBack("web"));
    world.passWorking(ofSeconds(60));
    assertThat(outcomeOfRollback("web").getState())
        .isEqualTo(ConvergenceState.CONVERGENCE_STATE_CONVERGED);

    removeByHand("login");

    assertThat(outcomeOfRollback("web").getState())
        .isEqualTo(ConvergenceState.CONVERGENCE_STATE_FAILED);
    assertThat(outcomeOfRollback("web").getMessage()).contains("a.test stays closed");
  }

  private ServiceConvergence outcomeOfRollback(String name) {
    var request = ConvergenceRequest.newBuilder().setRollback(true).build();
    var found = Convergence.of(world.state(), service(name), request, world.now());
    return ClosedRoutes.afterRollback(world.state(), service(name), found);
  }

  private void deployLogin() throws Rejection {
    routes("web", "a.test:80");
    deployed();
    routes("web", "a.test:80,forward-auth=login.test");
    routes("login", "login.test:80");
    depend("login", "sessions", DEPENDENCY_CONDITION_STARTED);
    entry("other");
    newRelease("web");
    deployed();
  }

  @Test
  void aRollbackKeepsTheServicesThatALoginNeeds() throws Rejection {
    deployLogin();

    assertThat(rollBack(0).getLossesList()).isEmpty();
    finish();

    assertThat(names()).containsExactly("login", "sessions", "web");
    assertRoutes("web", "a.test:80,forward-auth=login.test");
  }

  @Test
  void aRollbackThatLeavesALoginWithoutItsServiceFailsAndSaysSo() throws Rejection {
    deployLogin();
    carryOut(updating("login", it -> it.getModeBuilder().getReplicatedBuilder().setReplicas(0)));

    rollBack(0);
    passDeployment();

    assertThat(variables("web")).isEmpty();
    assertThat(status().getState()).isEqualTo(DEPLOYMENT_STATE_FAILED);
    assertThat(status().getMessage())
        .contains("a.test stays closed", "login.test", "--route-set a.test,no-forward-auth web");
  }

  @Test
  void aPathThatNoRestoredRouteCanProtectStaysClosed() throws Rejection {
    routes("web", "a.test/app:80,strip-prefix");
    deployed();
    routes("admin", "a.test/app/admin:90,basic-auth=users");
    deployed();

    assertThat(rollBack(0).getLossesList()).isEmpty();
    passDeployment();

    assertRoutes(
        "web", "a.test/app:80,strip-prefix a.test/app/admin:80,basic-auth=users,maintenance");
    assertThat(status().getMessage())
        .contains("a.test/app/admin stays closed", "--route-rm a.test/app/admin web");
  }

  private void passDeployment() throws Rejection {
    for (var i = 0; i < 120 && status().getState() == DEPLOYMENT_STATE_DEPLOYING; i++) {
      world.passWorking(ofSeconds(1));
    }
  }

  @Test
  void aRollbackToASpecWithoutVolumesSaysThatItEndsTheBackups() throws Rejection {
    spec("db").getTaskTemplateBuilder().setRuntime("container");
    container("db").setImage("app");
    publish("db", 5432);
    deployed();
    mount("db", "data");
    protectData(spec("db"));
    deployed();

    var ofService = review(rollingBack("db"));
    var ofStack = rollBack(0);

    assertThat(ofService.warnings()).contains("service db loses its backup schedule");
    assertThat(ofStack.getWarningsList()).contains("service db loses its standby");
    finish();
    assertThat(service("db").getSpec().getEndpointSpec().getPorts(0).getOptions().getAllowList())
        .containsExactly("10.0.0.1");
  }
}
