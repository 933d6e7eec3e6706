package dev.skein.chaos.drill;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.chaos.drill.NodeAbsence.Cover;
import java.time.Duration;
import java.util.List;
import java.util.function.IntPredicate;
import org.junit.jupiter.api.Test;

class NodeHoldTest {
  private record End(int second, boolean isDown) {}

  /// Observes each second a stack in which one service has no task.
  private static End hold(IntPredicate isDownAt) {
    var hold = new NodeHold(true);
    for (var second = 1; ; second++) {
      var absence = new NodeAbsence(Cover.NONE, List.of("etcd2"), isDownAt.test(second));
      if (hold.isEnough(absence, Duration.ofSeconds(second), Duration.ofSeconds(2), () -> false)) {
        return new End(second, absence.isDown());
      }
    }
  }

  @Test
  void aSteadyStateDecidesAtTheUsualTime() {
    assertThat(hold(_ -> true)).isEqualTo(new End(40, true));
    assertThat(hold(_ -> false)).isEqualTo(new End(40, false));
  }

  @Test
  void aFailedRequestAtTheEndDoesNotMeanThatTheStackNeedsTheNode() {
    assertThat(hold(second -> second >= 39 && second <= 42)).isEqualTo(new End(43, false));
  }

  @Test
  void aStackThatGoesDownLateIsDown() {
    assertThat(hold(second -> second >= 39)).isEqualTo(new End(50, true));
  }
}
