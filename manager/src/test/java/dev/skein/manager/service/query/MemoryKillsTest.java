package dev.skein.manager.service.query;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.plan.World;
import dev.skein.manager.problem.state.Observation;
import dev.skein.proto.v1.NodeOutlook;
import dev.skein.proto.v1.NodeStats;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.TaskCode;
import dev.skein.proto.v1.TaskState;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class MemoryKillsTest {
  private static final String KILLED = "task: non-zero exit (137), out of memory";

  private final World world =
      new World().nodes("a").create(limited(World.replicated("web", 1), 64)).work();

  private static ServiceSpec.Builder limited(ServiceSpec.Builder spec, long mebibytes) {
    spec.getTaskTemplateBuilder()
        .getResourcesBuilder()
        .getLimitsBuilder()
        .setMemoryBytes(mebibytes << 20);
    return spec;
  }

  private List<Problem> problems(String... survivors) {
    var outlook = NodeOutlook.newBuilder().addAllMemoryKilledTaskIds(List.of(survivors));
    var stats = Map.of("a", NodeStats.newBuilder().setOutlook(outlook).build());
    return MemoryKills.of(new Observation(world.state(), stats, List.of(), world.now()));
  }

  private void failAndRestart(TaskCode code, String error) {
    world.report(world.slot("web", 1), TaskState.TASK_STATE_FAILED, code, error);
    world.passWorking(Duration.ofMinutes(1));
    assertThat(world.running("web")).hasSize(1);
  }

  @Test
  void aKillIsToldForADayAlthoughTheRestartWorked() {
    failAndRestart(TaskCode.TASK_CODE_MEMORY_KILL, KILLED);

    assertThat(problems())
        .extracting(Problem::getText)
        .containsExactly(
            "The kernel killed a process of service web on node a for lack of memory. Its limit is"
                + " 64 MiB. Raise the limit: \"skein service update --limit-memory 128m web\".");
    world.pass(Duration.ofDays(1));
    assertThat(problems()).isEmpty();
  }

  @Test
  void raisingTheLimitEndsTheProblem() {
    failAndRestart(TaskCode.TASK_CODE_MEMORY_KILL, KILLED);
    world.update("web", spec -> limited(spec, 128));

    assertThat(problems()).isEmpty();
  }

  @Test
  void aTaskThatHasSurvivedTheKillCountsButAProgramsOwnWordsDoNot() {
    failAndRestart(
        TaskCode.TASK_CODE_UNSPECIFIED,
        "unhealthy: the health check failed 3 times in a row: redis is out of memory");

    assertThat(problems()).isEmpty();
    assertThat(problems(world.slot("web", 1).getId())).hasSize(1);
  }
}
