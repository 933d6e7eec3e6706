package dev.skein.manager.dashboard;

import static dev.skein.manager.dashboard.ViewFixture.query;
import static dev.skein.manager.dashboard.ViewFixture.ref;
import static dev.skein.manager.plan.World.replicated;
import static dev.skein.proto.v1.Condition.CONDITION_CHANGING;
import static dev.skein.proto.v1.Condition.CONDITION_DEGRADED;
import static dev.skein.proto.v1.Condition.CONDITION_FAILING;
import static dev.skein.proto.v1.Condition.CONDITION_HEALTHY;
import static dev.skein.proto.v1.Condition.CONDITION_IDLE;
import static java.time.Duration.ofMinutes;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import dev.skein.common.time.Times;
import dev.skein.manager.admission.Specs;
import dev.skein.manager.plan.World;
import dev.skein.manager.service.query.ServiceExplanation;
import dev.skein.proto.v1.Condition;
import dev.skein.proto.v1.DrainPreview.Step;
import dev.skein.proto.v1.FieldChange;
import dev.skein.proto.v1.ManagerStatus;
import dev.skein.proto.v1.NodeRow;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.Overview;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.RestartCondition;
import dev.skein.proto.v1.Rollout;
import dev.skein.proto.v1.ServiceRow;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskRow;
import java.util.List;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;

/// What the views say about services and nodes, well and unwell.
final class ConditionCountsTest {
  private final World world = new World().cluster(5).nodes("a", "b");
  @AutoClose private final ViewFixture user = new ViewFixture(world);

  private Condition condition(String service) {
    return user.service(service).getService().getCondition();
  }

  private List<String> problems() {
    return user.overview().getProblemsList().stream().map(Problem::getCause).toList();
  }

  private List<String> events() {
    return user.overview().getEventsList().stream()
        .map(each -> each.getName() + " " + each.getText())
        .toList();
  }

  @Test
  void aServiceChangesUntilItRunsAndIsIdleWithoutReplicas() {
    world.create(replicated("web", 3)).settle();
    assertThat(condition("web")).isEqualTo(CONDITION_CHANGING);
    assertThat(problems()).isEmpty();

    world.work();
    assertThat(condition("web")).isEqualTo(CONDITION_HEALTHY);
    assertThat(user.overview().getRunningTasks()).isEqualTo(3);
    assertThat(user.overview().getNodesList())
        .extracting(row -> row.getTasks().getHealthy())
        .containsExactlyInAnyOrder(1, 2);

    world.scale("web", 0).passWorking(ofMinutes(1));
    assertThat(condition("web")).isEqualTo(CONDITION_IDLE);
    assertThat(events()).containsExactly("web was scaled from 3 to 0", "web was created");
  }

  @Test
  void aTaskWithoutRoomIsAProblemInTheWordsOfExplain() {
    var spec = replicated("db", 3);
    World.reservations(spec).setNanoCpus(3_000_000_000L);
    world.create(spec).work();

    var explained = ServiceExplanation.of(world.state(), world.service("db"), world.now());
    assertThat(condition("db")).isEqualTo(CONDITION_DEGRADED);
    assertThat(problems()).containsExactly(explained.getSlots(0).getSentence());
    assertThat(user.service("db").getExplanation().toBuilder().clearProblems().build())
        .isEqualTo(explained);
  }

  @Test
  void aCrashLoopIsNotHealthyBetweenItsCrashesAndIsOneEvent() {
    world.create(replicated("web", 1)).work();
    for (var crash = 0; crash < 3; crash++) {
      world.fail(world.slot("web", 1)).settle();
      assertThat(condition("web")).isEqualTo(CONDITION_FAILING);
      while (world.running("web").isEmpty()) {
        world.passWorking(ofSeconds(1));
      }
      assertThat(condition("web")).isEqualTo(CONDITION_FAILING);
    }
    assertThat(problems())
        .containsExactly("web.1 was restarted 3 times; the task before it ended: exit code 1.");
    assertThat(events()).filteredOn(text -> text.contains("exit code 1")).hasSize(1);

    world.passWorking(ofMinutes(1));
    assertThat(condition("web")).isEqualTo(CONDITION_HEALTHY);
  }

  @Test
  void oneCrashAfterALongRunIsOverWithItsRestart() {
    world.create(replicated("web", 2)).passWorking(ofMinutes(10));
    world.fail(world.slot("web", 1)).settle();
    assertThat(condition("web")).isEqualTo(CONDITION_DEGRADED);

    world.passWorking(ofSeconds(6));
    assertThat(condition("web")).isEqualTo(CONDITION_HEALTHY);
  }

  @Test
  void answersStayTheSameWhileARestartWaits() {
    var spec = replicated("web", 1);
    World.restartPolicy(spec).setDelay(Times.proto(ofMinutes(1)));
    world.create(spec).work().fail(world.slot("web", 1)).work();
    var before =
        List.of(user.overview(), user.service("web"), user.ask(user.views::listTasks, query()));

    world.pass(ofSeconds(20));

    assertThat(
            List.of(user.overview(), user.service("web"), user.ask(user.views::listTasks, query())))
        .isEqualTo(before);
  }

  @Test
  void aJobIsIdleWhenCompleteAndFailsWhenItGivesUp() {
    for (var name : List.of("good", "bad")) {
      var spec = replicated(name, 1);
      spec.getModeBuilder().getReplicatedJobBuilder().setTotalCompletions(1).setMaxConcurrent(1);
      World.restartPolicy(spec).setCondition(RestartCondition.RESTART_CONDITION_NONE);
      world.create(spec).work();
    }
    assertThat(condition("good")).isEqualTo(CONDITION_HEALTHY);

    world.complete(world.live("good").getFirst()).fail(world.live("bad").getFirst()).work();

    assertThat(condition("good")).isEqualTo(CONDITION_IDLE);
    assertThat(condition("bad")).isEqualTo(CONDITION_FAILING);
    assertThat(problems()).singleElement().asString().contains("exit code 1");
  }

