package dev.skein.chaos.gate;

import static dev.skein.chaos.gate.Expectation.DOWN;
import static dev.skein.chaos.gate.Expectation.SILENCE;
import static dev.skein.chaos.gate.Row.CALLS_OF_THE_REPLICA;
import static dev.skein.chaos.gate.Row.PLAIN;
import static dev.skein.chaos.gate.Row.row;

import dev.skein.chaos.gate.Row.Target;
import java.util.List;

/// The rows in which a daemon dies or is paused.
final class DaemonRows {
  static final List<Row> ALL =
      List.of(
          row("kill the leader", "kill", Target.LEADER, 800, 1500, PLAIN, 14, 1, DOWN),
          row("kill a follower", "kill", Target.FOLLOWER, 500, 1500, PLAIN, 6, 0, DOWN),
          row("kill all managers", "kill", Target.MANAGERS, 200, 500, PLAIN, 2, 0, SILENCE),
          row(
                  "crash a worker",
                  "crash",
                  Target.WORKER,
                  4000,
                  5000,
                  PLAIN,
                  2,
                  1,
                  DOWN.inOneMessage())
              .costing(CALLS_OF_THE_REPLICA),
          row("pause the leader", "pause", Target.LEADER, 300, 5000, PLAIN, 8, 1, DOWN));

  private DaemonRows() {}
}
