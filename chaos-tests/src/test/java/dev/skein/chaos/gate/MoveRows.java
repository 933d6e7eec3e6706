package dev.skein.chaos.gate;

import static dev.skein.chaos.gate.Expectation.DOWN;
import static dev.skein.chaos.gate.Row.CALLS_OF_THE_REPLICA;
import static dev.skein.chaos.gate.Row.row;

import dev.skein.chaos.gate.Row.Target;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/// The rows of [InterruptedMove].
final class MoveRows {
  static final List<Row> ALL =
      List.of(
          move("source", "copying", "crash"),
          move("source", "stopping", "kill"),
          move("source", "finishing", "power.cut"),
          move("source", "switching", "power.cut").lastingUntilDown(),
          move("target", "copying", "power.cut"),
          move("target", "stopping", "crash").lastingUntilDown(),
          move("target", "finishing", "kill"),
          move("target", "switching", "power.cut", "kill").inShortRun(),
          move("leader", "copying", "kill"),
          move("leader", "stopping", "crash"),
          move("leader", "finishing", "power.cut"),
          move("leader", "switching", "kill"));

  private MoveRows() {}

  /// A node dies in a phase of a volume's move, once by each of the faults.
  private static Row move(String role, String phase, String... faults) {
    var variants =
        Stream.of(faults).map(by -> Map.of("role", role, "phase", phase, "by", by)).toList();
    var leads = role.equals("leader");
    return row(
            "move: %s dies in %s".formatted(role, phase),
            InterruptedMove.FAULT.name(),
            leads ? Target.LEADER : Target.WORKER,
            200,
            1000,
            variants,
            faults.length,
            0,
            DOWN)
        .costing(leads ? 0 : CALLS_OF_THE_REPLICA);
  }
}