  @Test
  void aGlobalServiceFollowsItsNodes() {
    var spec = replicated("agent", 1);
    spec.getModeBuilder().getGlobalBuilder();
    world.create(spec).work();
    assertThat(user.service("agent").hasReplicas()).isFalse();
    assertThat(user.ask(user.views::listTasks, query()).getRowsList())
        .extracting(TaskRow::getName)
        .containsExactly("agent.a", "agent.b");

    world.drain("b").passWorking(ofMinutes(1));
    assertThat(user.service("agent").getService())
        .extracting(ServiceRow::getCondition, ServiceRow::getWantedTasks)
        .containsExactly(CONDITION_HEALTHY, 1L);

    world
        .update(
            "agent",
            edit -> {
              edit.getTaskTemplateBuilder()
                  .getPlacementBuilder()
                  .addConstraints("node.labels.gpu==yes");
              return edit;
            })
        .passWorking(ofMinutes(1));
    assertThat(problems()).singleElement().asString().contains("waits for a node");
  }

  @Test
  void aRolloutCountsItsTasksAndHoldsAtItsCanaries() {
    var spec = replicated("web", 3);
    spec.getUpdateConfigBuilder().setCanary(1);
    world.create(spec).work().newArgs("web", "v2").passWorking(ofMinutes(1));

    assertThat(user.overview().getRolloutsList())
        .extracting(Rollout::getState, Rollout::getDone, Rollout::getTotal)
        .containsExactly(tuple("canary", 1L, 3L));
    assertThat(user.service("web").getCanPromote()).isTrue();
    assertThat(user.service("web").getChangesList())
        .extracting(FieldChange::getPath)
        .containsExactly("TaskTemplate.ContainerSpec.Args");

    world.promote("web").passWorking(ofMinutes(1));
    assertThat(user.overview().getRolloutsList()).isEmpty();
    assertThat(user.service("web").getCanPromote()).isFalse();
    assertThat(events().getFirst()).isEqualTo("web was updated");
  }

  @Test
  void aLostManagerComesBeforeWhatSuffersFromIt() {
    for (var name : List.of("m1", "m2", "m3")) {
      world.node(
          name,
          node -> node.setManagerStatus(ManagerStatus.newBuilder().setRaftId("raft-" + name)));
      user.peers.add(Specs.peer(name, name.equals("m2"), !name.equals("m1")));
    }
    var spec = replicated("db", 1);
    spec.getTaskTemplateBuilder().getPlacementBuilder().addConstraints("node.hostname==m1");
    world.create(spec).work();
    user.views.leaderIs("raft-m1");
    user.views.leaderIs("raft-m2");
    world.nodeState("m1", NodeState.NODE_STATE_DOWN).passWorking(ofMinutes(1));

    var overview = user.overview();
    assertThat(overview)
        .extracting(Overview::getLeader, Overview::getManagersReachable, Overview::getQuorum)
        .containsExactly("m2", 2, 2);
    assertThat(overview.getProblemsList())
        .extracting(Problem::getName)
        .containsExactly("m1", "db", "quorum");
    assertThat(overview.getNodesList())
        .extracting(NodeRow::getName)
        .containsExactly("m1", "m2", "m3", "a", "b");
    assertThat(events())
        .contains("m1 went down", "m2 became the leader")
        .doesNotContain("m1 became the leader");
  }

  @Test
  void aWorkerThatWasDrainedMayGoDown() {
    world.create(replicated("web", 2)).work().drain("a").settle();
    assertThat(user.overview().getNodes(0).getState()).isEqualTo("draining");
    world.passWorking(ofMinutes(1));
    assertThat(user.overview().getNodes(0).getState()).isEqualTo("drained");

    world.nodeState("a", NodeState.NODE_STATE_DOWN).work();
    assertThat(problems()).isEmpty();
  }

  @Test
  void aDrainsPreviewSaysWhatTheDrainThenDoes() {
    var agent = replicated("agent", 1);
    agent.getModeBuilder().getGlobalBuilder();
    var pinned = replicated("db", 1);
    pinned.getTaskTemplateBuilder().getPlacementBuilder().addConstraints("node.hostname==a");
    world.nodes("c").create(agent).create(pinned).create(replicated("web", 6)).work();
    var before = world.state();

    var preview = user.ask(user.views::previewDrain, ref("a"));

    assertThat(world.state()).isSameAs(before);
    assertThat(user.ask(user.views::previewDrain, ref("a"))).isEqualTo(preview);
    assertThat(preview.getStepsList())
        .extracting(Step::getCondition)
        .containsExactly(CONDITION_FAILING, CONDITION_HEALTHY, CONDITION_HEALTHY, CONDITION_IDLE);
    assertThat(preview.getSteps(0).getRemark()).contains("no suitable node");
    world.drain("a").passWorking(ofMinutes(30));
    assertThat(List.of(preview.getSteps(1).getTo(), preview.getSteps(2).getTo()))
        .containsExactlyInAnyOrder("b", "c");
    assertThat(world.running("web"))
        .extracting(Task::getNodeId)
        .containsExactlyInAnyOrder("b", "b", "b", "c", "c", "c");
    assertThat(world.running("db")).isEmpty();
  }
}
