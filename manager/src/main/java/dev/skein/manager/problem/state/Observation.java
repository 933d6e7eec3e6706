package dev.skein.manager.problem.state;

import dev.skein.manager.route.state.RouteAnswers;
import dev.skein.model.node.NodeStates;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeStats;
import dev.skein.proto.v1.VolumeProgress;
import dev.skein.state.ClusterState;
import dev.skein.state.ratis.PeerStatus;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import java.util.stream.Stream;

/// All from which the leader derives the problems.
///
/// @param stats the nodes' fresh reports, by node id
/// @param peers the members of the Raft group
/// @param progress of the jobs on volumes, by their ids; may block for a second
public record Observation(
    ClusterState state,
    Map<String, NodeStats> stats,
    List<PeerStatus> peers,
    RouteAnswers answers,
    Supplier<Map<String, VolumeProgress>> progress,
    Instant now) {

  /// An observation without counts of the routes' answers, and without the jobs' progress.
  public Observation(
      ClusterState state, Map<String, NodeStats> stats, List<PeerStatus> peers, Instant now) {
    this(state, stats, peers, RouteAnswers.NONE, Map::of, now);
  }

  public boolean leads(Node node) {
    return peers(node).anyMatch(PeerStatus::leader);
  }

  /// Whether the node is a manager that does not answer the leader, and has announced no restart.
  public boolean isUnreachable(Node node) {
    return !NodeStates.isRestarting(node)
        && peers(node).anyMatch(peer -> Boolean.FALSE.equals(peer.reachable()));
  }

  private Stream<PeerStatus> peers(Node node) {
    var raftId = node.getManagerStatus().getRaftId();
    return peers.stream().filter(peer -> peer.member().id().equals(raftId));
  }
}
