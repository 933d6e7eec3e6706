package dev.skein.chaos.gate;

import static dev.skein.chaos.gate.Expectation.raises;
import static dev.skein.chaos.gate.Row.PLAIN;
import static dev.skein.chaos.gate.Row.row;
import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_REPLICAS_FAILING;
import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_RUNTIME_DOWN;

import dev.skein.chaos.gate.Expectation.Raises;
import dev.skein.chaos.gate.Row.Target;
import java.util.List;

/// The rows in which containerd, a shim or the pull of an image fails.
final class ContainerRows {
  private static final Raises WITNESS = raises(PROBLEM_TYPE_REPLICAS_FAILING).of("witness-.*");

  static final List<Row> ALL =
      List.of(
          row(
              "kill containerd",
              "containerd.kill",
              Target.WORKER,
              500,
              1500,
              PLAIN,
              2,
              1,
              raises(PROBLEM_TYPE_RUNTIME_DOWN)),
          row("kill a shim", "shim.kill", Target.WORKER, 500, 1500, PLAIN, 2, 0, WITNESS),
          row(
              "the registry is gone",
              "registry.gone",
              Target.WORKER,
              500,
              1500,
              PLAIN,
              2,
              0,
              WITNESS),
          row(
              "the disk fills during a pull",
              "pull.disk-full",
              Target.WORKER,
              500,
              1500,
              PLAIN,
              2,
              0,
              WITNESS));

  private ContainerRows() {}
}
