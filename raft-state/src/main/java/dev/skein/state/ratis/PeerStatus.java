package dev.skein.state.ratis;

import org.jspecify.annotations.Nullable;

/// One member as this node sees it.
///
/// @param member the member
/// @param leader whether it leads
/// @param silentMillis time since its last answer; 0 for this node itself, `null` if unknown. A
///   leader knows it for members that have answered it, and for all once it has led for
///   [RaftLimits#REACHABLE_WITHIN]; a follower only for the leader
/// @param matchIndex last entry known to be stored there, `null` unless this node leads
public record PeerStatus(
    RaftMember member, boolean leader, @Nullable Long silentMillis, @Nullable Long matchIndex) {
  /// Whether it answered recently; `null` if unknown.
  public @Nullable Boolean reachable() {
    return silentMillis == null ? null : silentMillis <= RaftLimits.REACHABLE_WITHIN.toMillis();
  }
}
