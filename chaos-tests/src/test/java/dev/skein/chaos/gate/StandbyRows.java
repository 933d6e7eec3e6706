package dev.skein.chaos.gate;

import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_NODE_DOWN;

import dev.skein.chaos.gate.Row.Target;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/// The rows of [InterruptedStandby]. Each takes about a minute, so a full run has only its checked
/// injection, and the short run has none.
final class StandbyRows {
  /// The owner and the standby's node each lose a replica of the published service, and with it at
  /// most one call from each manager. Either node may fail twice.
  private static final int CALLS_OF_TWO_REPLICAS = 12;

  private static final Map<String, String> FAULTS =
      Map.of("power.cut", "off", "pause", "paused", "partition", "cut off");

  private StandbyRows() {}

  static List<Row> all() {
    var rows = new ArrayList<Row>();
    for (var phase : StandbyPhase.values()) {
      for (var role : List.of("owner", "standby", "leader")) {
        for (var by : FAULTS.keySet().stream().sorted().toList()) {
          var name = "%s %s in %s".formatted(role, FAULTS.get(by), phase.word());
          rows.add(row(name, role, phase, by, "true"));
        }
      }
    }
    for (var phase : List.of(StandbyPhase.LIVE_PASS, StandbyPhase.FREEZE)) {
      rows.add(row("owner's daemon dead in " + phase.word(), "owner", phase, "kill", "true"));
    }
    for (var clocks : List.of("ahead", "behind", "jumping")) {
      rows.add(
          row("owner's clock " + clocks, "owner", StandbyPhase.LIVE_PASS, "partition", clocks));
    }
    rows.add(row("all managers dead", "managers", StandbyPhase.LIVE_PASS, "kill", "true"));
    return rows;
  }

  static boolean includes(Row row) {
    return row.fault().equals(InterruptedStandby.NAME);
  }

  private static Row row(String name, String role, StandbyPhase phase, String by, String clocks) {
    var target =
        switch (role) {
          case "leader" -> Target.LEADER;
          case "managers" -> Target.MANAGERS;
          default -> Target.WORKER;
        };
    return new Row(
        "standby: " + name,
        InterruptedStandby.NAME,
        target,
        Duration.ZERO,
        Duration.ZERO,
        List.of(Map.of("role", role, "phase", phase.word(), "by", by, "clocks", clocks)),
        0,
        0,
        target == Target.MANAGERS ? 0 : CALLS_OF_TWO_REPLICAS,
        false,
        false,
        target == Target.MANAGERS
            ? new Expectation.Silence()
            : Expectation.raises(PROBLEM_TYPE_NODE_DOWN));
  }
}
