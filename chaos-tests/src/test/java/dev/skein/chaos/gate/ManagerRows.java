package dev.skein.chaos.gate;

import static dev.skein.chaos.gate.Expectation.nothing;
import static dev.skein.chaos.gate.Expectation.raises;
import static dev.skein.chaos.gate.Row.PLAIN;
import static dev.skein.chaos.gate.Row.row;
import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_TWO_MANAGERS;

import dev.skein.chaos.gate.Row.Target;
import java.util.List;
import java.util.Map;

/// The rows that change a manager's role or build on purpose.
final class ManagerRows {
  static final List<Row> ALL =
      List.of(
          row(
              "demote and promote",
              "demote",
              Target.FOLLOWER,
              500,
              1500,
              PLAIN,
              4,
              1,
              raises(PROBLEM_TYPE_TWO_MANAGERS).of("quorum")),
          row(
              "hand over leadership",
              "lead",
              Target.FOLLOWER,
              500,
              500,
              PLAIN,
              12,
              1,
              nothing("a hand-over is planned")));

  private ManagerRows() {}

  /// The row for upgrades of single followers to another build and back.
  static Row upgrade(String launcher) {
    return row(
        "another build",
        "upgrade",
        Target.FOLLOWER,
        1000,
        2000,
        List.of(Map.of("to", launcher)),
        3,
        1,
        nothing("the daemon is back within seconds"));
  }
}
