package dev.skein.node.member;

import dev.skein.common.time.Wait;
import dev.skein.manager.ManagerNode;
import dev.skein.manager.rpc.ManagerChannels;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.node.address.NodeAddresses;
import dev.skein.node.directory.MembershipRecord;
import dev.skein.proto.v1.ControlGrpc;
import dev.skein.proto.v1.GetRequest;
import dev.skein.proto.v1.JoinRaftRequest;
import dev.skein.proto.v1.JoinRaftResponse;
import dev.skein.proto.v1.LeaveRaftRequest;
import dev.skein.proto.v1.ManagerList;
import dev.skein.proto.v1.MembershipGrpc;
import dev.skein.proto.v1.MembershipGrpc.MembershipBlockingStub;
import dev.skein.proto.v1.NodeRole;
import dev.skein.proto.v1.ObjectKind;
import dev.skein.proto.v1.RemoteManager;
import io.grpc.Channel;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// The swarm's managers as this node knows them; joins and leaves their Raft group.
///
/// Only [NodeLifecycle]'s thread joins, leaves and reports; the other methods are thread-safe.
public final class ManagerGroup {

  private static final Logger LOG = LoggerFactory.getLogger(ManagerGroup.class);
  private static final int CALL_SECONDS = 10;
  private static final int ROLE_SECONDS = 3;
  private static final int ADMISSION_SECONDS = 40;
  private static final long LEAVE_AGAIN_MS = 200;

  private final MembershipRecord record;
  private final ManagerChannels channels;
  private final Supplier<@Nullable ManagerNode> own;
  private final SecureRandom random;
  private volatile ManagerList told = ManagerList.getDefaultInstance();
  // The problem last reported to the managers. Lifecycle thread only.
  private String reported = "";

  /// @param own the manager on this node; null while none runs
  ManagerGroup(
      MembershipRecord record,
      ManagerChannels channels,
      Supplier<@Nullable ManagerNode> own,
      SecureRandom random) {
    this.record = record;
    this.channels = channels;
    this.own = own;
    this.random = random;
  }

  /// Takes over a manager's list.
  void update(ManagerList managers) {
    told = managers;
    var addresses = managers.getAddrsList();
    if (!addresses.isEmpty() && !addresses.equals(record.get().getManagersList())) {
      try {
        record.change(changed -> changed.clearManagers().addAllManagers(addresses));
      } catch (IOException e) {
        LOG.warn("the managers' addresses could not be written down", e);
      }
    }
  }

  /// Whether this node has a manager's state from before the swarm was restored.
  boolean isSuperseded() {
    var present = record.get();
    return !present.getRaftId().isEmpty() && told.getRestoreIndex() > present.getRestoreIndex();
  }

  /// The known managers. The id is empty until a session has supplied it.
  public List<RemoteManager> known() {
    var found = new ArrayList<RemoteManager>();
    var here = own.get();
    if (here != null) {
      for (var node : here.store().state().nodes().values()) {
        if (node.hasManagerStatus()) {
          found.add(remote(node.getId(), node.getManagerStatus().getAddr()));
        }
      }
    }
    if (found.isEmpty()) {
      var ids = told.getNodeIdsList();
      for (var address : record.get().getManagersList()) {
        var at = told.getAddrsList().indexOf(address);
        found.add(remote(at < 0 || at >= ids.size() ? "" : ids.get(at), address));
      }
    }
    return found;
  }

  private static RemoteManager remote(String id, String address) {
    return RemoteManager.newBuilder().setNodeId(id).setAddr(address).build();
  }

  /// A connection to any manager, as each forwards to the leader. Chosen at random, since some may
  /// be cut off from it.
  Channel any() {
    var here = own.get();
    var known = record.get().getManagersList();
    // With an old certificate, the manager here finds no leader, but others still answer.
    if (here != null
        && here.isAdmitted()
        && (known.size() <= 1 || here.raft().leader().isPresent())) {
      return here.leader();
    }
    if (known.isEmpty()) {
      throw new IllegalStateException("no manager is known");
    }
    return channels.toAny(known, random);
  }

