package dev.skein.manager.service.successor;

import static dev.skein.manager.plan.World.replicated;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.plan.Plan;
import dev.skein.manager.plan.TaskFactory;
import dev.skein.manager.plan.World;
import dev.skein.manager.service.successor.Successors.Order;
import dev.skein.manager.service.successor.Successors.Reason;
import dev.skein.manager.volume.plan.VolumeWorld;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.UpdateOrder;
import dev.skein.state.ChangeSets;
import dev.skein.state.IdSource;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// What each reason means for a running replica.
final class SuccessorsTest {
  private final World world = new World().cluster(5).nodes("a", "b");

  @ParameterizedTest(name = "{0}")
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          # reason          | stateless       | start-first     | sole writer     | budget | revision | restarts
          ENDED             | ALREADY_STOPPED | ALREADY_STOPPED | ALREADY_STOPPED | false  | 1        | 3
          LOST              | ALREADY_STOPPED | ALREADY_STOPPED | ALREADY_STOPPED | false  | 1        | 3
          INTERRUPTED       | STOP_FIRST      | STOP_FIRST      | STOP_FIRST      | false  | 1        | 3
          EVICTED           | STOP_FIRST      | START_FIRST     | STOP_FIRST      | true   | 1        | 3
          EVICTION_OVERDUE  | STOP_FIRST      | STOP_FIRST      | STOP_FIRST      | false  | 1        | 3
          NODE_SHUTDOWN     | STOP_FIRST      | CONCURRENT      | STOP_FIRST      | false  | 1        | 3
          UPDATE            | STOP_FIRST      | START_FIRST     | STOP_FIRST      | true   | 2        | 0
          MOVE              | START_FIRST     | START_FIRST     | PREPARE_FIRST   | true   | 1        | 3
          NODE_CANNOT_START | CONCURRENT      | CONCURRENT      | STOP_FIRST      | false  | 1        | 3
          FIRST_WRITE       | STOP_FIRST      | STOP_FIRST      | STOP_FIRST      | false  | 1        | 3
          SHARED_NAMESPACE  | STOP_FIRST      | STOP_FIRST      | STOP_FIRST      | false  | 1        | 3
          VOLUME_JOB        | STOP_FIRST      | STOP_FIRST      | STOP_FIRST      | true   | 1        | 3
          """)
  void theReasonDecidesOrderBudgetAndInheritance(
      Reason reason,
      Order stateless,
      Order startFirst,
      Order soleWriter,
      boolean needsBudget,
      long revision,
      int restarts) {
    var overlapping = replicated("api", 1);
    overlapping.getUpdateConfigBuilder().setOrder(UpdateOrder.UPDATE_ORDER_START_FIRST);
    assertOrder(reason, replicated("web", 2).setMaxUnavailable(1), stateless);
    assertOrder(reason, overlapping, startFirst);
    assertOrder(reason, VolumeWorld.stateful("db", "data"), soleWriter);

    var web = world.newArgs("web", "new").service("web");
    var successors = successors();
    assertThat(successors.takeBudget(reason, web, world.slot("web", 1))).isTrue();
    assertThat(successors.takeBudget(reason, web, world.slot("web", 2))).isEqualTo(!needsBudget);

    var restarted = world.slot("web", 1).toBuilder().setRestarts(3).build();
    var successor = successors.create(reason, web, restarted);
    assertThat(successor.getSpecVersion()).isEqualTo(revision);
    assertThat(successor.getRestarts()).isEqualTo(restarts);
  }

  @Test
  void aMoveEndsIfTheReplicaTurnsOutToHaveDataOnItsNode() {
    var old = world.create(VolumeWorld.stateful("db", "data")).work().slot("db", 1);
    var other = old.getNodeId().equals("a") ? "b" : "a";

    world.change(ChangeSets.create(successors().move(old, other).build()));

    assertThat(world.work().slot("db", 1).getId()).isEqualTo(old.getId());
  }

  private void assertOrder(Reason reason, ServiceSpec.Builder spec, Order expected) {
    var service = world.create(spec).work().service(spec.getName());
    var task = world.slot(spec.getName(), 1);
    var plan = Plan.builder();

    var successor = successors().replace(reason, service, task, plan);

    assertThat(successors().order(reason, service, task)).as(spec.getName()).isEqualTo(expected);
    assertThat(plan.build().changes().isEmpty())
        .as("the old task keeps running")
        .isEqualTo(expected == Order.START_FIRST || expected == Order.PREPARE_FIRST);
    assertThat(successor.getDesiredState() == TaskState.TASK_STATE_READY)
        .as("the successor waits")
        .isEqualTo(expected == Order.STOP_FIRST || expected == Order.PREPARE_FIRST);
  }

  private Successors successors() {
    return new Successors(world.state(), new TaskFactory(new IdSource(new Random(1))), world.now());
  }
}
