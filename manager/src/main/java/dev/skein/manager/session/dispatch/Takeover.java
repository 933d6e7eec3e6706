package dev.skein.manager.session.dispatch;

import dev.skein.proto.v1.Node;

/// What a new leader knows of the time before its election.
///
/// @param standstill whether the cluster had no leader for long, or has just started
/// @param formerLeader the Raft id of the manager that led until a moment ago, or empty
public record Takeover(boolean standstill, String formerLeader) {

  boolean isFrom(Node node) {
    return !standstill
        && !formerLeader.isEmpty()
        && node.getManagerStatus().getRaftId().equals(formerLeader);
  }
}
