package dev.skein.manager.stack;

import static dev.skein.proto.v1.DependencyCondition.DEPENDENCY_CONDITION_COMPLETED;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.service.protection.Protections;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.model.review.Consent;
import dev.skein.model.route.RouteText;
import dev.skein.proto.v1.DeployStackResponse;
import dev.skein.proto.v1.EditServiceRequest;
import dev.skein.proto.v1.Repository;
import dev.skein.proto.v1.RollbackStackRequest;
import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.UpdateServiceRequest;
import dev.skein.state.ChangeSets;
import dev.skein.state.Kinds;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/// What users set outside the file also survives where it replaces the file's value, and where a
/// rollback brings back what it protected. The advice on how to undo it works.
class OutsideProtectionsTest extends ReviewedStack {
  private int release;

  OutsideProtectionsTest() {
    var repository = Repository.newBuilder().setId("nas");
    repository.getSpecBuilder().setName("nas");
    world.change(ChangeSets.create(Kinds.REPOSITORY, repository.build()));
    var users = file.getContent().getSecrets(0);
    for (var name : List.of("old", "new")) {
      file.getContentBuilder().addSecrets(users.toBuilder().setName(name));
    }
  }

  private DeployStackResponse released(String service) throws Rejection {
    container(service).clearEnv().addEnv("RELEASE=" + ++release);
    return deployed();
  }

  private void assertRoutes(String... texts) {
    assertThat(service("web").getSpec().getRoutesList())
        .map(route -> route.toBuilder().clearFromLabel().build())
        .containsExactlyInAnyOrder(Stream.of(texts).map(RouteText::parse).toArray(Route[]::new));
  }

  private void setRoutesByHand(String... texts) throws Rejection {
    carryOut(updating("web", spec -> routes(spec, texts)));
    world.passWorking(ofSeconds(30));
  }

  private DeployStackResponse rolledBack(String consent) throws Rejection {
    var request = RollbackStackRequest.newBuilder().setName("shop").build();
    var dropped = Protections.droppedBy(Consent.parse(consent));
    var answer = commit(admission().rollback(world.state(), request, dropped));
    finish();
    return answer;
  }

  // ---- Replaced values

  @ParameterizedTest
  @CsvSource({
    "basic-auth=old, basic-auth=new, basic-auth=users, password",
    "forward-auth=l.test/old, forward-auth=l.test/new, forward-auth=l.test/third, login"
  })
  void aReplacedGuardStaysUntilTheFileChangesIt(String old, String byHand, String next, String noun)
      throws Rejection {
    routes("login", "l.test:80");
    routes("web", "a.test:80," + old);
    deployed();
    setRoutesByHand("a.test:80," + byHand);

    for (var round = 0; round < 2; round++) {
      assertThat(released("web").getWarningsList())
          .contains("service web keeps the %s of a.test (set outside the file)".formatted(noun));
      assertRoutes("a.test:80," + byHand);
    }
    for (var round = 0; round < 2; round++) {
      rolledBack("none");
      assertRoutes("a.test:80," + byHand);
    }

    routes("web", "a.test:80," + next);
    deployed();
    assertRoutes("a.test:80," + next);
  }

  @Test
  void aRollbackUndoesOnlyTheRevisionsOwnChangeOfAPassword() throws Rejection {
    routes("web", "a.test:80,basic-auth=old");
    deployed();
    routes("web", "a.test:80,basic-auth=users");
    deployed();
    rolledBack("none");
    assertRoutes("a.test:80,basic-auth=old");

    edit(EditServiceRequest.newBuilder().setRef("web").addAddRoutes("a.test:80,basic-auth=new"));
    finish();
    rolledBack("none");
    assertRoutes("a.test:80,basic-auth=old");

    deployed();
    setRoutesByHand("a.test:80,basic-auth=new");
    rolledBack("none");
    assertRoutes("a.test:80,basic-auth=new");
  }

