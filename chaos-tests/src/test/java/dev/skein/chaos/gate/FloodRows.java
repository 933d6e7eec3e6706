package dev.skein.chaos.gate;

import static dev.skein.chaos.gate.Expectation.nothing;
import static dev.skein.chaos.gate.Expectation.raises;
import static dev.skein.chaos.gate.Row.CALLS_OF_THE_REPLICA;
import static dev.skein.chaos.gate.Row.PLAIN;
import static dev.skein.chaos.gate.Row.row;
import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_PORT_REFUSES;

import dev.skein.chaos.gate.Row.Target;
import java.util.List;
import java.util.Map;

/// The rows in which clients or a worker try to use up the managers' resources.
final class FloodRows {
  static final List<Row> ALL =
      List.of(
          row(
              "the leader's files are used up",
              "mesh.full",
              Target.LEADER,
              4000,
              6000,
              List.of(Map.of("port", Integer.toString(Services.CROWDED_PORT))),
              2,
              1,
              raises(PROBLEM_TYPE_PORT_REFUSES).of(Services.CROWDED)),
          row(
                  "a worker is hostile",
                  "hostile",
                  Target.WORKER,
                  6000,
                  8000,
                  PLAIN,
                  2,
                  1,
                  nothing("only the node itself and its replicas may suffer")
                      .besides(".*/NODE|" + WorkerRows.HOMELESS))
              .costing(CALLS_OF_THE_REPLICA));

  private FloodRows() {}
}
