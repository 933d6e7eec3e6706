package dev.skein.chaos.gate;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.chaos.check.ClusterSnapshot;
import dev.skein.chaos.check.ClusterSnapshot.TaskView;
import dev.skein.chaos.check.UniqueSlotsCheck;
import dev.skein.chaos.check.UniqueSlotsCheck.Overlap;
import dev.skein.chaos.check.Verdict;
import dev.skein.chaos.gate.GatePlan.Step;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class SlotOverlapsTest {
  private final UniqueSlotsCheck slots = new UniqueSlotsCheck(SlotOverlaps.MAX);

  private void look(int second, String oldDesired, String... away) {
    var tasks =
        List.of(
            new TaskView("old", "s", 4, "n1", "running", oldDesired, Set.of()),
            new TaskView("new", "s", 4, "n2", "running", "running", Set.of()));
    slots.observe(
        new ClusterSnapshot(Duration.ofSeconds(second).toNanos(), List.of(), tasks),
        Set.of("old", "new"),
        Set.of(away));
  }

  @Test
  void theTimeCountsOnceTheOldTasksNodeMayReturnAndAViolationNamesTasksNodesAndTimes() {
    look(10, "shutdown", "n1");
    look(99, "shutdown", "n1");
    look(100, "shutdown");
    look(130, "shutdown");
    assertThat(slots.verdict()).isInstanceOf(Verdict.Held.class);
    look(131, "shutdown");
    assertThat(slots.verdict()).isInstanceOf(Verdict.Violated.class);
    assertThat(slots.takeOverlaps())
        .filteredOn(Overlap::violates)
        .extracting(it -> SlotOverlaps.describe(it, "web", Map.of("n1", "m3", "n2", "w1"), 0))
        .containsExactly(
            "web.4 had old on m3 (running, desired shutdown) and new on w1 (running, desired"
                + " running) from second 10 to 131, of which 31000 ms count against the limit of"
                + " 30000");
    assertThat(slots.takeOverlaps()).isEmpty();
  }

  @Test
  void theAbsenceOfOtherNodesIsNoExcuse() {
    look(0, "shutdown", "n2", "n3");
    look(31, "shutdown", "n2", "n3");
    assertThat(slots.verdict()).isInstanceOf(Verdict.Violated.class);
  }

  @Test
  void twoWantedTasksAreNeverExcusedOrHiddenByALongerOverlap() {
    look(0, "running", "n1", "n2");
    look(9, "shutdown", "n1", "n2");
    assertThat(slots.takeOverlaps()).extracting(Overlap::violates).containsExactly(true);
  }

  private static List<String> away(String name, boolean checked, String target) {
    var row = Rows.ALL.stream().filter(it -> it.name().equals(name)).findAny().orElseThrow();
    var step = new Step(row, row.holdMin(), row.variants().getLast(), checked);
    return Stream.of("m1", "m2", "m3", "w1", "w2")
        .filter(node -> SlotOverlaps.keepsAway(step, List.of(target), node, node.startsWith("w")))
        .toList();
  }

  @Test
  void onlyNodesThatTheGateKeepsFromTheLeaderAreAway() {
    assertThat(away("kill a follower", true, "m3")).containsExactly("m3");
    assertThat(away("kill a follower", false, "m3")).isEmpty();
    assertThat(away("a worker's tasks hang", true, "w1")).isEmpty();
    assertThat(away("the leader's clock jumps", true, "m1")).isEmpty();
    assertThat(away("leader and one follower cut", true, "m3")).containsExactly("m1", "m3");
    assertThat(away("the leader loses packets", true, "m1")).hasSize(5);
    assertThat(away("standby: leader off in wait", true, "m2")).containsExactly("m2", "w1", "w2");
  }
}
