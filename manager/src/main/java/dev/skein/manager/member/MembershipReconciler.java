package dev.skein.manager.member;

import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.ManagerStatus;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeRole;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterStore;
import dev.skein.state.Kinds;
import dev.skein.state.StoreException;
import dev.skein.state.StoreException.ConflictException;
import dev.skein.state.ratis.RaftMember;
import dev.skein.state.ratis.node.RaftNode;
import java.time.InstantSource;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/// Keeps the Raft group and the managers in the replicated state consistent. Works only on the
/// leader. Every step can be repeated, so that a new leader finishes interrupted work.
public final class MembershipReconciler {

  /// Maximum attempts to update a node that changes meanwhile.
  private static final int ATTEMPTS_MAX = 10;

  private static final int PROBLEM_CHARS_MAX = 1_000;

  private final ClusterStore store;
  private final RaftNode raft;
  private final InstantSource clock;
  private final Executor executor;

  /// Raft ids of the members that are being admitted.
  private final Set<String> arriving = ConcurrentHashMap.newKeySet();

  /// @param executor runs blocking work
  public MembershipReconciler(
      ClusterStore store, RaftNode raft, InstantSource clock, Executor executor) {
    this.store = store;
    this.raft = raft;
    this.clock = clock;
    this.executor = executor;
  }

  /// Adds a node to the Raft group and records it in the state. A node that returns with an empty
  /// disk has a new Raft id, and replaces its old member.
  ///
  /// @param addr `host:port` of its RPC server
  public CompletableFuture<Void> admit(String nodeId, String addr, RaftMember member) {
    return run(() -> {
      if (!arriving.add(member.id())) {
        // The end of this request would let #stray remove the member before it has its node.
        throw new StoreException.UnavailableException(
            "this node is being added to the managers already; wait", null);
      }
      try {
        add(nodeId, addr, member);
      } finally {
        arriving.remove(member.id());
      }
    });
  }

  private void add(String nodeId, String addr, RaftMember member) {
    var node = store.state().node(nodeId);
    var former = node == null ? "" : node.getManagerStatus().getRaftId();
    if (!former.isEmpty() && !former.equals(member.id())) {
      removeFromGroup(former);
    }
    if (!isMember(member.id())) {
      raft.addPeer(member).join();
    }
    update(
        nodeId,
        known ->
            known.toBuilder()
                .clearManagerProblem()
                .setManagerStatus(
                    ManagerStatus.newBuilder()
                        .setAddr(addr)
                        .setRaftAddr(member.address())
                        .setRaftId(member.id()))
                .build());
  }

  /// Makes a manager a worker and removes it from the Raft group. This node can't remove itself: it
  /// transfers leadership, and the new leader removes it.
  ///
  /// Fails with [StoreException.UnavailableException] if the remaining members would have no
  /// quorum.
  public CompletableFuture<Void> dismiss(String nodeId) {
    return run(() -> {
      var node = store.state().node(nodeId);
      if (node == null || !node.hasManagerStatus()) {
        return;
      }
      update(
          nodeId,
          known -> {
            var demoted = known.toBuilder();
            demoted.getSpecBuilder().setRole(NodeRole.NODE_ROLE_WORKER);
            return demoted.build();
          });
      remove(node);
    });
  }

  /// Records why a node can't become a manager yet.
  ///
  /// @param problem truncated to [#PROBLEM_CHARS_MAX] characters
  public CompletableFuture<Void> note(String nodeId, String problem) {
    var text = problem.substring(0, Math.min(problem.length(), PROBLEM_CHARS_MAX));
    return run(() -> update(nodeId, known -> known.toBuilder().setManagerProblem(text).build()));
  }

  /// Deletes a node whose join failed.
  public CompletableFuture<Void> forget(String nodeId) {
    return run(() -> {
      var node = store.state().node(nodeId);
      if (node != null && !node.hasManagerStatus()) {
        propose(ChangeSets.remove(Kinds.NODE, nodeId, node.getVersion()));
      }
    });
  }

  /// Makes one pending removal from the Raft group: a manager whose spec says worker, or a member
  /// without a node, left by an interrupted join. Its node will ask to join again.
  ///
  /// @return whether there was nothing to do
  boolean follow() {
    var stray = stray();
    if (stray != null) {
      removeFromGroup(stray);
      return false;
    }
    for (var node : store.state().nodes().values()) {
      if (node.hasManagerStatus() && node.getSpec().getRole() == NodeRole.NODE_ROLE_WORKER) {
        remove(node);
        return false;
      }
    }
    return true;
  }

  /// Returns a Raft member without a node, left by an interrupted join, or null if there is none.
  private @Nullable String stray() {
    // Read the state last: it then has the nodes of all joins that have ended.
    var members = raft.members();
    var underWay = Set.copyOf(arriving);
    var own = raft.leader().orElse("");
    var known = new HashSet<String>();
    store.state().nodes().values().forEach(node -> known.add(node.getManagerStatus().getRaftId()));
    for (var member : members) {
      var id = member.id();
      if (!known.contains(id) && !underWay.contains(id) && !id.equals(own)) {
        return id;
      }
    }
    return null;
  }

  private void remove(Node node) {
    var raftId = node.getManagerStatus().getRaftId();
    if (raftId.equals(raft.leader().orElse(""))) {
      handOver(raftId);
      return;
    }
    removeFromGroup(raftId);
    update(node.getId(), known -> known.toBuilder().clearManagerStatus().build());
  }

  private void handOver(String from) {
    var successor =
        raft.peers().stream()
            .filter(peer -> !peer.member().id().equals(from))
            .filter(peer -> Boolean.TRUE.equals(peer.reachable()))
            .findFirst()
            .orElseThrow(() ->
                new StoreException.UnavailableException(
                    "no other manager can be reached that could lead", null));
    raft.transferLeadership(successor.member().id()).join();
  }

  /// Makes a manager the leader; completes when it leads.
  ///
  /// Fails with [StoreException.UnavailableException] if it can't be reached or is too far behind.
  public CompletableFuture<Void> lead(String nodeId) {
    return run(() -> {
      var node = store.state().node(nodeId);
      var raftId = node == null ? "" : node.getManagerStatus().getRaftId();
      if (!raftId.equals(raft.leader().orElse(""))) {
        raft.transferLeadership(raftId).join();
      }
    });
  }

  private void removeFromGroup(String raftId) {
    if (isMember(raftId)) {
      raft.removePeer(raftId).join();
    }
  }

  private boolean isMember(String raftId) {
    return raft.members().stream().anyMatch(member -> member.id().equals(raftId));
  }

  private void update(String nodeId, UnaryOperator<Node> change) {
    for (var attempt = 1; ; attempt++) {
      var node = store.state().node(nodeId);
      if (node == null) {
        return;
      }
      var changed = change.apply(node);
      if (changed.equals(node)) {
        return;
      }
      try {
        propose(ChangeSets.update(changed));
        return;
      } catch (CompletionException e) {
        if (!(e.getCause() instanceof ConflictException) || attempt == ATTEMPTS_MAX) {
          throw e;
        }
      }
    }
  }

  private void propose(Change change) {
    store.propose(ChangeSets.of(clock.instant(), change)).join();
  }

  private CompletableFuture<Void> run(Runnable work) {
    return CompletableFuture.runAsync(work, executor);
  }
}
