package dev.skein.manager.problem.state;

import static dev.skein.proto.v1.Condition.CONDITION_CHANGING;
import static dev.skein.proto.v1.Condition.CONDITION_DEGRADED;
import static dev.skein.proto.v1.Condition.CONDITION_FAILING;
import static dev.skein.proto.v1.Condition.CONDITION_HEALTHY;
import static dev.skein.proto.v1.Condition.CONDITION_IDLE;
import static dev.skein.proto.v1.Condition.CONDITION_UNSPECIFIED;

import dev.skein.proto.v1.Condition;
import dev.skein.proto.v1.Tally;
import java.util.Arrays;

/// Counts and orders conditions.
public final class ConditionCounts {
  private final int[] counts = new int[Condition.values().length];

  public void add(Condition condition) {
    counts[condition.getNumber()]++;
  }

  public int count(Condition condition) {
    return counts[condition.getNumber()];
  }

  public Tally tally() {
    return Tally.newBuilder()
        .setTotal(Arrays.stream(counts).sum())
        .setHealthy(count(CONDITION_HEALTHY))
        .setChanging(count(CONDITION_CHANGING))
        .setDegraded(count(CONDITION_DEGRADED))
        .setFailing(count(CONDITION_FAILING))
        .setIdle(count(CONDITION_IDLE))
        .build();
  }

  public static boolean isBad(Condition condition) {
    return condition == CONDITION_FAILING || condition == CONDITION_DEGRADED;
  }

  /// Returns a condition's rank. The worst condition has the lowest rank.
  public static int rank(Condition condition) {
    return switch (condition) {
      case CONDITION_FAILING -> 0;
      case CONDITION_DEGRADED -> 1;
      case CONDITION_CHANGING -> 2;
      case CONDITION_HEALTHY -> 3;
      case CONDITION_IDLE, CONDITION_UNSPECIFIED, UNRECOGNIZED -> 4;
    };
  }
}
