package dev.skein.manager.problem;

import static dev.skein.manager.plan.World.replicated;
import static java.time.Duration.ofDays;
import static java.time.Duration.ofMinutes;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.common.time.Times;
import dev.skein.manager.access.read.ReadScope;
import dev.skein.manager.admission.Specs;
import dev.skein.manager.plan.TaskFactory;
import dev.skein.manager.plan.World;
import dev.skein.manager.problem.state.Observation;
import dev.skein.manager.problem.state.Problems;
import dev.skein.manager.service.query.ServiceExplanation;
import dev.skein.manager.service.successor.Successors;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.proto.v1.DeploymentState;
import dev.skein.proto.v1.FailureAction;
import dev.skein.proto.v1.ManagerStatus;
import dev.skein.proto.v1.NodeAvailability;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.NodeStats;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.ProblemType;
import dev.skein.proto.v1.PublishMode;
import dev.skein.proto.v1.RestartCondition;
import dev.skein.proto.v1.ScheduleConcurrency;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.Stack;
import dev.skein.proto.v1.StackServiceState;
import dev.skein.proto.v1.TaskCode;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.UpdateCode;
import dev.skein.proto.v1.UpdateOrder;
import dev.skein.proto.v1.UpdateState;
import dev.skein.proto.v1.UserRole;
import dev.skein.state.ChangeSets;
import dev.skein.state.IdSource;
import dev.skein.state.Kinds;
import dev.skein.state.ratis.PeerStatus;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/// What the finders make of the work of the real planners.
final class ProblemFinderTest {
  private final World world = new World().cluster(5).nodes("a", "b");
  private final List<PeerStatus> peers = new ArrayList<>();

  private List<Problem> problems() {
    return ProblemFinder.of(new Observation(world.state(), Map.of(), peers, world.now()));
  }

  private List<String> ids() {
    return ids(problems());
  }

  private static List<String> ids(List<Problem> problems) {
    return problems.stream()
        .map(it -> it.getId() + (it.getCausedBy().isEmpty() ? "" : " < " + it.getCausedBy()))
        .toList();
  }

  @Test
  void aReceiverOfLogsThatIsDownIsOneProblem() {
    var failed = NodeStats.newBuilder().setLogForwardingError("Connection refused").build();
    var stats = Map.of("a", failed, "b", failed);
    assertThat(ProblemFinder.of(new Observation(world.state(), stats, peers, world.now())))
        .isEmpty();

    var cluster = world.state().cluster().toBuilder();
    cluster.getSpecBuilder().getLogsBuilder().setForward("tcp://logs:514");
    world.change(ChangeSets.update(cluster.build()));

    var problems = ProblemFinder.of(new Observation(world.state(), stats, peers, world.now()));
    assertThat(ids(problems)).containsExactly("log-forwarding/logs");
    assertThat(problems.getFirst().getCause())
        .isEqualTo("Node a and 1 more can't forward logs to tcp://logs:514: Connection refused.");
  }

  private void manager(String name, boolean answers) {
    world.node(
        name, node -> node.setManagerStatus(ManagerStatus.newBuilder().setRaftId("raft-" + name)));
    peers.add(Specs.peer(name, peers.isEmpty(), answers));
  }

  private static ServiceSpec.Builder pinned(String name, String node) {
    var spec = replicated(name, 1);
    spec.getTaskTemplateBuilder().getPlacementBuilder().addConstraints("node.hostname==" + node);
    return spec;
  }

  @Test
  void anHourOfUpdatesScalingAndDrainsHasNoProblemButTheSpreadThatADrainCosts() {
    var agent = replicated("agent", 1);
    agent.getModeBuilder().getGlobalBuilder();
    var first = replicated("api", 3);
    first.getUpdateConfigBuilder().setOrder(UpdateOrder.UPDATE_ORDER_START_FIRST);
    world.create(agent).create(first).create(replicated("web", 4));
    for (var minute = 0; minute < 60; minute++) {
      switch (minute % 6) {
        case 0 -> world.newArgs("web", "v" + minute).newArgs("agent", "v" + minute);
        case 1 -> world.scale("web", minute % 7);
        case 2 -> world.drain("a").newArgs("api", "v" + minute);
        case 3 -> world.changeLeader();
        case 4 -> world.availability("a", NodeAvailability.NODE_AVAILABILITY_ACTIVE);
        default -> world.scale("web", 5);
      }
      for (var step = 0; step < 12; step++) {
        world.pass(ofSeconds(5));
        assertThat(ids()).as("minute %d", minute).allMatch(id -> id.startsWith("spread-lost/"));
        world.work();
      }
    }
  }