  /// Requests the data keys that a manager needs to start.
  ///
  /// @param raftId this node's future id in the group
  JoinRaftResponse prepare(String raftId) throws IOException {
    return join(raftId, false, CALL_SECONDS);
  }

  /// Has the group add the manager on this node.
  void enter() throws IOException {
    join(record.get().getRaftId(), true, ADMISSION_SECONDS);
    reported = "";
  }

  private JoinRaftResponse join(String raftId, boolean add, int seconds) throws IOException {
    var addresses = NodeAddresses.of(record.get());
    try {
      return ask(seconds)
          .joinRaft(
              JoinRaftRequest.newBuilder()
                  .setAddr(addresses.rpc())
                  .setRaftAddr(addresses.raft())
                  .setRaftId(raftId)
                  .setAdd(add)
                  .setFeatureLevel(FeatureLevels.PROGRAM)
                  .build());
    } catch (StatusRuntimeException e) {
      throw new IOException("cannot become a manager: " + e.getStatus().getDescription(), e);
    }
  }

  /// Tells the managers why this node can't become one, so that users see it. Reports a problem
  /// once, until it changes or is cleared (empty).
  void report(String problem) {
    if (!problem.isEmpty() && !problem.equals(reported)) {
      try {
        var _ =
            ask(CALL_SECONDS).joinRaft(JoinRaftRequest.newBuilder().setProblem(problem).build());
      } catch (StatusRuntimeException e) {
        LOG.warn("the managers could not be told: {}", e.getStatus().getDescription());
        return;
      }
    }
    reported = problem;
  }

  /// Whether the leader treats this node as a worker, or is about to. False without its response.
  boolean isWorkerAtLeader() {
    var request =
        GetRequest.newBuilder()
            .setKind(ObjectKind.OBJECT_KIND_NODE)
            .setRef(record.get().getNodeId());
    try {
      var response =
          ControlGrpc.newBlockingStub(any())
              .withDeadlineAfter(ROLE_SECONDS, TimeUnit.SECONDS)
              .get(request.build());
      return response.getObject().getNode().getSpec().getRole() == NodeRole.NODE_ROLE_WORKER;
    } catch (StatusRuntimeException e) {
      return e.getStatus().getCode() == Status.Code.PERMISSION_DENIED;
    }
  }

  /// Leaves the group if the other managers can be reached and agree. Otherwise the node leaves
  /// without their consent.
  ///
  /// @return whether they agreed
  public boolean leave() {
    if (known().size() <= 1) {
      return false;
    }
    try {
      // An election, or another change of the managers, may be under way.
      Wait.upTo(Duration.ofSeconds(CALL_SECONDS))
          .every(Duration.ofMillis(LEAVE_AGAIN_MS))
          .retry(
              () -> ask(CALL_SECONDS).leaveRaft(LeaveRaftRequest.getDefaultInstance()),
              e -> Status.fromThrowable(e).getCode() == Status.Code.UNAVAILABLE);
      return true;
    } catch (StatusRuntimeException e) {
      warnStillListed("left without the other managers' consent", e);
      return false;
    }
  }

  /// Undoes a failed join, so that the managers don't list this node.
  void withdraw() {
    try {
      var _ = ask(CALL_SECONDS).leaveRaft(LeaveRaftRequest.newBuilder().setForget(true).build());
    } catch (StatusRuntimeException e) {
      warnStillListed("the failed join could not be taken back", e);
    }
  }

  private void warnStillListed(String what, StatusRuntimeException why) {
    LOG.warn(
        "{} ({}); remove this node there: skein node rm --force {}",
        what,
        why.getStatus().getDescription(),
        record.get().getNodeId());
  }

  private MembershipBlockingStub ask(int seconds) {
    return MembershipGrpc.newBlockingStub(any()).withDeadlineAfter(seconds, TimeUnit.SECONDS);
  }
}
