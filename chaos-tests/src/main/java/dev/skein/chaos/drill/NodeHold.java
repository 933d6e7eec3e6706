package dev.skein.chaos.drill;

import java.time.Duration;
import java.util.function.BooleanSupplier;

/// Decides when a drill has kept a node away for long enough. Reads no clock.
final class NodeHold {
  /// By then the managers have noticed a dead node, and have placed what can be placed.
  private static final Duration SETTLED = Duration.ofSeconds(10);

  private final boolean hadTasks;
  private Duration lastUp = Duration.ZERO;

  /// @param hadTasks whether the node ran one of the stack's tasks
  NodeHold(boolean hadTasks) {
    this.hadTasks = hadTasks;
  }

  /// Whether this observation decides the row.
  ///
  /// @param held the time since the fault began
  /// @param quiet how long one failed request troubles the probes
  /// @param isUnderWay whether a task starts or a volume moves
  boolean isEnough(NodeAbsence absence, Duration held, Duration quiet, BooleanSupplier isUnderWay) {
    if (!absence.isDown()) {
      lastUp = held;
    } else if (held.minus(lastUp).compareTo(SETTLED.plus(quiet)) < 0) {
      // A stack that has just worked without the node may only have failed one request.
      return false;
    }
    var enough =
        switch (absence.cover()) {
          case FULL -> hadTasks ? quiet : SETTLED;
          case PARTIAL -> SETTLED;
          case NONE -> DrillFault.HOLD;
        };
    return held.compareTo(enough) >= 0
        && (absence.cover() == NodeAbsence.Cover.FULL || !isUnderWay.getAsBoolean());
  }
}
