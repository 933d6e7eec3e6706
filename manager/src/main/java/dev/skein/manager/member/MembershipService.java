package dev.skein.manager.member;

import com.google.protobuf.ByteString;
import dev.skein.manager.node.NodeNames;
import dev.skein.manager.plan.cluster.FeatureLevelPlanner;
import dev.skein.manager.rpc.UnaryResponse;
import dev.skein.manager.rpc.auth.Caller;
import dev.skein.manager.rpc.auth.CallerInterceptor;
import dev.skein.proto.v1.DataKey;
import dev.skein.proto.v1.JoinRaftRequest;
import dev.skein.proto.v1.JoinRaftResponse;
import dev.skein.proto.v1.LeaveRaftRequest;
import dev.skein.proto.v1.LeaveRaftResponse;
import dev.skein.proto.v1.MembershipGrpc;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeRole;
import dev.skein.proto.v1.RaftPeer;
import dev.skein.state.ClusterState;
import dev.skein.state.ClusterStore;
import dev.skein.state.StoreException;
import dev.skein.state.ratis.RaftDialer;
import dev.skein.state.ratis.RaftMember;
import dev.skein.state.ratis.node.RaftNode;
import dev.skein.state.seal.Keyring;
import io.grpc.Channel;
import io.grpc.Status;
import io.grpc.StatusException;
import io.grpc.stub.MetadataUtils;
import io.grpc.stub.StreamObserver;

/// Adds managers to the Raft group and removes them. Runs on every manager; followers forward
/// requests to the leader.
public final class MembershipService extends MembershipGrpc.MembershipImplBase {

  private final ClusterStore store;
  private final RaftNode raft;
  private final MembershipReconciler roster;
  private final Keyring keyring;
  private final Channel leader;

  public MembershipService(
      ClusterStore store,
      RaftNode raft,
      MembershipReconciler roster,
      Keyring keyring,
      Channel leader) {
    this.store = store;
    this.raft = raft;
    this.roster = roster;
    this.keyring = keyring;
    this.leader = leader;
  }

  @Override
  public void joinRaft(JoinRaftRequest request, StreamObserver<JoinRaftResponse> observer) {
    var caller = Caller.current();
    UnaryResponse.to(
        observer,
        () -> {
          if (!raft.isLeader()) {
            return atLeader(caller).joinRaft(request);
          }
          var state = UnaryResponse.await(store.read());
          var node = managerToBe(state, caller);
          if (!request.getProblem().isEmpty()) {
            UnaryResponse.await(roster.note(node.getId(), request.getProblem()));
            return JoinRaftResponse.getDefaultInstance();
          }
          var older = FeatureLevelPlanner.tooOld(state, request.getFeatureLevel());
          if (older != null) {
            UnaryResponse.await(roster.note(node.getId(), older));
            throw Status.FAILED_PRECONDITION.withDescription(older).asException();
          }
          // Before its manager starts, which would answer in the place of the former one.
          if (!request.getRaftAddr().isEmpty()) {
            requireOwnAddress(
                state, node, RaftAddress.member(request.getRaftId(), request.getRaftAddr()));
          }
          if (request.getAdd()) {
            var member = RaftAddress.member(request.getRaftId(), request.getRaftAddr());
            var rpc = RaftAddress.member(request.getRaftId(), request.getAddr());
            requireReachable(node, RaftDialer.dialed(member));
            requireReachable(node, rpc);
            UnaryResponse.await(roster.admit(node.getId(), rpc.address(), member));
            state = store.state();
          }
          return welcome(state);
        });
  }

  @Override
  public void leaveRaft(LeaveRaftRequest request, StreamObserver<LeaveRaftResponse> observer) {
    var caller = Caller.current();
    UnaryResponse.to(
        observer,
        () -> {
          if (!raft.isLeader()) {
            return atLeader(caller).leaveRaft(request);
          }
          UnaryResponse.await(roster.dismiss(caller.nodeId()));
          if (request.getForget()) {
            UnaryResponse.await(roster.forget(caller.nodeId()));
          }
          return LeaveRaftResponse.getDefaultInstance();
        });
  }

  private MembershipGrpc.MembershipBlockingV2Stub atLeader(Caller caller) {
    return MembershipGrpc.newBlockingV2Stub(leader)
        .withInterceptors(
            MetadataUtils.newAttachHeadersInterceptor(CallerInterceptor.onBehalfOf(caller)))
        .withDeadline(UnaryResponse.deadline());
  }

  private static Node managerToBe(ClusterState state, Caller caller) throws StatusException {
    var node = state.node(caller.nodeId());
    if (node == null) {
      throw Status.PERMISSION_DENIED
          .withDescription("node " + caller.nodeId() + " was removed from this swarm")
          .asException();
    }
    if (node.getSpec().getRole() != NodeRole.NODE_ROLE_MANAGER) {
      throw Status.PERMISSION_DENIED
          .withDescription("node " + caller.nodeId() + " is not to be a manager (any more)")
          .asException();
    }
    return node;
  }

  /// A reinstalled machine is a new node at the address of the manager that it was.
  private void requireOwnAddress(ClusterState state, Node node, RaftMember member)
      throws StatusException, InterruptedException {
    for (var other : state.managers()) {
      if (!other.getId().equals(node.getId())
          && other.getManagerStatus().getRaftAddr().equals(member.address())) {
        var problem =
            "the manager %s (%s) has this address, so this machine has probably lost that manager's files, as in a reinstallation. \"skein node demote %2$s\" on another manager makes room for this one"
                .formatted(NodeNames.of(other), other.getId());
        UnaryResponse.await(roster.note(node.getId(), problem));
        throw UnaryResponse.statusOf(new StoreException.UnavailableException(problem, null));
      }
    }
  }

  /// A member that can't be reached would hold up every other change of the managers until the
  /// attempt to add it times out.
  private void requireReachable(Node node, RaftMember member)
      throws StatusException, InterruptedException {
    var problem = RaftAddress.problem(member);
    if (problem != null) {
      UnaryResponse.await(roster.note(node.getId(), problem));
      throw UnaryResponse.statusOf(new StoreException.UnavailableException(problem, null));
    }
  }

  private JoinRaftResponse welcome(ClusterState state) {
    var answer = JoinRaftResponse.newBuilder();
    var cluster = state.cluster();
    if (cluster != null) {
      answer.setClusterId(cluster.getId()).setRestoreIndex(cluster.getRestoration().getIndex());
    }
    for (var member : raft.members()) {
      answer.addPeers(RaftPeer.newBuilder().setRaftId(member.id()).setRaftAddr(member.address()));
    }
    keyring
        .export()
        .forEach((id, key) ->
            answer.addDataKeys(DataKey.newBuilder().setId(id).setKey(ByteString.copyFrom(key))));
    return answer.setActiveDataKey(keyring.activeId()).build();
  }
}
