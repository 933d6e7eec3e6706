package dev.skein.system.sim;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.plan.loop.Planners;
import dev.skein.manager.volume.plan.VolumeClaimPlanner;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.LongFunction;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class CarelessRunTest {
  private static final int SEEDS = 20;

  private static Stream<String> failures(int seeds, LongFunction<CarelessRun> runs) {
    return LongStream.range(0, seeds)
        .mapToObj(seed -> SimulateCareless.findFailure(seed, runs.apply(seed)))
        .flatMap(Optional::stream);
  }

  @Test
  void noCommandOrFaultLosesDataOrGivesItASecondWriter() {
    assertThat(failures(SEEDS, CarelessRun::new)).isEmpty();
  }

  @Test
  void theOracleNoticesPlannersThatForgetWhereDataIs() {
    LongFunction<CarelessRun> withoutClaims =
        seed ->
            new CarelessRun(
                seed,
                ids ->
                    Planners.create(ids).stream()
                        .filter(planner -> !(planner instanceof VolumeClaimPlanner))
                        .toList());

    assertThat(failures(200, withoutClaims).anyMatch(it -> it.contains("missing data"))).isTrue();
  }

  @Test
  void aSeedReplaysEveryCommitExactly() {
    assertThat(trace()).hasSizeGreaterThan(50).isEqualTo(trace());
  }

  private static List<String> trace() {
    var lines = new ArrayList<String>();
    var run = new CarelessRun(1);
    run.cluster().trace(lines::add);
    run.run();
    return lines;
  }
}
