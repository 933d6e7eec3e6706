package dev.skein.chaos.gate;

import static dev.skein.chaos.gate.Expectation.DOWN;
import static dev.skein.chaos.gate.Expectation.UNREACHABLE;
import static dev.skein.chaos.gate.Expectation.nothing;
import static dev.skein.chaos.gate.Expectation.raises;
import static dev.skein.chaos.gate.Row.PLAIN;
import static dev.skein.chaos.gate.Row.row;
import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_MANAGER_UNREACHABLE;
import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_NODE_DOWN;
import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_PORT_REFUSES;
import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_SLOW_WRITES;

import dev.skein.chaos.gate.Expectation.Raises;
import dev.skein.chaos.gate.Row.Target;
import java.util.List;
import java.util.Map;

/// The rows in which the network between the nodes is cut, lossy or slow.
final class NetworkRows {
  /// A call to a replica that is half a second away takes several round trips. One call from each
  /// other node may exceed the probe's timeout.
  private static final int CALLS_TOO_SLOW = 5;

  /// A leader with a bad network either leads slowly, or is replaced. Then it is hardly heard, or
  /// its mesh reaches no replica in time.
  private static final Raises SLOW_OR_LOST =
      raises(
              PROBLEM_TYPE_SLOW_WRITES,
              PROBLEM_TYPE_MANAGER_UNREACHABLE,
              PROBLEM_TYPE_NODE_DOWN,
              PROBLEM_TYPE_PORT_REFUSES)
          .of(".*");

  static final List<Row> ALL =
      List.of(
          row("cut off the leader", "partition", Target.LEADER, 1500, 4000, PLAIN, 4, 1, DOWN),
          row("cut off a follower", "partition", Target.FOLLOWER, 1000, 3000, PLAIN, 2, 0, DOWN),
          row("leader hears nobody", "partition.in", Target.LEADER, 1500, 4000, PLAIN, 3, 0, DOWN),
          row(
              "nobody hears the leader",
              "partition.out",
              Target.LEADER,
              1500,
              4000,
              PLAIN,
              3,
              0,
              DOWN),
          row(
              "leader and one follower cut",
              "partition",
              Target.LEADER,
              2000,
              4000,
              List.of(Map.of("peers", "m1"), Map.of("peers", "m2"), Map.of("peers", "m3")),
              3,
              0,
              UNREACHABLE.of("m.")),
          row(
              "reset the leader's connections",
              "reset",
              Target.LEADER,
              500,
              2000,
              PLAIN,
              2,
              0,
              DOWN),
          row(
              "the leader loses packets",
              "loss",
              Target.LEADER,
              2000,
              5000,
              List.of(Map.of("percent", "5"), Map.of("percent", "20"), Map.of("percent", "50")),
              3,
              1,
              SLOW_OR_LOST),
          row(
              "the leader's network is slow",
              "rate",
              Target.LEADER,
              2000,
              4000,
              List.of(Map.of(), Map.of("kbit", "100"), Map.of("kbit", "10")),
              2,
              0,
              SLOW_OR_LOST),
          row(
              "the leader is far away",
              "delay",
              Target.LEADER,
              3000,
              5000,
              List.of(Map.of("ms", "20", "jitter", "10")),
              2,
              1,
              nothing("20 ms delay no write noticeably")),
          row(
              "the leader is very far away",
              "delay",
              Target.LEADER,
              3000,
              5000,
              List.of(Map.of("ms", "100"), Map.of("ms", "500")),
              2,
              0,
              SLOW_OR_LOST.orMended()),
          row(
                  "a worker is far away",
                  "delay",
                  Target.WORKER,
                  3000,
                  5000,
                  List.of(Map.of("ms", "500", "jitter", "100")),
                  1,
                  0,
                  nothing("its heartbeats arrive in time, and its replica answers"))
              .costingInEachHold(CALLS_TOO_SLOW));

  private NetworkRows() {}
}
