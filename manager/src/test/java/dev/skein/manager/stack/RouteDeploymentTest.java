package dev.skein.manager.stack;

import static dev.skein.proto.v1.DeploymentState.DEPLOYMENT_STATE_DEPLOYED;
import static dev.skein.proto.v1.DeploymentState.DEPLOYMENT_STATE_DEPLOYING;
import static dev.skein.proto.v1.DeploymentState.DEPLOYMENT_STATE_FAILED;
import static dev.skein.proto.v1.RouteProbeResult.ROUTE_PROBE_RESULT_ANSWERS;
import static dev.skein.proto.v1.RouteProbeResult.ROUTE_PROBE_RESULT_OTHER_PROTOCOL;
import static dev.skein.proto.v1.RouteProbeResult.ROUTE_PROBE_RESULT_REFUSES;
import static java.time.Duration.ofSeconds;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.common.time.Times;
import dev.skein.manager.dashboard.ViewFixture;
import dev.skein.manager.plan.World;
import dev.skein.manager.problem.state.Observation;
import dev.skein.manager.route.query.RouteProblems;
import dev.skein.model.route.RouteText;
import dev.skein.proto.v1.Condition;
import dev.skein.proto.v1.DependencyCondition;
import dev.skein.proto.v1.NodeDescription;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.RestartCondition;
import dev.skein.proto.v1.RouteProbe;
import dev.skein.proto.v1.RouteProbeResult;
import dev.skein.state.ChangeSets;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class RouteDeploymentTest extends StackWorld {
  @BeforeEach
  void aServiceWithARoute() {
    spec("web").addRoutes(RouteText.parse("shop.test:8080,tls=off"));
    file.setRollbackOnFailure(true);
  }

  private void start() throws Exception {
    deploy();
    world.work();
  }

  private static RouteProbe.Builder result(RouteProbeResult result) {
    return RouteProbe.newBuilder().setPort(8080).setResult(result);
  }

  private void probed(RouteProbe.Builder probe) {
    var task = task("web");
    var status = task.getStatus().toBuilder().clearRouteProbes().addRouteProbes(probe);
    world.change(ChangeSets.status(task, status.build()));
    world.settle();
  }

  private void describeNodes(Consumer<NodeDescription.Builder> edit) {
    for (var name : List.of("a", "b")) {
      var node = requireNonNull(world.state().node(name)).toBuilder();
      edit.accept(node.getDescriptionBuilder());
      world.change(ChangeSets.update(node.build()));
    }
    world.settle();
  }

  private String message() throws Exception {
    return status().getServices(0).getMessage();
  }

  private List<Problem> problems() {
    return RouteProblems.of(new Observation(world.state(), Map.of(), List.of(), world.now()));
  }

  private void disableHealthCheck() {
    container("web").getHealthcheckBuilder().addTest("NONE");
  }

  @Test
  void aVersionThatListensOnLoopbackIsRolledBack() throws Exception {
    start();
    probed(result(ROUTE_PROBE_RESULT_ANSWERS));
    finish();
    container("web").addArgs("--bind=127.0.0.1");
    start();
    probed(result(ROUTE_PROBE_RESULT_REFUSES).addLoopback(8080));
    assertThat(status(2).getState()).isEqualTo(DEPLOYMENT_STATE_FAILED);
    assertThat(status(2).getMessage()).contains("shop.test", "only on a loopback address");
    finish();
    assertThat(status().getRevision()).isEqualTo(3);
  }

  @Test
  void aServiceThatNeverListensFailsEachDeploymentAndKeepsItsTask() throws Exception {
    start();
    probed(result(ROUTE_PROBE_RESULT_REFUSES));
    var task = task("web");
    world.pass(ofSeconds(599));
    assertThat(status().getState()).isEqualTo(DEPLOYMENT_STATE_DEPLOYING);
    world.pass(ofSeconds(1));
    assertThat(status().getState()).isEqualTo(DEPLOYMENT_STATE_FAILED);
    start();
    assertThat(status(2).getState()).isEqualTo(DEPLOYMENT_STATE_FAILED);
    assertThat(task("web")).isEqualTo(task);
  }

  @Test
  void aRouteThatBreaksLaterFailsNoDeploymentOfOtherServices() throws Exception {
    start();
    probed(result(ROUTE_PROBE_RESULT_ANSWERS));
    finish();
    probed(result(ROUTE_PROBE_RESULT_REFUSES).addLoopback(8080));
    var task = task("web");
    depend("client", "web", DependencyCondition.DEPENDENCY_CONDITION_HEALTHY);
    deployed();
    assertThat(task("web")).isEqualTo(task);
  }

  @Test
  void withoutTheCheckAWrongPortEndsInAWarningAndAProblem() throws Exception {
    disableHealthCheck();
    start();
    probed(result(ROUTE_PROBE_RESULT_REFUSES).addListening(80));
    world.pass(ofSeconds(29));
    assertThat(status().getState()).isEqualTo(DEPLOYMENT_STATE_DEPLOYING);
    assertThat(message())
        .isEqualTo(
            "waits for route shop.test: Replica web.1 refuses port 8080: it listens on port"
                + " 80.");
    assertThat(problems()).isEmpty();

    world.pass(ofSeconds(1));
    assertThat(status().getState()).isEqualTo(DEPLOYMENT_STATE_DEPLOYED);
    assertThat(message()).startsWith("route shop.test does not answer: Replica web.1 refuses");
    assertThat(problems()).map(Problem::getId).containsExactly("route-unanswered/shop.test");
    assertThat(problems().getFirst().getRepair()).contains("--route-add shop.test:80,tls=off web");
  }

  @Test
  void thePageCallsAServiceHealthyOnlyWhileItsRouteAnswers() throws Exception {
    start();
    try (var page = new ViewFixture(world)) {
      probed(result(ROUTE_PROBE_RESULT_REFUSES));
      assertThat(page.service("web").getService().getCondition())
          .isEqualTo(Condition.CONDITION_CHANGING);
      world.pass(ofSeconds(90));
      assertThat(page.service("web").getService().getCondition())
          .isEqualTo(Condition.CONDITION_FAILING);
      probed(result(ROUTE_PROBE_RESULT_ANSWERS));
      assertThat(page.service("web").getService().getCondition())
          .isEqualTo(Condition.CONDITION_HEALTHY);
    }
  }

  @Test
  void aGuardedRouteAnswersOnlyWithItsAuthenticator() throws Exception {
    spec("web").setRoutes(0, RouteText.parse("shop.test:8080,tls=off,forward-auth=auth.test/ok"));
    start();
    probed(result(ROUTE_PROBE_RESULT_ANSWERS));
    world.pass(ofSeconds(29));
    assertThat(message()).startsWith("waits for route shop.test: Its authenticator");
    assertThat(problems()).isEmpty();
    world.pass(ofSeconds(1));
    assertThat(status().getState()).isEqualTo(DEPLOYMENT_STATE_DEPLOYED);
    assertThat(causeOfShop()).endsWith("at auth.test/ok can't be asked: no route serves it.");

    spec("auth").addRoutes(RouteText.parse("auth.test:8080,tls=off"));
    start();
    world.pass(ofSeconds(90));
    assertThat(problems()).isEmpty();

    var task = task("auth");
    var refuses = task.getStatus().toBuilder().addRouteProbes(result(ROUTE_PROBE_RESULT_REFUSES));
    world.change(ChangeSets.status(task, refuses.build()));
    assertThat(causeOfShop()).endsWith("at auth.test/ok has no replica that answers.");

    spec("auth").setRoutes(0, RouteText.parse("auth.test:8080,tls=off,maintenance"));
    start();
    assertThat(causeOfShop()).contains("can't be asked: its route has", "maintenance");
  }

  private String causeOfShop() {
    return problems().stream()
        .filter(each -> each.getId().equals("route-unanswered/shop.test"))
        .findFirst()
        .orElseThrow()
        .getCause();
  }

  @Test
  void aSlowStarterIsNeitherFailedNorAProblem() throws Exception {
    start();
    probed(result(ROUTE_PROBE_RESULT_REFUSES));
    world.pass(ofSeconds(89));
    assertThat(status().getState()).isEqualTo(DEPLOYMENT_STATE_DEPLOYING);
    assertThat(message()).startsWith("waits for route shop.test");
    assertThat(problems()).isEmpty();
    world.pass(ofSeconds(1));
    assertThat(problems()).hasSize(1);
    probed(result(ROUTE_PROBE_RESULT_ANSWERS));
    assertThat(problems()).isEmpty();
    world.pass(ofSeconds(5));
    assertThat(status().getState()).isEqualTo(DEPLOYMENT_STATE_DEPLOYED);
  }

  @Test
  void anAnswerBeginsTheMonitorPeriod() throws Exception {
    spec("web").getUpdateConfigBuilder().setMonitor(Times.proto(ofSeconds(5)));
    start();
    probed(result(ROUTE_PROBE_RESULT_REFUSES));
    world.pass(ofSeconds(12));
    probed(result(ROUTE_PROBE_RESULT_ANSWERS));
    world.pass(ofSeconds(4));
    assertThat(status().getState()).isEqualTo(DEPLOYMENT_STATE_DEPLOYING);
    world.pass(ofSeconds(1));
    assertThat(status().getState()).isEqualTo(DEPLOYMENT_STATE_DEPLOYED);
    assertThat(message()).isEmpty();
  }

  @Test
  void tlsAndALoopbackAddressAreNotAwaited() throws Exception {
    start();
    probed(result(ROUTE_PROBE_RESULT_REFUSES).addLoopback(8080));
    assertThat(problems().getFirst().getText()).contains("only on a loopback", "0.0.0.0:8080");
    probed(result(ROUTE_PROBE_RESULT_OTHER_PROTOCOL));
    world.pass(ofSeconds(5));
    assertThat(status().getState()).isEqualTo(DEPLOYMENT_STATE_FAILED);
    assertThat(message()).contains("speaks TLS on port 8080", "option https or tls=passthrough");
  }

  @Test
  void aShortTimeoutFailsTheDeploymentAndNamesThePort() throws Exception {
    file.setTimeout(Times.proto(ofSeconds(15)));
    start();
    probed(result(ROUTE_PROBE_RESULT_REFUSES));
    world.pass(ofSeconds(15));
    assertThat(status().getState()).isEqualTo(DEPLOYMENT_STATE_FAILED);
    assertThat(status().getMessage()).contains("refuses port 8080");
  }

  @Test
  void withoutTheCheckAShortTimeoutEndsTheWaitAndFailsNothing() throws Exception {
    disableHealthCheck();
    file.setTimeout(Times.proto(ofSeconds(15)));
    start();
    probed(result(ROUTE_PROBE_RESULT_REFUSES));
    world.pass(ofSeconds(15));
    assertThat(status().getState()).isEqualTo(DEPLOYMENT_STATE_DEPLOYED);
    assertThat(status().getRevision()).isOne();
  }

  @Test
  void theWaitHoldsUpNoDependant() throws Exception {
    depend("client", "web", DependencyCondition.DEPENDENCY_CONDITION_HEALTHY);
    start();
    probed(result(ROUTE_PROBE_RESULT_REFUSES));
    world.passWorking(ofSeconds(6));
    assertThat(world.running(service("client").getId())).hasSize(1);
  }

  @Test
  void theFirstProbeIsAwaitedBriefly() throws Exception {
    start();
    world.pass(ofSeconds(9));
    assertThat(message()).isEqualTo("waits for the first probe of route shop.test");
    world.pass(ofSeconds(1));
    assertThat(status().getState()).isEqualTo(DEPLOYMENT_STATE_DEPLOYED);
  }

  @Test
  void aProxyIsAwaitedWhileItStartsAndIsThenTheCause() throws Exception {
    start();
    probed(result(ROUTE_PROBE_RESULT_ANSWERS));
    describeNodes(node -> node.getProxyOutageBuilder().setReason("the HTTP proxy is slow"));
    world.pass(ofSeconds(10));
    assertThat(message()).startsWith("waits for route shop.test: Node a serves no routes");
    assertThat(problems()).isEmpty();

    describeNodes(node -> node.getProxyOutageBuilder().setOverdue(true));
    assertThat(status().getState()).isEqualTo(DEPLOYMENT_STATE_DEPLOYED);
    assertThat(message()).contains("does not answer", "the HTTP proxy is slow");
    assertThat(problems())
        .map(each -> each.getId() + " " + each.getCausedBy())
        .containsExactly(
            "proxy-down/a ", "proxy-down/b ", "route-unanswered/shop.test proxy-down/a");
  }

  @Test
  void aRouteWithoutReplicasFollowsFromItsServiceUnlessThatIsWanted() throws Exception {
    deploy();
    world.settle();
    assertThat(problems()).as("while it starts").isEmpty();
    for (var i = 0; i < 3; i++) {
      world.fail(task("web")).pass(ofSeconds(6));
    }
    assertThat(problems()).map(Problem::getCausedBy).containsExactly("replicas-failing/web");
    world.scale(service("web").getId(), 0).work();
    assertThat(problems()).isEmpty();
  }

  /// Deploys `web` and `api`, and then the route of `web` stops answering.
  private void withADeadRoute() throws Exception {
    entry("api");
    deployed();
    probed(result(ROUTE_PROBE_RESULT_REFUSES).addLoopback(8080));
  }

  private void failApi() throws Exception {
    container("api").addArgs("bad");
    start();
    world.fail(task("api")).pass(ofSeconds(10));
    assertThat(status(2).getState()).isEqualTo(DEPLOYMENT_STATE_FAILED);
  }

  @Test
  void anotherServicesDeadRouteFailsNoRollback() throws Exception {
    withADeadRoute();
    failApi();
    finish();
    assertThat(status().getRevision()).isEqualTo(3);
    assertThat(status().toString()).contains("route shop.test does not answer");
  }

  @Test
  void norDoesItFailTheDeploymentAfterAFailedOne() throws Exception {
    file.setRollbackOnFailure(false);
    withADeadRoute();
    failApi();
    container("api").addArgs("fixed");
    deployed();
  }

  @Test
  void norWhenItsTaskRestartsDuringTheDeployment() throws Exception {
    file.setRollbackOnFailure(false);
    withADeadRoute();
    world.fail(task("web")).settle();
    failApi();
    container("api").addArgs("fixed");
    start();
    probed(result(ROUTE_PROBE_RESULT_REFUSES).addLoopback(8080));
    finish();
  }

  @Test
  void aChangeThatFailedOnItsRouteFailsEachTime() throws Exception {
    file.setRollbackOnFailure(false);
    withADeadRoute();
    spec("web").setRoutes(0, RouteText.parse("store.test:8080,tls=off"));
    for (var revision = 2; revision <= 4; revision++) {
      start();
      world.pass(ofSeconds(60));
      assertThat(status(revision).getState()).isEqualTo(DEPLOYMENT_STATE_FAILED);
    }
  }

  @Test
  void aVersionThatExitsWithZeroFailsEachDeploymentAndCostsOneReplica() throws Exception {
    file.setRollbackOnFailure(false);
    spec("web").getModeBuilder().getReplicatedBuilder().setReplicas(3);
    World.restartPolicy(spec("web")).setCondition(RestartCondition.RESTART_CONDITION_ON_FAILURE);
    deployed();
    var id = service("web").getId();
    container("web").addArgs("--help");
    for (var revision = 2; revision <= 3; revision++) {
      start();
      for (var second = 0; second < 30; second++) {
        world.running(id).stream()
            .filter(task -> task.getSpecVersion() > 1)
            .forEach(world::complete);
        world.passWorking(ofSeconds(1));
      }
      assertThat(world.at(id, 1)).hasSize(2);
      assertThat(status(revision).getState()).isEqualTo(DEPLOYMENT_STATE_FAILED);
      assertThat(status(revision).getMessage()).contains("exited with code 0");
    }
  }
}
