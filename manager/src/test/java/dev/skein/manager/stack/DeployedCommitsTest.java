package dev.skein.manager.stack;

import static dev.skein.manager.dashboard.ViewFixture.ref;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.manager.access.read.ReadScope;
import dev.skein.manager.dashboard.ViewFixture;
import dev.skein.manager.problem.state.Observation;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.stack.query.StackProblems;
import dev.skein.manager.stack.state.Commits;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.stack.CommitText;
import dev.skein.proto.v1.EditServiceRequest;
import dev.skein.proto.v1.FailureAction;
import dev.skein.proto.v1.GitCommit;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.Redeployment;
import dev.skein.proto.v1.RestartCondition;
import dev.skein.proto.v1.RevisionSummary;
import dev.skein.proto.v1.StackChange;
import dev.skein.proto.v1.UserRole;
import dev.skein.state.ChangeSets;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// Which commit the history, the stack and each task claim to run.
final class DeployedCommitsTest extends DeployerWorld {
  private static final String WEB = "shop_web";
  private static final String DB = "shop_db";

  @BeforeEach
  void writeFile() {
    entry(WEB).setSpec(named(WEB));
    entry(DB).setSpec(named(DB));
    checkOut("a");
  }

  private void checkOut(String digit) {
    file.setCommit(GitCommit.newBuilder().setId(digit.repeat(40)).setSubject("Subject " + digit));
  }

  private void deployImage(String digit) throws Rejection {
    checkOut(digit);
    container(WEB).setImage("web:" + digit);
    deployed();
  }

  private String ofTask(String service) {
    return Commits.of(world.state(), task(service));
  }

  private String ofStack() {
    var stack = StackViews.list(ReadScope.all(world.state())).getStacks(0);
    return CommitText.shortIds(stack.getCommitsList());
  }

  private List<RevisionSummary> history() throws Rejection {
    return StackViews.history(ReadScope.all(world.state()), "shop", world.now()).getRevisionsList();
  }

  @Test
  void aTaskKeepsTheCommitThatProducedItsSpec() throws Rejection {
    deployed();
    var old = task(WEB);
    var db = service(DB);
    checkOut("b");
    file.getCommitBuilder().setDirty(true);
    container(WEB).setImage("web:2");

    var response = deploy();
    world.settle();

    assertThat(lines(response)).containsExactly("UPDATE shop_web");
    assertThat(response.getPreviousCommitsList())
        .extracting(CommitText::withSubject)
        .containsExactly("aaaaaaaa (Subject a)");
    assertThat(Commits.of(world.state(), old)).isEqualTo("aaaaaaaa");
    assertThat(ofStack()).isEqualTo("aaaaaaaa,bbbbbbbb-dirty");
    finish();
    assertThat(ofTask(WEB)).isEqualTo("bbbbbbbb-dirty");
    assertThat(ofTask(DB)).isEqualTo("aaaaaaaa");
    assertThat(service(DB)).isEqualTo(db);
    assertThat(ofStack()).isEqualTo("bbbbbbbb-dirty");
  }

  @Test
  void aNewCommitOrMessageAloneIsRecordedWithoutARevision() throws Rejection {
    file.setUserMessage("first");
    deployed();
    var web = service(WEB);
    assertThat(dryRun().changes()).isEmpty();

    checkOut("b");
    file.setUserMessage("second");
    assertThat(deploy().getChangesList()).isEmpty();
    assertThat(dryRun().changes()).isEmpty();
    file.clearUserMessage();
    for (var digit : List.of("1", "2", "3", "4", "5", "6")) {
      checkOut(digit);
      deployed();
    }
    file.clearCommit();
    assertThat(dryRun().changes()).isEmpty();

    assertThat(history()).extracting(RevisionSummary::getUserMessage).containsExactly("first");
    assertThat(history().getFirst().getRedeploymentsList())
        .extracting(each -> each.getCommit().getSubject() + "/" + each.getUserMessage())
        .containsExactly("Subject b/second", "Subject 6/");
    assertThat(service(WEB)).isEqualTo(web);
    assertThat(ofStack()).isEqualTo("66666666");

    for (var i = 1; i <= 6; i++) {
      file.setUserMessage("m" + i);
      deploy();
    }
    assertThat(history().getFirst().getRedeploymentsList())
        .extracting(Redeployment::getUserMessage)
        .containsExactly("m2", "m3", "m4", "m5", "m6");
    assertThat(ofStack()).isEqualTo("66666666");
  }

  @Test
  void aRollbackRestoresTheCommitOfEachService() throws Rejection {
    deployed();
    checkOut("b");
    container(WEB).setImage("web:b");
    container(DB).setImage("db:new");
    file.addOnly(WEB);
    deployed();
    assertThat(ofStack().split(",")).containsExactlyInAnyOrder("aaaaaaaa", "bbbbbbbb");
    file.clearOnly();
    deployImage("c");

    assertThat(rollBack(2).getCommit().getSubject()).isEqualTo("Subject b");
    finish();

    assertThat(history().getLast().getCommit().getSubject()).isEqualTo("Subject b");
    assertThat(ofTask(WEB)).isEqualTo("bbbbbbbb");
    assertThat(ofTask(DB)).isEqualTo("aaaaaaaa");
  }

