package dev.skein.manager.problem;

import static dev.skein.manager.plan.World.replicated;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.common.time.Times;
import dev.skein.manager.plan.World;
import dev.skein.manager.problem.state.ProblemRecords;
import dev.skein.manager.problem.state.Problems;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.NodeStats;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.ProblemType;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/// How the list lasts through time and through changes of the leader.
final class ProblemTrackerTest {
  private final World world = new World().cluster(5).nodes("a");
  private final Map<String, NodeStats> reports = new HashMap<>();
  private ProblemTracker tracker = newLeader();

  private ProblemTracker newLeader() {
    reports.clear();
    return new ProblemTracker(
        world.store(),
        () -> reports,
        List::of,
        world::now,
        () -> world.now().toEpochMilli() * 1_000_000);
  }

  private void pass(int seconds) throws Exception {
    for (var second = 0; second < seconds; second++) {
      tracker.step();
      world.elapse(ofSeconds(1));
    }
  }

  private void reportMemory(long bytes) {
    var report = NodeStats.newBuilder();
    report.getNodeBuilder().setMemoryBytes(bytes);
    reports.put("a", report.build());
  }

  private List<Problem> stored() {
    return ProblemRecords.stored(world.state());
  }

  @Test
  void aLastingProblemIsWrittenOnceAndAShortOneNever() throws Exception {
    reportMemory(1);
    var index = world.state().index();
    pass(20);
    reportMemory(Long.MAX_VALUE);
    assertThat(tracker.fresh(world.state())).hasSize(1);
    pass(1);
    reportMemory(1);
    pass(60);
    assertThat(world.state().index()).isEqualTo(index);

    reportMemory(Long.MAX_VALUE);
    pass(600);
    assertThat(stored()).map(Problem::getId).containsExactly("node-memory/a");
    assertThat(world.state().index()).isEqualTo(index + 1);
  }

  @Test
  void aNewLeaderKeepsAProblemAndItsBeginningUntilItHasHeardTheNode() throws Exception {
    reportMemory(Long.MAX_VALUE);
    pass(20);
    var before = tracker.current();

    tracker = newLeader();
    pass(20);
    assertThat(tracker.isSettled()).isFalse();
    assertThat(tracker.current()).hasSize(1).isEqualTo(before);

    reportMemory(Long.MAX_VALUE);
    pass(1);
    assertThat(tracker.isSettled()).isTrue();
    assertThat(tracker.current()).isEqualTo(before);

    reportMemory(1);
    pass(6);
    assertThat(stored()).isEmpty();
  }

  @Test
  void aSilentNodeDelaysANewLeaderOnlyForAWhile() throws Exception {
    pass(31);
    assertThat(tracker.isSettled()).isTrue();
  }

  @Test
  void aCallerSeesWhatItHasJustDone() {
    world.create(replicated("web", 1)).work();
    assertThat(tracker.fresh(world.state())).isEmpty();
    world.fail(world.slot("web", 1));
    assertThat(tracker.fresh(world.state())).hasSize(1);
  }

  @Test
  void aManagerWithoutAQuorumKnowsTheStoredList() throws Exception {
    world.nodeState("a", NodeState.NODE_STATE_DOWN);
    pass(10);
    assertThat(ProblemFinder.withoutQuorum(world.state(), "a", world.now(), world.now()))
        .map(Problem::getId)
        .containsExactly("quorum-lost/quorum", "node-down/a");
  }

  @Test
  void theStoredListIsBoundedInSizeAndRate() {
    world.change(ProblemRecords.change(world.state(), many(10_000), world.now()));
    assertThat(stored().stream().mapToInt(Problem::getSerializedSize).sum())
        .isBetween(120 << 10, 128 << 10);

    assertThat(ProblemRecords.change(world.state(), many(1), world.now().plusSeconds(9))).isNull();
    assertThat(ProblemRecords.change(world.state(), many(1), world.now().plusSeconds(10)))
        .isNotNull();
  }

  private static List<Problem> many(int count) {
    return IntStream.range(0, count)
        .mapToObj(n ->
            Problems.failing(
                    ProblemType.PROBLEM_TYPE_NODE_DOWN, "node", "n" + n, "x".repeat(900), "")
                .setSince(Times.timestamp(Instant.EPOCH))
                .build())
        .toList();
  }
}
