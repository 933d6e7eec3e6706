package dev.skein.manager.problem.state;

import dev.skein.proto.v1.NodeStats;
import dev.skein.state.ClusterState;
import dev.skein.state.ratis.PeerStatus;
import java.time.Instant;
import java.util.List;
import java.util.Map;

/// All from which the leader derives the problems.
///
/// @param stats the nodes' fresh reports, by node id
/// @param peers the members of the Raft group
public record Observation(
    ClusterState state, Map<String, NodeStats> stats, List<PeerStatus> peers, Instant now) {}
