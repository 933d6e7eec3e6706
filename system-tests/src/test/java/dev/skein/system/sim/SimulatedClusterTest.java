package dev.skein.system.sim;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.manager.plan.Plan;
import dev.skein.manager.plan.Planner;
import dev.skein.manager.plan.loop.Planners;
import dev.skein.manager.stack.StackPlanner;
import dev.skein.manager.volume.plan.VolumeClaimPlanner;
import dev.skein.manager.volume.plan.VolumeJobPlanner;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.StackService;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.state.ChangeSets;
import dev.skein.state.IdSource;
import dev.skein.state.Kinds;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.function.Function;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

class SimulatedClusterTest {
  /// `./system-tests/simulate` runs more.
  private static final int SEEDS = Integer.getInteger("skein.simulation.seeds", 290);

  /// CI leaves out most seeds below 100, because the later seeds have their features too.
  private static final int FIRST_SEED = Integer.getInteger("skein.simulation.first", 0);

  /// A small cluster costs about a third as much as one of the first seeds.
  private static final int SMALL_SEEDS = Integer.getInteger("skein.simulation.small", 10);

  /// Every known bug must show in one of the seeds up to this one.
  private static final int SEEDS_PER_MUTATION_MAX = 60;

  /// The seeds at which the search for a rare bug begins. An outdated entry only costs time.
  private static final Map<Mutation, Integer> LIKELY_SEEDS =
      Map.of(
          Mutation.A_REPLACEMENT_DOES_NOT_WAIT_FOR_ITS_PREDECESSOR, 16,
          Mutation.AN_UPDATE_REPLACES_ALL_AT_ONCE, 6,
          Mutation.A_ROLLBACK_REPLACES_WHAT_STILL_RUNS, 7,
          Mutation.AN_UPDATE_KNOWS_NO_BUDGET, 6,
          Mutation.A_DRAIN_KNOWS_NO_BUDGET, 12,
          Mutation.AN_UPDATE_DOES_NOT_HOLD_AFTER_ITS_CANARIES, 6,
          Mutation.A_RUN_BEGINS_THOUGH_THE_LAST_ONE_GOES_ON, 9,
          Mutation.A_MOVED_TASK_IS_STOPPED_BEFORE_ITS_SUCCESSOR_RUNS, 15,
          Mutation.A_MOVE_THAT_FAILS_IS_NEVER_GIVEN_UP, 18);

  private static final List<String> MIGRATION_CASES =
      List.of(
          "a switch with volumes",
          "a switch without volumes",
          "a switch back",
          "a switch for a user",
          "a switch for a drain",
          "a switch for a plan",
          "a restart in SENDING",
          "a restart in RELEASED",
          "a restart in WAITING",
          "a restart in COMPLETE",
          "RELEASED and INTERRUPTED",
          "RELEASED and FAILED",
          "COMPLETE and FAILED",
          "finishing: cancelled",
          "finishing: node N is down",
          "finishing: the task has ended",
          "finishing: the task is being stopped",
          "switching: node N was lost just after the switch");

  private static final List<String> STANDBY_CASES =
      List.of(
          "a failover for a user",
          "a failover for the leader",
          "a failover ends in copying: cancelled",
          "a failover ends in copying: node N is back, and its data is newer than the standby",
          "a failover ends in switching: node N was lost just after the switch",
          "a move to a standby for a user",
          "a move to a standby ends in copying: node N was lost",
          "a standby ends: ended by the move",
          "a standby ends: ended by the restore",
          "a standby ends: its node was removed",
          "a standby ends: no replica on node N asks for it any more",
          "a standby ends: node N has the standby now",
          "a crash between a commit and its last write",
          "a task is fenced",
          "a task is fenced without its daemon",
          "a fenced task is thawed",
          "a deposed owner kills a task",
          "the standby's node answers without a leader",
          "the standby's node releases an owner",
          "the leader answers LEASE_VERDICT_GRANTED",
          "the leader answers LEASE_VERDICT_WAIT",
          "the leader answers LEASE_VERDICT_DEPOSED",
          "the leader answers LEASE_VERDICT_RELEASED");

