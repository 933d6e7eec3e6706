package dev.skein.state.ratis.server;

import dev.skein.common.net.TcpProbe;
import dev.skein.common.time.Wait;
import dev.skein.state.ratis.RaftDialer;
import dev.skein.state.ratis.RaftLimits;
import dev.skein.state.ratis.RaftMember;
import dev.skein.state.ratis.RaftTiming;
import java.net.InetSocketAddress;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import java.util.function.Supplier;
import org.apache.ratis.proto.RaftProtos.RoleInfoProto;
import org.apache.ratis.proto.RaftProtos.ServerRpcProto;
import org.apache.ratis.proto.grpc.RaftServerProtocolServiceGrpc;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.DivisionInfo;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.thirdparty.io.grpc.ForwardingServerCallListener.SimpleForwardingServerCallListener;
import org.apache.ratis.thirdparty.io.grpc.Metadata;
import org.apache.ratis.thirdparty.io.grpc.ServerCall;
import org.apache.ratis.thirdparty.io.grpc.ServerCallHandler;
import org.apache.ratis.thirdparty.io.grpc.ServerInterceptor;
import org.apache.ratis.util.LifeCycle;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Replaces a leader that is gone at once, and is patient with one that is busy.
///
/// Silence does not tell the two apart, but the silent member's kernel does ([TcpProbe]). A member
/// is gone if its port does not accept, or if it has been silent for the whole election timeout. A
/// follower whose leader is gone forgets the leader, which lets it grant pre-votes. The followers
/// then stand for election in turns, so that they do not split the vote. A leader steps down if the
/// members that are gone leave it no majority.
///
/// The election itself is Ratis' usual one. A member that is wrong about the leader loses the
/// pre-vote to those that still hear the leader, and the term stays. Thread-safe.
public final class FastFailover implements ServerInterceptor {
  private static final Logger LOG = LoggerFactory.getLogger(FastFailover.class);
  private static final String ENTRIES =
      RaftServerProtocolServiceGrpc.getAppendEntriesMethod().getFullMethodName();

  private final Supplier<RaftServer.@Nullable Division> division;
  private final Runnable reconnect;
  private final RaftTiming timing;
  private final Function<RaftMember, TcpProbe.Result> probe;
  private final SecureRandom random = new SecureRandom();
  private final AtomicInteger suspicions = new AtomicInteger();
  private final AtomicBoolean streamBroke = new AtomicBoolean();

  /// @param division of this member, null before it has started
  /// @param reconnect drops the connections to the other members
  FastFailover(
      Supplier<RaftServer.@Nullable Division> division,
      Runnable reconnect,
      RaftTiming timing,
      Function<RaftMember, TcpProbe.Result> probe) {
    this.reconnect = reconnect;
    this.division = division;
    this.timing = timing;
    this.probe = probe;
  }

