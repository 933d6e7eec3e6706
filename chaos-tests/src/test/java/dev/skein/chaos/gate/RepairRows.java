package dev.skein.chaos.gate;

import static dev.skein.chaos.gate.Expectation.nothing;
import static dev.skein.chaos.gate.Row.PLAIN;
import static dev.skein.chaos.gate.Row.row;

import dev.skein.chaos.gate.Expectation.Nothing;
import dev.skein.chaos.gate.Row.Target;
import java.util.List;

/// The rows that damage a node's overlay networks or mesh, which its daemon must repair.
final class RepairRows {
  private static final Nothing REPAIRED = nothing("the daemon repairs it within seconds");

  static final List<Row> ALL =
      List.of(
          row(
              "a bridge is removed",
              "overlay.bridge",
              Target.FOLLOWER,
              0,
              0,
              PLAIN,
              2,
              0,
              REPAIRED),
          row("wrong FDB entries", "overlay.fdb", Target.FOLLOWER, 0, 0, PLAIN, 2, 0, REPAIRED),
          row(
              "kill while connecting a task",
              "overlay.kill",
              Target.FOLLOWER,
              0,
              0,
              PLAIN,
              3,
              0,
              nothing("the daemon is back within seconds")),
          row(
              "the mesh's table is flushed",
              "mesh.flush",
              Target.FOLLOWER,
              500,
              1000,
              PLAIN,
              2,
              0,
              REPAIRED));

  private RepairRows() {}
}