  @Test
  void allInvariantsHoldWhateverHappensAndEveryClusterComesToRest() throws Exception {
    var reached = new ConcurrentSkipListSet<String>();
    var failures = Simulate.failures(FIRST_SEED, SEEDS, reached::add);
    assertThat(failures.stream().map(Simulate.Failure::text)).isEmpty();
    if (SEEDS >= 20) {
      assertThat(reached).contains(TableInvariant.MESH_CAUGHT_UP);
    }
    if (FIRST_SEED <= SimulatedVms.SEEDS_START && FIRST_SEED + SEEDS >= SimulatedVms.SEEDS_END) {
      assertThat(reached).containsAll(MIGRATION_CASES);
    }
    if (FIRST_SEED <= SimulatedStandbys.SEEDS_START
        && FIRST_SEED + SEEDS >= SimulatedStandbys.SEEDS_END) {
      assertThat(reached).containsAll(STANDBY_CASES);
    }
  }

  /// Begins after the seeds that [GeneratedFieldsTest] runs.
  @Test
  void allInvariantsHoldWhateverSmallClustersRun() {
    var reached = new ConcurrentSkipListSet<String>();
    var failures = Simulate.failures(SmallCluster.SEEDS_START + 100, SMALL_SEEDS, reached::add);
    assertThat(failures.stream().map(Simulate.Failure::text)).isEmpty();
    assertThat(reached)
        .contains(
            TableInvariant.MESH_RESUMED,
            TableInvariant.NETWORKS_RESUMED,
            TableInvariant.NETWORKS_CAUGHT_UP);
  }