  /// The kernel closes the sockets of a process that ends, so the leader's stream of entries
  /// breaks.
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
        streamBroke.set(true);
        suspect();
        super.onCancel();
      }
    };
  }

  /// Begins an examination if the leader is missing or silent, or a majority is. Does not block.
  ///
  /// @return the longest time until the next look
  public Duration look(RaftServer.Division member) {
    Duration left =
        member.getInfo().getLeaderId() == null
            ? Duration.ZERO
            : RaftLimits.SILENCE.minus(silence(member.getInfo().getRoleInfoProto()));
    if (left.isPositive()) {
      return left;
    }
    suspect();
    return RaftLimits.WATCH_INTERVAL;
  }

  /// For how long a follower has not heard its leader, or a leader no majority.
  private static Duration silence(RoleInfoProto role) {
    if (role.hasLeaderInfo()) {
      long[] followers =
          role.getLeaderInfo().getFollowerInfoList().stream()
              .mapToLong(follower -> silence(role, follower).toMillis())
              .sorted()
              .toArray();
      return Duration.ofMillis(followers.length == 0 ? 0 : followers[(followers.length - 1) / 2]);
    }
    // The leader sends no heartbeats beside a snapshot, and need not while an entry is stored.
    return role.getFollowerInfo().getOutstandingOp() > 0
        ? Duration.ZERO
        : Duration.ofMillis(role.getFollowerInfo().getLeaderInfo().getLastRpcElapsedTimeMs());
  }

  /// Ratis dates the last answer of a new leader's followers back.
  private static Duration silence(RoleInfoProto leading, ServerRpcProto follower) {
    return Duration.ofMillis(
        Math.min(follower.getLastRpcElapsedTimeMs(), leading.getRoleElapsedTimeMs()));
  }

  /// One thread examines at a time, and examines again if there were more suspicions meanwhile.
  private void suspect() {
    if (suspicions.getAndIncrement() == 0) {
      Thread.ofVirtual().name("raft-succession").start(this::examineUntilQuiet);
    }
  }

  private void examineUntilQuiet() {
    int seen;
    do {
      seen = suspicions.get();
      RaftServer.Division member = division.get();
      try {
        if (member != null) {
          examine(member, streamBroke.getAndSet(false));
        }
      } catch (ReflectiveOperationException | RuntimeException e) {
        LOG.warn("the election waits for its timeout", e);
      }
    } while (!suspicions.compareAndSet(seen, 0));
  }

  /// Blocks while this member has no leader.
  void examine(RaftServer.Division member, boolean hasBrokenStream)
      throws ReflectiveOperationException {
    DivisionInfo info = member.getInfo();
    RaftPeerId leader = info.getLeaderId();
    if (!isVoter(member)) {
      return;
    }
    if (info.isLeader()) {
      stepDownWithoutMajority(member);
    } else if (leader == null) {
      campaign(member, randomPause());
    } else {
      RaftPeer peer = member.getRaftConf().getPeer(leader);
      if (peer != null) {
        replaceIfGone(member, RaftMembership.member(peer), hasBrokenStream);
      }
    }
  }

  private static boolean isVoter(RaftServer.Division member) {
    return member.getInfo().getLifeCycleState() == LifeCycle.State.RUNNING
        && member.getRaftConf().getPeer(member.getId()) != null;
  }

  private void stepDownWithoutMajority(RaftServer.Division member)
      throws ReflectiveOperationException {
    RoleInfoProto role = member.getInfo().getRoleInfoProto();
    List<ServerRpcProto> followers =
        role.getLeaderInfo().getFollowerInfoList().stream()
            .filter(follower -> peer(member, follower) != null)
            .toList();
    long present = 1 + followers.stream().filter(each -> isPresent(member, role, each)).count();
    // The answers that were under way have arrived during the probes.
    boolean isStillSilent = isSilent(silence(member.getInfo().getRoleInfoProto()));
    if (present * 2 <= followers.size() + 1L && isStillSilent && member.getInfo().isLeader()) {
      LOG.warn("this manager reaches no majority, and gives up leadership");
      RatisInternals.stepDown(member);
    }
    Wait.pauseUninterruptibly(RaftLimits.HEARTBEAT);
  }

  private boolean isPresent(
      RaftServer.Division member, RoleInfoProto role, ServerRpcProto follower) {
    Duration silence = silence(role, follower);
    RaftPeer peer = peer(member, follower);
    return peer == null
        || !isSilent(silence)
        || (isBearable(silence)
            && probe.apply(RaftMembership.member(peer)) == TcpProbe.Result.ACCEPTED);
  }

  /// Null for a member that is still catching up.
  private static @Nullable RaftPeer peer(RaftServer.Division member, ServerRpcProto follower) {
    return member.getRaftConf().getPeer(RaftPeerId.valueOf(follower.getId().getId()));
  }

  private static boolean isSilent(Duration silence) {
    return silence.compareTo(RaftLimits.SILENCE) >= 0;
  }

  private boolean isBearable(Duration silence) {
    return silence.compareTo(timing.electionMin()) < 0;
  }

  private void replaceIfGone(RaftServer.Division member, RaftMember leader, boolean hasBrokenStream)
      throws ReflectiveOperationException {
    if (!hasBrokenStream && !isSilent(silence(member.getInfo().getRoleInfoProto()))) {
      return;
    }
    TcpProbe.Result answer = probe.apply(leader);
    if (answer == TcpProbe.Result.ACCEPTED) {
      // A process that ends may close its port a moment after its connections.
      Wait.pauseUninterruptibly(RaftLimits.WATCH_INTERVAL);
      answer = probe.apply(leader);
    }
    Duration silence = silence(member.getInfo().getRoleInfoProto());
    boolean isGone =
        switch (answer) {
          case REFUSED -> true;
          case NO_RESPONSE -> isSilent(silence);
          case ACCEPTED -> !isBearable(silence);
        };
    if (!isGone) {
      Wait.pauseUninterruptibly(RaftLimits.WATCH_INTERVAL);
      return;
    }
    if (!forget(member, leader)) {
      return;
    }
    if (answer == TcpProbe.Result.REFUSED) {
      LOG.info("the leader at {} refuses connections: another is elected", leader.address());
    } else {
      LOG.info(
          "the leader at {} has been silent for {} ms: another is elected",
          leader.address(),
          silence.toMillis());
    }
    reconnect.run();
    // The followers notice a broken stream at the same moment, but not a silence.
    int turn = place(member, leader) + (answer == TcpProbe.Result.REFUSED ? 0 : 1);
    campaign(member, RaftLimits.ELECTION_TURN.multipliedBy(turn));
  }

  /// This member's place among the followers of `leader`, from 0.
  private static int place(RaftServer.Division member, RaftMember leader) {
    return member.getRaftConf().getAllPeers().stream()
        .map(peer -> peer.getId().toString())
        .filter(id -> !id.equals(leader.id()))
        .sorted()
        .toList()
        .indexOf(member.getId().toString());
  }

  /// @return false if another member leads, or this member has stopped
  private static boolean forget(RaftServer.Division member, RaftMember leader)
      throws ReflectiveOperationException {
    synchronized (member) { // Ratis changes roles under this lock.
      String known = RaftMembership.name(member.getInfo().getLeaderId());
      if (!member.getInfo().isAlive() || (known != null && !known.equals(leader.id()))) {
        return false;
      }
      RatisInternals.forgetLeader(member, "it is gone");
      return true;
    }
  }

  /// Stands for election after `first`, and again after random pauses, until a leader is known.
  private void campaign(RaftServer.Division member, Duration first)
      throws ReflectiveOperationException {
    DivisionInfo info = member.getInfo();
    long term = info.getCurrentTerm();
    for (Duration pause = first; staysLeaderless(member, pause); pause = randomPause()) {
      synchronized (member) {
        // A new term means that an election is under way: it gets another pause.
        if (info.getCurrentTerm() == term && info.isFollower() && isLeaderless(member)) {
          RatisInternals.stand(member);
        }
        term = info.getCurrentTerm();
      }
    }
  }

  private static boolean staysLeaderless(RaftServer.Division member, Duration pause) {
    return !Wait.upTo(pause)
        .every(RaftLimits.WATCH_INTERVAL)
        .uninterruptibly()
        .until(() -> !isLeaderless(member));
  }

  private static boolean isLeaderless(RaftServer.Division member) {
    return member.getInfo().getLeaderId() == null && isVoter(member);
  }

  private Duration randomPause() {
    long least = RaftLimits.SILENCE.toNanos();
    return Duration.ofNanos(random.nextLong(least, 2 * least));
  }

  /// Connects to a member's port. Blocks for [RaftLimits#PORT_ANSWER] at most.
  static TcpProbe.Result probe(RaftMember member) {
    RaftMember dialed = RaftDialer.dialed(member);
    var target = new InetSocketAddress(dialed.host(), dialed.port());
    return TcpProbe.connect(target, RaftLimits.PORT_ANSWER);
  }
}
