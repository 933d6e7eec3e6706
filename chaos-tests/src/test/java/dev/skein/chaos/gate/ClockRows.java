package dev.skein.chaos.gate;

import static dev.skein.chaos.gate.Expectation.raises;
import static dev.skein.chaos.gate.Row.PLAIN;
import static dev.skein.chaos.gate.Row.row;
import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_CLOCK_WRONG;

import dev.skein.chaos.gate.Expectation.Raises;
import dev.skein.chaos.gate.Row.Target;
import java.util.List;
import java.util.Map;

/// The rows in which a node's wall clock is wrong.
final class ClockRows {
  private static final Raises CLOCK = raises(PROBLEM_TYPE_CLOCK_WRONG);

  static final List<Row> ALL =
      List.of(
          row(
              "the leader's clock is wrong",
              "clock.offset",
              Target.LEADER,
              2000,
              4000,
              List.of(
                  Map.of("by", "+30s"),
                  Map.of("by", "-30s"),
                  Map.of("by", "+1h"),
                  Map.of("by", "-1h")),
              4,
              1,
              CLOCK),
          row(
              "the leader's clock jumps",
              "clock.jump",
              Target.LEADER,
              7000,
              9000,
              PLAIN,
              2,
              0,
              CLOCK.of(".*")),
          row(
              "a worker's clock jumps",
              "clock.jump",
              Target.WORKER,
              7000,
              9000,
              PLAIN,
              2,
              0,
              CLOCK));

  private ClockRows() {}
}