  @ParameterizedTest
  @ValueSource(
      ints = {
        0,
        100,
        SimulatedVms.SEEDS_START,
        SimulatedStandbys.SEEDS_START,
        200,
        SmallCluster.SEEDS_START
      })
  void allInvariantsHoldThoughManyPlansConflict(int first) {
    var failures = Simulate.failures(SimulatedLog.CONTESTED_FROM + first, 3, _ -> {});
    assertThat(failures.stream().map(Simulate.Failure::text)).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(longs = {5, SimulatedStandbys.SEEDS_START, SmallCluster.SEEDS_START})
  void aSeedReplaysEveryCommitExactly(long seed) {
    assertThat(commits(seed)).hasSizeGreaterThan(100).isEqualTo(commits(seed));
  }

  private static List<String> commits(long seed) {
    var lines = new ArrayList<String>();
    var cluster = new SimulatedCluster(seed);
    cluster.trace(lines::add);
    cluster.run();
    return lines;
  }

  @Tag("slow")
  @ParameterizedTest
  @EnumSource
  void aKnownBugIsNoticed(Mutation mutation) {
    assertThat(firstNoticed(mutation))
        .as("a seed that shows " + mutation)
        .isBetween(0, SEEDS_PER_MUTATION_MAX);
  }

  @Tag("slow")
  @ParameterizedTest
  @EnumSource
  void aKnownBugOfStandbysIsNoticed(StandbyMutation mutation) {
    // The search for the rarest bug begins at a likely seed. An outdated seed only costs time.
    var first = mutation == StandbyMutation.AN_OLD_LEADER_GRANTS_WITHOUT_A_QUORUM ? 2_170 : 0;
    assertThatThrownBy(() ->
            LongStream.range(first, first + 4_000)
                .filter(SimulatedStandbys::areIn)
                .forEach(seed -> new SimulatedCluster(seed, mutation).run()))
        .isInstanceOf(Violation.class)
        .message()
        .containsAnyOf(mutation.noticedAs.toArray(String[]::new));
  }

  @Tag("slow")
  @ParameterizedTest
  @EnumSource
  void aKnownBugOfSchedulingIsNoticed(SchedulingMutation mutation) {
    var problems =
        mutation
            .seeds()
            .mapToObj(seed -> violation(new SimulatedCluster(seed, mutation::planners)));
    assertThat(problems.anyMatch(problem -> problem.contains(mutation.noticedAs))).isTrue();
  }

  /// Empty if all invariants hold.
  private static String violation(SimulatedCluster cluster) {
    try {
      cluster.run();
      return "";
    } catch (Violation noticed) {
      return String.valueOf(noticed.getMessage());
    }
  }

  @Test
  void aLeaderThatForgetsWhereVolumesAreIsNoticed() {
    Function<IdSource, List<Planner>> forgetful =
        ids ->
            Planners.create(ids).stream()
                .filter(each -> !(each instanceof VolumeClaimPlanner))
                .toList();
    assertThatThrownBy(() ->
            LongStream.range(100, 200).forEach(seed -> new SimulatedCluster(seed, forgetful).run()))
        .hasMessageContaining("but its volume is on");
  }

  @Test
  void aMoveThatSwitchesWithoutItsLastPassIsNoticed() {
    Function<IdSource, List<Planner>> hasty =
        ids ->
            Planners.create(ids).stream()
                .map(each -> each instanceof VolumeJobPlanner ? withoutLastPass(each) : each)
                .toList();
    assertThatThrownBy(() ->
            LongStream.range(100, 200).forEach(seed -> new SimulatedCluster(seed, hasty).run()))
        .hasMessageMatching("volume .* has lost \\d+ writes");
  }

  private static Planner withoutLastPass(Planner real) {
    return (state, dirty, now) -> {
      var plan = real.plan(state, dirty, now);
      var changes = plan.changes().stream().map(Change::toBuilder).toList();
      for (var change : changes) {
        var job = change.getUpdate().getVolumeJob();
        if (job.getPhase() == VolumeJobPhase.VOLUME_JOB_PHASE_FINISHING
            && !job.getTargetNodeId().isEmpty()) {
          change
              .getUpdateBuilder()
              .getVolumeJobBuilder()
              .setPhase(VolumeJobPhase.VOLUME_JOB_PHASE_SWITCHING);
        }
      }
      return new Plan(changes.stream().map(Change.Builder::build).toList(), plan.wakes());
    };
  }

  @Test
  void aDeploymentThatKnowsNoDependenciesIsNoticed() {
    Function<IdSource, List<Planner>> hasty =
        ids ->
            Planners.create(ids).stream()
                .map(each -> each instanceof StackPlanner ? withoutDependencies(each) : each)
                .toList();

    assertThatThrownBy(() ->
            LongStream.range(200, 300)
                .filter(SimulatedStacks::areIn)
                .forEach(seed -> new SimulatedCluster(seed, hasty).run()))
        .hasMessageContaining("was changed before");
  }

  private static Planner withoutDependencies(Planner real) {
    return (state, dirty, now) -> {
      var changes = new ArrayList<Change>();
      for (var definition : state.objects(Kinds.STACK_DEFINITION).values()) {
        var shown = definition.toBuilder();
        shown.getServicesBuilderList().forEach(StackService.Builder::clearDependsOn);
        changes.add(ChangeSets.update(Kinds.STACK_DEFINITION, shown.build()));
      }
      var seen = state.apply(state.index() + 1, List.of(ChangeSets.of(now, changes))).state();
      return real.plan(seen, dirty, now);
    };
  }

  private static int firstNoticed(Mutation mutation) {
    for (var tried = 0; tried <= SEEDS_PER_MUTATION_MAX; tried++) {
      var seed = (LIKELY_SEEDS.getOrDefault(mutation, 0) + tried) % (SEEDS_PER_MUTATION_MAX + 1);
      try {
        new SimulatedCluster(seed, mutation::planners).run();
      } catch (Violation noticed) {
        return seed;
      }
    }
    return -1;
  }
}