  @Test
  void anImageFromOutsideADeploymentHasNoCommit() throws Rejection {
    deployed();
    update(WEB, spec -> spec.getTaskTemplateBuilder().getContainerSpecBuilder().addEnv("A=1"));
    world.passWorking(ofSeconds(30));
    assertThat(ofTask(WEB)).isEqualTo("aaaaaaaa");

    update(WEB, spec -> spec.getTaskTemplateBuilder().getContainerSpecBuilder().setImage("fix"));
    world.passWorking(ofSeconds(30));
    assertThat(ofTask(WEB)).isEmpty();
    assertThat(ofStack().split(",")).containsExactlyInAnyOrder("aaaaaaaa", "unknown");

    rollBackService(WEB);
    world.passWorking(ofSeconds(30));
    assertThat(ofTask(WEB)).isEqualTo("aaaaaaaa");
    assertThat(ofStack()).isEqualTo("aaaaaaaa");
  }

  @Test
  void anEditKeepsTheCommitUnlessItChangesTheImage() throws Rejection {
    deployed();
    deployImage("b");

    edit(EditServiceRequest.newBuilder().setRef(DB).putSetVariables("A", "1"));
    assertThat(history().getLast().getCommit().getSubject()).isEqualTo("Subject b");
    assertThat(ofStack()).isEqualTo("bbbbbbbb");

    edit(EditServiceRequest.newBuilder().setRef(WEB).setImage("web:fix"));
    assertThat(history().getLast().hasCommit()).isFalse();
    assertThat(ofTask(WEB)).isEmpty();
  }

  private void edit(EditServiceRequest.Builder request) throws Rejection {
    commit(new EditAdmission(world.state(), ids, caller(), world.now()).edit(request.build()));
    finish();
  }

  @Test
  void aFailedDeploymentIsNamedInItsAlertAndNoLongerClaimedAfterItsRollback() throws Rejection {
    spec(WEB).getUpdateConfigBuilder().setFailureAction(FailureAction.FAILURE_ACTION_ROLLBACK);
    spec(WEB)
        .getTaskTemplateBuilder()
        .getRestartPolicyBuilder()
        .setCondition(RestartCondition.RESTART_CONDITION_NONE);
    deployed();
    checkOut("b");
    file.setUserMessage("risky");
    container(WEB).addEnv("A=1");
    deploy();
    world.passWorking(ofSeconds(1));
    assertThat(ofTask(WEB)).isEqualTo("bbbbbbbb");
    crash(WEB);
    world.passWorking(ofSeconds(30));

    assertThat(StackProblems.of(new Observation(world.state(), Map.of(), List.of(), world.now())))
        .extracting(Problem::getCause)
        .singleElement()
        .asString()
        .startsWith(
            "Revision 2 of stack shop from commit bbbbbbbb (Subject b) with the message \"risky\""
                + " failed: ");
    assertThat(ofTask(WEB)).isEqualTo("aaaaaaaa");
    assertThat(ofStack()).isEqualTo("aaaaaaaa");
  }

  @Test
  void textsAreLimitedAndStayOnOneLine() throws Rejection {
    file.getCommitBuilder().setId("ABCDEF1").setSubject("\u001b[2J" + "x".repeat(9_000));
    file.setUserMessage(" two\r\nlines \u202e");
    deployed();
    var recorded = history().getFirst();
    assertThat(recorded.getCommit().getId()).isEqualTo("abcdef1");
    assertThat(recorded.getCommit().getSubject()).startsWith("\\u001b[2Jx").hasSize(120);
    assertThat(recorded.getUserMessage()).isEqualTo("two lines \\u202e");

    file.setUserMessage("x".repeat(301));
    assertThatThrownBy(this::dryRun).hasMessageContaining("301 characters: shorten it to 300");
    file.clearUserMessage().getCommitBuilder().setId("main");
    assertThatThrownBy(this::dryRun).hasMessageContaining("invalid commit ID 'main'");
  }

  @Test
  void nothingIsStoredWhileAManagerRunsThePreviousRelease() throws Rejection {
    var cluster = world.state().clusterOrEmpty().toBuilder();
    world.change(ChangeSets.update(cluster.setFeatureLevel(FeatureLevels.OLDEST_PEER).build()));
    file.setUserMessage("first");

    var decision = dryRun();

    assertThat(decision.answer().getWarningsList()).contains(CommitText.MESSAGE_NOT_RECORDED);
    assertThat(decision.changes())
        .isNotEmpty()
        .allMatch(change -> FeatureLevels.beyond(FeatureLevels.OLDEST_PEER, change) == null);
  }

  @Test
  void anyTwoRevisionsAreComparedAsTheCallerMaySeeThem() throws Rejection {
    deployed();
    deployImage("b");
    container(WEB).addEnv("COLOUR=turquoise");
    file.setUserMessage("paint it");
    deployImage("c");

    try (var user = new ViewFixture(world)) {
      var view = user.ask(user.views::getRevision, ref("shop").setFromRevision(1).setAll(true));
      assertThat(view.getChangesList()).extracting(StackChange::getName).containsExactly(WEB);
      assertThat(view.toString()).contains("nginx", "web:c", "turquoise").doesNotContain("web:b");
      assertThatThrownBy(() -> user.ask(user.views::getRevision, ref("shop").setFromRevision(9)))
          .hasMessageContaining("has no revision 9");

      user.become(UserRole.USER_ROLE_VIEWER);
      var query = ref("shop").setFromRevision(3).setRevision(1).setAll(true);
      view = user.ask(user.views::getRevision, query);
      assertThat(view.toString()).contains("Env[COLOUR]").doesNotContain("turquoise");
      assertThat(view.getFrom().getUserMessage()).isEqualTo("paint it");
      assertThat(CommitText.withSubject(view.getTo().getCommit()))
          .isEqualTo("aaaaaaaa (Subject a)");
    }
  }
}
