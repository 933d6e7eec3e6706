package dev.skein.system.sim;

/// Known bugs of standbys, each built into the simulated nodes' way of performing what the real
/// state machines ask for. The simulator must notice every one.
enum StandbyMutation {
  A_TAKEOVER_DOES_NOT_WAIT_FOR_THE_LEASE(StandbyInvariant.TWO_COPIES),
  A_STANDBY_GOES_ON_PROMISING(StandbyInvariant.TWO_COPIES),
  AN_OLD_LEADER_GRANTS_WITHOUT_A_QUORUM(StandbyInvariant.TWO_COPIES),
  THE_WATCHDOG_DIES_WITH_ITS_DAEMON(StandbyInvariant.TWO_COPIES),
  A_ROUND_FREEZES_NO_TASK(StandbyInvariant.MIXED),
  AN_INTERRUPTED_ROUND_IS_NOT_APPLIED_AGAIN(StandbyInvariant.MIXED),
  ONLY_THE_LEADER_RENEWS(StandbyInvariant.NEEDLESS_FENCE);

  /// A part of the violation's message.
  final String noticedAs;

  StandbyMutation(String noticedAs) {
    this.noticedAs = noticedAs;
  }
}
