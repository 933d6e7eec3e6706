package dev.skein.chaos.gate;

import static dev.skein.chaos.gate.Expectation.DOWN;
import static dev.skein.chaos.gate.Expectation.nothing;
import static dev.skein.chaos.gate.Row.row;
import static dev.skein.chaos.gate.SlowFollowerFaults.KILL;
import static dev.skein.chaos.gate.SlowFollowerFaults.LEAD;
import static dev.skein.chaos.gate.SlowFollowerFaults.PARTITION;
import static dev.skein.chaos.gate.SlowFollowerFaults.RESET;

import dev.skein.chaos.gate.Row.Target;
import java.util.List;
import java.util.Map;

/// The rows in which a follower's disk is slow while the network fails or the leader changes. A
/// row's target is the node of that second fault, so requests through the slow follower count.
final class SlowFollowerRows {
  private static final List<Map<String, String>> STALLS =
      List.of(Map.of("ms", "600"), Map.of("ms", "200"));

  static final List<Row> ALL =
      List.of(
          row(
              "slow follower: cut off the other follower",
              PARTITION.name(),
              Target.FOLLOWER,
              2000,
              4000,
              STALLS,
              2,
              0,
              DOWN),
          row(
              "slow follower: cut off the leader",
              PARTITION.name(),
              Target.LEADER,
              2000,
              4000,
              STALLS,
              2,
              1,
              DOWN),
          row(
              "slow follower: reset the leader's connections",
              RESET.name(),
              Target.LEADER,
              500,
              2000,
              STALLS,
              2,
              0,
              DOWN),
          row(
              "slow follower: kill the leader",
              KILL.name(),
              Target.LEADER,
              800,
              1500,
              STALLS,
              2,
              0,
              DOWN),
          row(
              "slow follower: hand over leadership",
              LEAD.name(),
              Target.FOLLOWER,
              500,
              500,
              STALLS,
              2,
              0,
              nothing("a hand-over is planned, and the quorum does not need the slow follower")));

  private SlowFollowerRows() {}
}
