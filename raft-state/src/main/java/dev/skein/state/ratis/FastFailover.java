package dev.skein.state.ratis;

import java.io.IOException;
import java.net.ConnectException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;
import org.apache.ratis.proto.grpc.RaftServerProtocolServiceGrpc;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.server.DivisionInfo;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.thirdparty.io.grpc.ForwardingServerCallListener.SimpleForwardingServerCallListener;
import org.apache.ratis.thirdparty.io.grpc.Metadata;
import org.apache.ratis.thirdparty.io.grpc.ServerCall;
import org.apache.ratis.thirdparty.io.grpc.ServerCallHandler;
import org.apache.ratis.thirdparty.io.grpc.ServerInterceptor;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Starts an election as soon as the leader's process has ended, without waiting for a timeout.
///
/// The kernel closes the sockets of a process that ends, so the leader's stream of entries breaks
/// and its port refuses connections. A leader that is busy, paused or cut off shows neither sign,
/// and is left to the election timeout. A follower that sees both signs forgets the leader, which
/// lets it grant pre-votes. The followers then stand for election in turns, so that they do not
/// split the vote.
///
/// The election itself is Ratis' usual one. A member that is wrong about the leader loses the
/// pre-vote to those that still hear the leader, and the term stays. Thread-safe.
final class FastFailover implements ServerInterceptor {
  private static final Logger LOG = LoggerFactory.getLogger(FastFailover.class);
  private static final String ENTRIES =
      RaftServerProtocolServiceGrpc.getAppendEntriesMethod().getFullMethodName();

  private final Supplier<RaftServer.@Nullable Division> division;
  private final Runnable reconnect;
  private final long turnsMax;
  private final AtomicInteger brokenStreams = new AtomicInteger();

  /// @param division of this member, null before it has started
  /// @param reconnect drops the connections to the other members
  FastFailover(
      Supplier<RaftServer.@Nullable Division> division, Runnable reconnect, RaftTiming timing) {
    this.reconnect = reconnect;
    this.division = division;
    // By then the election timeout has taken over.
    this.turnsMax = timing.electionMax().multipliedBy(2).dividedBy(RaftLimits.ELECTION_TURN);
  }

  @Override
  public <Q, R> ServerCall.Listener<Q> interceptCall(
      ServerCall<Q, R> call, Metadata headers, ServerCallHandler<Q, R> next) {
    ServerCall.Listener<Q> listener = next.startCall(call, headers);
    if (!ENTRIES.equals(call.getMethodDescriptor().getFullMethodName())) {
      return listener;
    }
    return new SimpleForwardingServerCallListener<>(listener) {
      @Override
      public void onCancel() {
        streamBroke();
        super.onCancel();
      }
    };
  }

  /// One thread looks at a time, and looks again if more streams broke meanwhile.
  private void streamBroke() {
    if (brokenStreams.getAndIncrement() == 0) {
      Thread.ofVirtual().name("raft-succession").start(this::lookAtLeader);
    }
  }

  private void lookAtLeader() {
    int seen;
    do {
      seen = brokenStreams.get();
      RaftServer.Division member = division.get();
      if (member != null) {
        RaftPeer leader = member.getRaftConf().getPeer(member.getInfo().getLeaderId());
        if (leader != null) {
          replace(member, RaftMembership.member(leader));
        }
      }
    } while (!brokenStreams.compareAndSet(seen, 0));
  }

  /// Takes part in the turns while the port of `leader` refuses and no other member leads. Blocks.
  void replace(RaftServer.Division member, RaftMember leader) {
    DivisionInfo info = member.getInfo();
    List<String> order =
        member.getRaftConf().getAllPeers().stream()
            .map(peer -> peer.getId().toString())
            .filter(id -> !id.equals(leader.id()))
            .sorted()
            .toList();
    int place = order.indexOf(member.getId().toString());
    long term = info.getCurrentTerm();
    if (place < 0 || !hasEnded(leader) || !vacate(member, leader, false)) {
      return;
    }
    LOG.info("the leader at {} refuses connections: another is elected", leader.address());
    reconnect.run();
    for (long turn = 0; turn < turnsMax; turn++) {
      boolean ownTurn = turn % order.size() == place;
      // A new term means that an election is under way: it gets a whole round of turns.
      if (!vacate(member, leader, ownTurn && info.getCurrentTerm() == term)) {
        return;
      }
      term = ownTurn ? info.getCurrentTerm() : term;
      LockSupport.parkNanos(RaftLimits.ELECTION_TURN.toNanos());
      if (!refuses(leader)) {
        return;
      }
    }
  }

  /// Looks twice: a process that ends may close its port a moment after its connections.
  private static boolean hasEnded(RaftMember leader) {
    if (refuses(leader)) {
      return true;
    }
    LockSupport.parkNanos(RaftLimits.WATCH_INTERVAL.toNanos());
    return refuses(leader);
  }

  /// Forgets the leader, and stands for election if `stand`.
  ///
  /// @return false if another member leads, or this member has stopped
  private static boolean vacate(RaftServer.Division member, RaftMember leader, boolean stand) {
    synchronized (member) { // Ratis changes roles under this lock.
      DivisionInfo info = member.getInfo();
      String known = RaftMembership.name(info.getLeaderId());
      if (!info.isAlive() || (known != null && !known.equals(leader.id()))) {
        return false;
      }
      try {
        RatisInternals.forgetLeader(member, "its port refuses connections");
        if (stand && info.isFollower()) {
          RatisInternals.stand(member);
        }
        return true;
      } catch (ReflectiveOperationException e) {
        LOG.warn("the election waits for its timeout", e);
        return false;
      }
    }
  }

  private static boolean refuses(RaftMember member) {
    RaftMember dialed = RaftDialer.dialed(member);
    int patienceMs = (int) RaftLimits.ELECTION_TURN.toMillis();
    try (Socket socket = new Socket()) {
      socket.connect(new InetSocketAddress(dialed.host(), dialed.port()), patienceMs);
      return false;
    } catch (IOException e) {
      return e instanceof ConnectException;
    }
  }
}
