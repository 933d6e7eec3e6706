package dev.skein.chaos.gate;

import java.util.Locale;

/// The moments at which [InterruptedStandby] hits a node.
enum StandbyPhase {
  /// The owner sends what has changed, while its task runs.
  LIVE_PASS,
  /// The task is frozen.
  FREEZE,
  /// The task runs again, and the owner sends what it has set aside during the freeze.
  TRANSFER,
  /// The standby's node has received the round, and makes it durable.
  COMMIT,
  /// The round counts, and the standby's node writes it into its copy.
  APPLY,
  /// A failover waits for the end of the owner's lease.
  WAIT,
  /// A failover has changed the volume's owner, and the new owner puts its copy in place.
  SWITCH,
  /// A move to the standby's node has stopped the task, and sends the rest.
  LAST_ROUND;

  String word() {
    return name().toLowerCase(Locale.ROOT).replace('_', '-');
  }

  static StandbyPhase of(String word) {
    return valueOf(word.toUpperCase(Locale.ROOT).replace('-', '_'));
  }
}
