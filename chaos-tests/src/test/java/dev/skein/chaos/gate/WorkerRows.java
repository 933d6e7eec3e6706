package dev.skein.chaos.gate;

import static dev.skein.chaos.gate.Expectation.DOWN;
import static dev.skein.chaos.gate.Expectation.nothing;
import static dev.skein.chaos.gate.Expectation.raises;
import static dev.skein.chaos.gate.Row.CALLS_OF_THE_REPLICA;
import static dev.skein.chaos.gate.Row.PLAIN;
import static dev.skein.chaos.gate.Row.row;
import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_REPLICAS_FAILING;

import dev.skein.chaos.gate.Expectation.Nothing;
import dev.skein.chaos.gate.Row.Target;
import java.util.List;

/// The rows in which a worker loses its replicas while its daemon runs.
final class WorkerRows {
  /// A replica that hangs takes calls without answering, until two health checks have failed. Each
  /// of the five other nodes may lose two calls meanwhile: callers with kept connections stay with
  /// the other replica, so new connections go to the hanging one.
  private static final int CALLS_UNTIL_UNHEALTHY = 10;

  /// These services allow one replica on each worker, so no other node takes a worker's replica.
  static final String HOMELESS =
      "replicas-failing/(%s|%s)".formatted(Services.PUBLISHED, FrontDoor.SERVICE);

  static final Nothing DRAINED = nothing("a drain is planned").besides(HOMELESS);

  static final List<Row> ALL =
      List.of(
          row("drain a worker", "drain", Target.WORKER, 5000, 7000, PLAIN, 3, 0, DRAINED),
          row("cut off a worker", "partition", Target.WORKER, 4000, 6000, PLAIN, 3, 1, DOWN)
              .costing(CALLS_OF_THE_REPLICA),
          row(
                  "kill a task",
                  "task.kill",
                  Target.WORKER,
                  0,
                  0,
                  PLAIN,
                  2,
                  0,
                  nothing("a first crash is an accident, and the task is replaced")
                      .withHealthyTasks())
              .costing(CALLS_OF_THE_REPLICA),
          row(
                  "a worker's tasks hang",
                  HangingTasks.FAULT.name(),
                  Target.WORKER,
                  5000,
                  7000,
                  PLAIN,
                  2,
                  1,
                  raises(PROBLEM_TYPE_REPLICAS_FAILING).of(HangingTasks.SERVICE))
              .costing(CALLS_UNTIL_UNHEALTHY));

  private WorkerRows() {}
}