  @ParameterizedTest
  @EnumSource(names = {"TASK_STATE_STARTING", "TASK_STATE_RUNNING"})
  void aHealthCheckThatCannotRunIsAProblemAtOnce(TaskState state) {
    world.create(replicated("erp", 1)).workExcept(_ -> true);
    var error = "the health check can't run: allow it";
    world.report(world.slot("erp", 1), state, TaskCode.TASK_CODE_UNCHECKED, error);

    assertThat(ids()).containsExactly("replicas-failing/erp");
    assertThat(problems().getFirst().getCause()).endsWith("the health check can't run: allow it.");
  }

  @Test
  void aHealthCheckThatCannotRunIsKnownByItsCodeAlone() {
    world.create(replicated("erp", 1)).workExcept(_ -> true);
    world.report(
        world.slot("erp", 1),
        TaskState.TASK_STATE_RUNNING,
        TaskCode.TASK_CODE_UNCHECKED,
        "other words");

    assertThat(ids()).containsExactly("replicas-failing/erp");
    assertThat(problems().getFirst().getCause()).endsWith(", but other words.");
  }

  @Test
  void aCrashLoopFollowsFromItsMemoryKills() {
    var code = TaskCode.TASK_CODE_MEMORY_KILL;
    world.create(replicated("erp", 1)).work();
    for (var crashes = 0; crashes < 3; crashes++) {
      world.passWorking(Duration.ofSeconds(6));
      world.report(world.slot("erp", 1), TaskState.TASK_STATE_FAILED, code, "killed").settle();
    }

    assertThat(ids())
        .containsExactly("memory-kills/erp", "replicas-failing/erp < memory-kills/erp");
  }

  @Test
  void anUpdateThatWasRolledBackHasFailed() {
    var service = world.create(replicated("erp", 1)).work().service("erp").toBuilder();
    service
        .getUpdateStatusBuilder()
        .setState(UpdateState.UPDATE_STATE_ROLLBACK_COMPLETED)
        .setStartedAt(Times.timestamp(world.now()))
        .setMessageCode(UpdateCode.UPDATE_CODE_AUTOMATIC_ROLLBACK);
    world.change(ChangeSets.update(service.build()));

    assertThat(ids()).containsExactly("update-failed/erp");
  }

  @Test
  void aDeadNodeIsTheOneCauseOfAllThatItBreaks() {
    manager("a", true);
    manager("b", true);
    assertThat(ids()).containsExactly("two-managers/quorum");
    manager("c", false);
    var agent = replicated("agent", 1);
    agent.getModeBuilder().getGlobalBuilder();
    world.create(agent).create(pinned("db", "c")).create(replicated("web", 3)).work();
    world.create(pinned("typo", "nowhere")).work();

    world.nodeState("c", NodeState.NODE_STATE_DOWN).passWorking(ofMinutes(1));

    assertThat(ids())
        .startsWith("node-down/c", "replicas-failing/typo")
        .contains(
            "replicas-failing/db < node-down/c", "quorum-without-reserve/quorum < node-down/c")
        .filteredOn(id -> !id.endsWith("< node-down/c"))
        .hasSize(2);
  }

  @Test
  void aPausedWorkerMayBeSwitchedOffOnlyIfItIsEmpty() {
    world.create(pinned("db", "a")).work();
    for (var node : List.of("a", "b")) {
      world.availability(node, NodeAvailability.NODE_AVAILABILITY_PAUSE);
      world.nodeState(node, NodeState.NODE_STATE_DOWN);
    }
    world.passWorking(ofMinutes(10));
    assertThat(ids()).containsExactly("node-down/a", "replicas-failing/db < node-down/a");
  }

