package dev.skein.chaos.gate;

import static dev.skein.chaos.gate.Expectation.DOWN;
import static dev.skein.chaos.gate.Expectation.SILENCE;
import static dev.skein.chaos.gate.Expectation.UNREACHABLE;
import static dev.skein.chaos.gate.Expectation.raises;
import static dev.skein.chaos.gate.Row.PLAIN;
import static dev.skein.chaos.gate.Row.row;
import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_DISK_FILLING;
import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_NODE_SICK;
import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_SLOW_WRITES;

import dev.skein.chaos.gate.Row.Target;
import java.util.List;
import java.util.Map;

/// The rows in which a manager's disk fails, or its files are damaged.
final class DiskRows {
  static final List<Row> ALL =
      List.of(
          row("power cut of the leader", "power.cut", Target.LEADER, 500, 1500, PLAIN, 3, 1, DOWN),
          row(
              "power cut of all managers",
              "power.cut",
              Target.MANAGERS,
              200,
              500,
              PLAIN,
              2,
              0,
              SILENCE),
          row(
              "the leader's disk fails",
              "disk.fail",
              Target.LEADER,
              1500,
              3000,
              PLAIN,
              2,
              0,
              raises(PROBLEM_TYPE_NODE_SICK)),
          row(
              "the leader can't fsync",
              "disk.sync-fail",
              Target.LEADER,
              1500,
              3000,
              PLAIN,
              2,
              1,
              DOWN),
          row(
              "the leader's disk is full",
              "disk.full",
              Target.LEADER,
              2000,
              4000,
              PLAIN,
              2,
              0,
              raises(PROBLEM_TYPE_DISK_FILLING)),
          row(
              "the leader's disk hangs",
              "disk.freeze",
              Target.LEADER,
              3000,
              8000,
              PLAIN,
              3,
              1,
              UNREACHABLE),
          row(
              "the leader's disk stutters",
              "disk.slow",
              Target.LEADER,
              2000,
              4000,
              List.of(Map.of(), Map.of("ms", "500")),
              2,
              0,
              raises(PROBLEM_TYPE_SLOW_WRITES).of(".*")),
          row("a torn log", "log.torn", Target.FOLLOWER, 500, 1000, PLAIN, 2, 0, DOWN.orMended()),
          row(
              "a flipped bit in a log",
              "log.flip",
              Target.FOLLOWER,
              500,
              1000,
              PLAIN,
              2,
              0,
              DOWN.orMended()),
          row(
              "a flipped bit in a snapshot",
              "snapshot.flip",
              Target.FOLLOWER,
              500,
              1000,
              PLAIN,
              2,
              0,
              DOWN));

  private DiskRows() {}
}
