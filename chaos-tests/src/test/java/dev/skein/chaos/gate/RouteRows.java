package dev.skein.chaos.gate;

import static dev.skein.chaos.gate.Expectation.DOWN;
import static dev.skein.chaos.gate.Expectation.nothing;
import static dev.skein.chaos.gate.Expectation.raises;
import static dev.skein.chaos.gate.Row.PLAIN;
import static dev.skein.chaos.gate.Row.row;
import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_PROXY_DOWN;

import dev.skein.chaos.gate.Expectation.Nothing;
import dev.skein.chaos.gate.Row.Target;
import java.util.List;

/// The rows whose clients call the route of [FrontDoor].
final class RouteRows {
  /// A proxy that dies takes its connections along: each of its node's two callers has one.
  private static final int CALLS_OF_THE_PROXY = 1;

  /// Without a proxy, a caller loses its connection, and then one call in each 15 s. After the
  /// fault, the daemon's pause before the next start may cost further calls.
  private static final int CALLS_WITHOUT_A_PROXY = 3;

  private static final Nothing NEW_PROXY = nothing("a new proxy serves within seconds");

  static final List<Row> ALL =
      List.of(
          row("HTTPS: kill the leader", "kill", Target.LEADER, 800, 1500, PLAIN, 3, 0, DOWN)
              .overHttps(),
          row(
                  "HTTPS: a rolling update",
                  "route.update",
                  Target.WORKER,
                  0,
                  0,
                  PLAIN,
                  2,
                  1,
                  nothing("an update is planned"))
              .overHttps(),
          row(
                  "HTTPS: drain a worker",
                  "drain",
                  Target.WORKER,
                  5000,
                  7000,
                  PLAIN,
                  2,
                  0,
                  WorkerRows.DRAINED)
              .overHttps(),
          row(
                  "HTTPS: flood the leader",
                  "route.flood",
                  Target.LEADER,
                  4000,
                  6000,
                  PLAIN,
                  2,
                  0,
                  nothing("other clients are served"))
              .overHttps(),
          row("HTTPS: kill a proxy", "proxy.kill", Target.WORKER, 500, 1000, PLAIN, 3, 1, NEW_PROXY)
              .overHttps()
              .costing(CALLS_OF_THE_PROXY),
          row(
                  "HTTPS: kill a proxy under load",
                  "proxy.kill-busy",
                  Target.WORKER,
                  0,
                  0,
                  PLAIN,
                  2,
                  1,
                  NEW_PROXY)
              .overHttps()
              .costing(CALLS_OF_THE_PROXY),
          row(
                  "HTTPS: every new proxy is killed",
                  "proxy.kill-all",
                  Target.WORKER,
                  5000,
                  10_000,
                  PLAIN,
                  1,
                  0,
                  raises(PROBLEM_TYPE_PROXY_DOWN))
              .overHttps()
              .costingInEachHold(CALLS_WITHOUT_A_PROXY));

  private RouteRows() {}
}
