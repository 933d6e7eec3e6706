package dev.skein.chaos.month;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.chaos.month.MonthPlan.Day;
import dev.skein.chaos.month.MonthPlan.Event;
import dev.skein.chaos.month.Placement.Replica;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class CrashLoopsTest {
  private final CrashLoops loops = new CrashLoops();
  private String owner = "m1";

  @Test
  void killingARestartedReplicaIsACrashLoop() {
    begin(0, EventKind.TASK_CRASH, "first");
    begin(10, EventKind.STALL, "second");
    assertThat(loops.nodes()).isEmpty();

    begin(20, EventKind.TASK_CRASH, "second");

    assertThat(loops.nodes()).containsExactly("w1");
  }

  @Test
  void aPowerCutKillsToo() {
    begin(0, EventKind.POWER_CUT, "first");
    begin(60, EventKind.TASK_CRASH, "second");

    assertThat(loops.nodes()).containsExactly("w1");
  }

  @Test
  void theNodeThatBootsLateHasNoFailure() {
    owner = "w1";
    begin(0, EventKind.POWER_CUT, "first");
    begin(60, EventKind.TASK_CRASH, "second");

    assertThat(loops.nodes()).isEmpty();
  }

  @Test
  void aFirstKillAfterFiveMinutesDoesNotCount() {
    begin(0, EventKind.STALL, "first");
    begin(300, EventKind.TASK_CRASH, "first");
    begin(310, EventKind.TASK_CRASH, "second");

    assertThat(loops.nodes()).isEmpty();
  }

  @Test
  void aDeploymentBetweenTheKillsStartsAgain() {
    begin(0, EventKind.TASK_CRASH, "first");
    begin(10, EventKind.DEPLOY, "second");
    begin(20, EventKind.TASK_CRASH, "deployed");

    assertThat(loops.nodes()).isEmpty();
  }

  @Test
  void fiveMinutesBetweenTheKillsStartAgain() {
    begin(0, EventKind.TASK_CRASH, "first");
    begin(10, EventKind.STALL, "second");
    begin(310, EventKind.TASK_CRASH, "second");

    assertThat(loops.nodes()).isEmpty();
  }

  /// Begins a day on which the only web replica is that task on `w1`.
  private void begin(int second, EventKind kind, String task) {
    var replicas = List.of(new Replica(Check.WEB, 1, "w1", task));
    var now = new Placement(List.of("w1"), 3, replicas, Map.of(), owner, Optional.empty());
    var event = new Event(kind, Subject.WEB, 0);
    loops.begin(new Day(1, List.of(event)), Victim.of(event, now, "m1"), now, second * 1000L);
  }
}
