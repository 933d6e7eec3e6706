package dev.skein.chaos.drill;

import dev.skein.chaos.fault.Fault;
import dev.skein.chaos.fault.FaultCatalogue;
import java.time.Duration;

/// The faults of a drill, in the order in which a node gets them.
enum DrillFault {
  TASK_KILL("task.kill", Duration.ZERO),
  /// A hiccup, just long enough for the node to count as down.
  STALL("pause", Duration.ofSeconds(4)),
  CUT("partition", Duration.ofSeconds(8)),
  DRAIN("drain", DrillFault.HOLD_MAX_SECONDS),
  CRASH("crash", DrillFault.HOLD_MAX_SECONDS);

  /// The time that a stack gets to do without a node, if no replacement is under way. It covers a
  /// failover, and a message to a channel with the default delay.
  static final Duration HOLD = Duration.ofSeconds(40);

  /// The same while a replacement starts. It is below the default of `guard.deadman`.
  private static final int HOLD_MAX_SECONDS = 110;

  private final String word;
  private final Duration lasts;

  DrillFault(String word, Duration lasts) {
    this.word = word;
    this.lasts = lasts;
  }

  DrillFault(String word, int seconds) {
    this(word, Duration.ofSeconds(seconds));
  }

  Fault fault() {
    return FaultCatalogue.find(word).orElseThrow();
  }

  /// The fault's longest duration.
  Duration lasts() {
    return lasts;
  }

  /// Whether the node stays away until the stack does without it.
  boolean isHeld() {
    return this == DRAIN || this == CRASH;
  }
}
