package dev.skein.system.sim;

import java.util.List;

/// Known bugs of standbys, each built into the simulated nodes' way of performing what the real
/// state machines ask for. The simulator must notice every one.
@SuppressWarnings("ImmutableEnumChecker") // List.of is immutable.
enum StandbyMutation {
  A_TAKEOVER_DOES_NOT_WAIT_FOR_THE_LEASE(StandbyInvariant.TWO_COPIES),
  A_STANDBY_GOES_ON_PROMISING(StandbyInvariant.TWO_COPIES),
  AN_OLD_LEADER_GRANTS_WITHOUT_A_QUORUM(StandbyInvariant.TWO_COPIES),
  THE_WATCHDOG_DIES_WITH_ITS_DAEMON(StandbyInvariant.TWO_COPIES),
  A_TAKEOVER_FORGETS_THE_LONG_LEASE(StandbyInvariant.TWO_COPIES),
  /// Its tasks are fenced when it learns of the lease, if they have not outlived it.
  A_NEW_OWNER_TAKES_NO_LEASE(StandbyInvariant.TWO_COPIES, StandbyInvariant.NEEDLESS_FENCE),
  A_ROUND_FREEZES_NO_TASK(StandbyInvariant.MIXED),
  /// The standby then has the round in some of its volumes, or in none.
  AN_INTERRUPTED_ROUND_IS_NOT_APPLIED_AGAIN(StandbyInvariant.MIXED, StandbyInvariant.STALE),
  ONLY_THE_LEADER_RENEWS(StandbyInvariant.NEEDLESS_FENCE);

  /// The violation's message has one of these.
  final List<String> noticedAs;

  StandbyMutation(String... noticedAs) {
    this.noticedAs = List.of(noticedAs);
  }
}