  @Test
  void aChangedScheduleAndRetentionEachStayUntilTheFileChangesThem() throws Rejection {
    mount("db", "data");
    spec("db").getVolumeBackupBuilder().setSchedule("@yearly").setKeepLast(3);
    deployed();
    carryOut(
        updating("db", it -> it.getVolumeBackupBuilder().setSchedule("@monthly").setKeepLast(30)));
    var byHand = service("db").getSpec().getVolumeBackup();

    released("db");
    assertThat(service("db").getSpec().getVolumeBackup()).isEqualTo(byHand);
    rolledBack("none");
    assertThat(service("db").getSpec().getVolumeBackup()).isEqualTo(byHand);

    spec("db").getVolumeBackupBuilder().setKeepLast(40);
    deployed();
    assertThat(service("db").getSpec().getVolumeBackup())
        .isEqualTo(byHand.toBuilder().setKeepLast(40).build());
  }

  @Test
  void dockersClientKeepsALoginThatWasReplacedInALabel() throws Rejection {
    var spec = spec("web").putLabels(Stacks.LABEL, "shop");
    createByHand(spec.putLabels("skein.route", "a.test:80,forward-auth=old.test"));
    carryOut(updating("web", it -> it.putLabels("skein.route", "a.test:80,forward-auth=new.test")));

    for (var round = 0; round < 2; round++) {
      var request = UpdateServiceRequest.newBuilder().setRef("web").setKeepBeyondDocker(true);
      carryOut(new Mutation.UpdateService(request.setSpec(spec).build(), world.now()));
      assertRoutes("a.test:80,forward-auth=new.test");
    }
  }

  // ---- Undoing what a rollback has kept

  private void deployMistypedList() throws Rejection {
    routes("web", "a.test:80");
    deployed();
    routes("web", "a.test:80,allow=10.0.0.1");
    released("web");
  }

  @Test
  void aSecondRollbackThatNamesAProtectionStaysAtTheGoodRevision() throws Rejection {
    deployMistypedList();
    var first = rolledBack("none");

    rolledBack("address-list");

    assertThat(service("web").getSpec().getTaskTemplate().getContainerSpec().getEnvList())
        .isEmpty();
    assertRoutes("a.test:80");
    assertThat(first.getWarningsList())
        .contains(
            "to roll that back too, run \"skein stack rollback --to 1 --accept-losses address-list"
                + " shop\"");
  }

  @Test
  void aSecondRollbackThatNamesNoProtectionUndoesTheFirst() throws Rejection {
    deployMistypedList();
    rolledBack("none");

    rolledBack("empty-variable");

    assertThat(Stacks.latest(StackViews.stack(world.state(), "shop")).getRestores()).isEqualTo(2);
  }

  @Test
  void theRollbackOfAServiceNamesTheUpdateThatRemovesWhatItKeeps() throws Rejection {
    deployMistypedList();

    assertThat(carryOut(rollingBack("web")).warnings())
        .anyMatch(it -> it.contains("skein service update --route-set a.test,no-allow web"));
    var again = UpdateServiceRequest.newBuilder().setRef("web").setRollback(true).build();
    var dropped = Protections.droppedBy(Consent.parse("address-list"));
    assertThatThrownBy(() -> review(new Mutation.UpdateService(again, dropped, world.now())))
        .hasMessageContaining("skein service update");
  }

  // ---- What a rollback brings back

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aRouteReturnsWithItsPasswordWhichStaysOutsideTheFile(boolean prunes) throws Rejection {
    entry("other");
    routes("web", "a.test:80");
    deployed();
    var first = file.build();
    setRoutesByHand("a.test:80,basic-auth=users");
    routes("web");
    if (prunes) {
      drop("web");
      file.setPrune(true).getContentBuilder().clearSecrets();
    }
    deployed();
    world.passWorking(StackPlanner.UPLOAD_TIME.multipliedBy(2));

    assertThat(rolledBack("none").getWarningsList())
        .contains("service web keeps the password of a.test");
    assertRoutes("a.test:80,basic-auth=users");

    file.clear().mergeFrom(first);
    assertThat(released("web").getLossesList()).isEmpty();
    assertRoutes("a.test:80,basic-auth=users");
  }