  @Test
  void aCrashLoopIsOneProblemThroughAllItsCycles() {
    world.create(replicated("web", 1)).work();
    for (var crash = 0; crash < 8; crash++) {
      world.fail(world.slot("web", 1)).settle();
      for (var ran = 0; ran < 20; ran += world.running("web").size()) {
        assertThat(ids()).containsExactly("replicas-failing/web");
        world.passWorking(ofSeconds(1));
      }
    }
    world.passWorking(ofMinutes(2));
    assertThat(ids()).isEmpty();
  }

  @Test
  void anOldCrashIsNoProblemWhileADrainStartsTheReplacement() {
    var spec = replicated("web", 1);
    spec.getUpdateConfigBuilder().setOrder(UpdateOrder.UPDATE_ORDER_START_FIRST);
    world.create(spec).passWorking(ofMinutes(1));
    world.fail(world.slot("web", 1)).passWorking(ofMinutes(20));
    var old = world.running("web").getFirst();
    assertThat(old.getRestarts()).isEqualTo(1);

    world.drain(old.getNodeId()).settle().pass(ofMinutes(1));

    assertThat(world.running("web")).containsExactly(old);
    assertThat(world.state().tasksOfService(old.getServiceId())).hasSize(3);
    assertThat(ids()).isEmpty();

    world.pass(ofMinutes(15));
    assertThat(ids()).as("a start that stalls").containsExactly("replicas-failing/web");
  }