  private static void protectData(ServiceSpec.Builder spec) {
    spec.getVolumeBackupBuilder().setRepository("nas").setSchedule("@yearly");
    spec.getStandbyBuilder().setFailover(true);
    spec.getEndpointSpecBuilder().getPortsBuilder(0).getOptionsBuilder().addAllow("10.0.0.1");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aVolumeAndAPortReturnWithTheirProtections(boolean prunes) throws Rejection {
    entry("other");
    mount("db", "data");
    publish("db", 5432);
    deployed();
    carryOut(updating("db", OutsideProtectionsTest::protectData));
    var before = service("db").getSpec();
    container("db").clearMounts();
    spec("db").clearEndpointSpec();
    if (prunes) {
      drop("db");
      file.setPrune(true);
    }
    deployed();

    rolledBack("none");

    var after = service("db").getSpec();
    assertThat(after.getVolumeBackup()).isEqualTo(before.getVolumeBackup());
    assertThat(after.getStandby()).isEqualTo(before.getStandby());
    assertThat(after.getEndpointSpec()).isEqualTo(before.getEndpointSpec());
  }

  @Test
  void aRouteThatARollbackHasRemovedReturnsWithItsPassword() throws Rejection {
    entry("other");
    deployed();
    routes("web", "a.test:80");
    deployed();
    setRoutesByHand("a.test:80,basic-auth=users");
    rolledBack("none");

    rolledBack("none");

    assertRoutes("a.test:80,basic-auth=users");
  }

  @Test
  void aPasswordThatWasAddedAfterAFailedDeploymentReturnsToo() throws Rejection {
    routes("web", "a.test:80");
    deployed();
    job("migrate");
    deploy();
    world.pass(StackRevisions.TIMEOUT.plusSeconds(30));
    setRoutesByHand("a.test:80,basic-auth=users");
    drop("migrate");
    routes("web");
    deployed();

    rolledBack("none");

    assertRoutes("a.test:80,basic-auth=users");
  }

  @Test
  void aReturningRouteLacksOnlyTheTypeThatTheRollbackNames() throws Rejection {
    routes("web", "a.test:80");
    deployed();
    setRoutesByHand("a.test:80,basic-auth=users,allow=10.0.0.1");
    routes("web");
    deployed();

    rolledBack("address-list");

    assertRoutes("a.test:80,basic-auth=users");
  }

  @Test
  void aPasswordThatAUserHasRemovedDoesNotReturn() throws Rejection {
    routes("web", "a.test:80");
    deployed();
    setRoutesByHand("a.test:80,basic-auth=users");
    released("web");
    setRoutesByHand("a.test:80");

    rolledBack("none");

    assertRoutes("a.test:80");
  }

  // ---- During a deployment

  @Test
  void aProtectionThatAWaitingStepWouldRemoveIsRefused() throws Rejection {
    routes("web", "a.test:80");
    deployed();
    job("migrate");
    depend("web", "migrate", DEPENDENCY_CONDITION_COMPLETED);
    deploy();
    world.passWorking(ofSeconds(5));

    assertThatThrownBy(() -> setRoutesByHand("a.test:80,basic-auth=users"))
        .isInstanceOf(Rejection.class)
        .hasMessageContaining("wait until the deployment has ended");
    carryOut(updating("web", it -> it.getModeBuilder().getReplicatedBuilder().setReplicas(2)));

    routes("web", "a.test:80,allow=10.0.0.1");
    deployed();
    setRoutesByHand("a.test:80,allow=10.0.0.1,basic-auth=users");
    assertRoutes("a.test:80,allow=10.0.0.1,basic-auth=users");
  }

  /// A manager of release 0.9.0 that takes over reads only the definition.
  @Test
  void theDefinitionOfARevisionHasTheKeptProtections() throws Rejection {
    routes("web", "a.test:80");
    deployed();
    setRoutesByHand("a.test:80,basic-auth=users");

    released("web");

    var latest = Stacks.latest(StackViews.stack(world.state(), "shop"));
    assertThat(Stacks.definition(world.state(), latest).getServices(0).getSpec().getRoutesList())
        .containsExactly(RouteText.parse("a.test:80,basic-auth=users"));
  }
}