  @Test
  void theCrashOfAFailedMoveIsNoProblemAfterALaterDrain() {
    world.create(replicated("web", 1)).passWorking(ofMinutes(1));
    world.fail(world.slot("web", 1)).passWorking(ofMinutes(20));
    var old = world.running("web").getFirst();
    var target = old.getNodeId().equals("a") ? "b" : "a";
    var tasks = new TaskFactory(new IdSource(new Random(4711)));
    var moved = new Successors(world.state(), tasks, world.now()).move(old, target).build();
    world.change(ChangeSets.create(moved));
    world.settle().fail(world.state().task(moved.getId())).passWorking(ofMinutes(20));
    assertThat(world.running("web")).singleElement().matches(it -> it.getId().equals(old.getId()));

    world.drain(old.getNodeId()).passWorking(ofSeconds(1));

    assertThat(world.running("web")).singleElement().matches(it -> !it.getId().equals(old.getId()));
    assertThat(ids()).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 5})
  void aDrainsReplacementThatCrashesIsAProblemWhileTheOldTaskRuns(int historyLimit) {
    var world = new World().cluster(historyLimit).nodes("a", "b");
    var spec = replicated("web", 1);
    spec.getUpdateConfigBuilder().setOrder(UpdateOrder.UPDATE_ORDER_START_FIRST);
    var old = world.create(spec).passWorking(ofMinutes(1)).running("web").getFirst();
    world.drain(old.getNodeId()).settle();
    var replacement =
        world.state().tasksOfService(old.getServiceId()).stream()
            .filter(task -> !task.getId().equals(old.getId()))
            .findFirst()
            .orElseThrow();

    world.pass(ofSeconds(1)).fail(replacement).settle();

    assertThat(world.running("web")).containsExactly(old);
    var seen = new Observation(world.state(), Map.of(), peers, world.now());
    assertThat(ids(ProblemFinder.of(seen))).containsExactly("replicas-failing/web");
  }

  @Test
  void aStartThatMakesNoProgressBecomesAProblem() {
    world.create(replicated("web", 1)).settle().pass(ofMinutes(14));
    assertThat(ids()).isEmpty();
    world.pass(ofMinutes(2));
    assertThat(problems())
        .singleElement()
        .extracting(Problem::getCause)
        .asString()
        .contains("has not begun");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aReplicaThatWaitsForThePortOfItsPredecessorIsNoProblem(boolean isGlobal) {
    var spec = pinned("db", "a");
    if (isGlobal) {
      spec.getModeBuilder().getGlobalBuilder();
    }
    spec.getTaskTemplateBuilder()
        .getContainerSpecBuilder()
        .setStopGracePeriod(Times.proto(ofMinutes(5)));
    spec.getEndpointSpecBuilder()
        .addPortsBuilder()
        .setTargetPort(5432)
        .setPublishedPort(5432)
        .setPublishMode(PublishMode.PUBLISH_MODE_HOST);
    var old = world.create(spec).work().running("db").getFirst();
    world.newArgs("db", "v2");
    for (var minute = 0; minute < 4; minute++) {
      world.workExcept(task -> task.getId().equals(old.getId())).pass(ofMinutes(1));
      assertThat(problems()).isEmpty();
    }
    world.pass(ofMinutes(30));
    assertThat(ids()).startsWith("replicas-failing/db");
  }

  @Test
  void aServerThatHasExitedForGoodFailsOnlyIfClientsAskForIt() {
    var web = replicated("web", 1);
    web.getEndpointSpecBuilder().addPortsBuilder().setTargetPort(80).setPublishedPort(8080);
    for (var spec : List.of(web, replicated("seed", 1))) {
      World.restartPolicy(spec).setCondition(RestartCondition.RESTART_CONDITION_ON_FAILURE);
      world.create(spec).work().complete(world.slot(spec.getName(), 1)).work();
    }
    assertThat(ids()).containsExactly("replicas-failing/web");
  }

  @Test
  void aGlobalServiceInACrashLoopWithLongDelaysIsOneProblem() {
    var spec = pinned("agent", "a");
    spec.getModeBuilder().getGlobalBuilder();
    World.restartPolicy(spec).setDelay(Times.proto(ofMinutes(30)));
    world.create(spec).work();
    for (var crash = 0; crash < 3; crash++) {
      world.fail(world.running("agent").getFirst()).work();
      for (var minute = 0; minute < 30; minute++) {
        world.passWorking(ofMinutes(1));
        assertThat(ids()).containsExactly("replicas-failing/agent");
      }
    }
  }

  @ParameterizedTest
  @EnumSource(mode = EnumSource.Mode.MATCH_ALL, names = ".*_(ALLOW|FORBID|REPLACE)")
  void aJobThatFailsEachMinuteIsOneProblem(ScheduleConcurrency concurrency) {
    var spec = replicated("report", 1);
    spec.getModeBuilder().getReplicatedJobBuilder().setTotalCompletions(1).setMaxConcurrent(1);
    spec.getScheduleBuilder().setExpression("* * * * *").setConcurrency(concurrency);
    World.restartPolicy(spec).setCondition(RestartCondition.RESTART_CONDITION_NONE);
    world.create(spec).passWorking(ofMinutes(1));
    for (var run = 0; run < 8; run++) {
      world.fail(world.running("report").getFirst()).work();
      assertThat(ids()).containsExactly("job-failed/report");
      world.passWorking(ofMinutes(1));
      assertThat(ids()).containsExactly("job-failed/report");
    }
    world.complete(world.running("report").getFirst()).work();
    assertThat(ids()).isEmpty();
  }

  @Test
  void aScheduledJobFailsUntilARunSucceeds() {
    var spec = replicated("report", 1);
    spec.getModeBuilder().getReplicatedJobBuilder().setTotalCompletions(1).setMaxConcurrent(1);
    spec.getScheduleBuilder().setExpression("@hourly");
    World.restartPolicy(spec).setCondition(RestartCondition.RESTART_CONDITION_NONE);
    world.create(spec).passWorking(ofMinutes(61));
    world.fail(world.running("report").getFirst()).work();
    assertThat(ids()).containsExactly("job-failed/report");

    world.passWorking(ofMinutes(60));
    assertThat(world.running("report")).hasSize(1);
    assertThat(ids()).containsExactly("job-failed/report");

    world.complete(world.running("report").getFirst()).work();
    assertThat(ids()).isEmpty();
  }

  @Test
  void anUpdateThatRolledItselfBackIsAProblemForADay() {
    var spec = replicated("web", 1);
    spec.getUpdateConfigBuilder().setFailureAction(FailureAction.FAILURE_ACTION_ROLLBACK);
    world.create(spec).work().newArgs("web", "v2").work();
    world.fail(world.slot("web", 1)).passWorking(ofMinutes(5));
    assertThat(ids()).containsExactly("update-failed/web");
    world.passWorking(ofDays(1));
    assertThat(ids()).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(strings = {"STACK_SERVICE_STATE_FAILED", "STACK_SERVICE_STATE_STARTING"})
  void aFailedDeploymentAndItsFailingServiceAreOneCause(StackServiceState state) {
    world.create(pinned("shop_db", "nowhere").putLabels(Stacks.LABEL, "shop")).work();
    var stack = Stack.newBuilder().setId("s");
    stack.getSpecBuilder().setName("shop");
    stack
        .addRevisionsBuilder()
        .setNumber(1)
        .setState(DeploymentState.DEPLOYMENT_STATE_FAILED)
        .addServicesBuilder()
        .setName("shop_db")
        .setState(state);
    world.change(ChangeSets.create(Kinds.STACK, stack.build()));
    assertThat(ids())
        .containsExactly(
            "replicas-failing/shop_db", "deployment-failed/shop < replicas-failing/shop_db");
  }

  @Test
  void aMuteCoversItsSubjectAndWhatFollowsUntilItEnds() {
    world.create(pinned("db", "a")).create(pinned("typo", "nowhere")).work();
    world.nodeState("a", NodeState.NODE_STATE_DOWN).work();
    var all = List.of("a", "typo", "db");
    var muted =
        Map.of(
            "", all,
            "a", List.of("a", "db"),
            "replicas-failing", List.of("typo", "db"),
            "replicas-failing/db", List.of("db"),
            "other", List.<String>of());
    muted.forEach((subject, names) -> {
      var cluster = world.state().cluster().toBuilder().clearAlertMutes();
      cluster
          .addAlertMutesBuilder()
          .setSubject(subject)
          .setUntil(Times.timestamp(world.now().plusSeconds(5)));
      world.change(ChangeSets.update(cluster.build()));
      assertThat(problems().stream().filter(Problem::hasMutedUntil).map(Problem::getName))
          .isEqualTo(names);
      world.elapse(ofSeconds(5));
      assertThat(problems()).noneMatch(Problem::hasMutedUntil);
    });
  }

  @Test
  void aUserSeesOnlyTheProblemsOfTheirStacksAndAViewerNoValues() {
    var secret = "open-sesame-0123456789";
    for (var name : List.of("mine", "theirs")) {
      var spec = replicated(name, 1).putLabels(Stacks.LABEL, name);
      spec.getTaskTemplateBuilder().getContainerSpecBuilder().addEnv("KEY=" + secret);
      world.create(spec).work();
      world
          .report(world.slot(name, 1), TaskState.TASK_STATE_FAILED, (secret + " ").repeat(30))
          .settle();
    }
    var user = Principal.newBuilder().setRole(UserRole.USER_ROLE_DEPLOYER).addStacks("mine");
    assertThat(ReadScope.of(user.build(), world.state()).shown(problems()))
        .singleElement()
        .matches(it -> it.getName().equals("mine") && it.getCause().contains(secret));
    var viewer = ReadScope.of(user.setRole(UserRole.USER_ROLE_VIEWER).build(), world.state());
    assertThat(viewer.shown(problems()))
        .singleElement()
        .asString()
        .contains("skein service logs mine")
        .doesNotContain("open");
  }

  @Test
  void aServiceWhoseRouteFailsIsNotAsDesired() {
    world.create(replicated("web", 1)).work();
    var route =
        Problems.failing(
                ProblemType.PROBLEM_TYPE_ROUTE_UNANSWERED, "route", "x", "Refused.", "Fix.")
            .setService("web")
            .build();
    var explained =
        ServiceExplanation.shown(
            ReadScope.all(world.state()), world.service("web"), List.of(route), world.now());
    assertThat(explained.getAsDesired()).isFalse();
    assertThat(explained.getSentencesList())
        .containsExactly("Service web has a problem: 1 of 1 tasks are running.", "Refused. Fix.");
  }
}
