package dev.skein.state.ratis.server;

import dev.skein.state.StoreException;
import dev.skein.state.StoreException.UnavailableException;
import dev.skein.state.ratis.PeerStatus;
import dev.skein.state.ratis.RaftLimits;
import dev.skein.state.ratis.RaftMember;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import org.apache.ratis.proto.RaftProtos.FollowerInfoProto;
import org.apache.ratis.proto.RaftProtos.RoleInfoProto;
import org.apache.ratis.proto.RaftProtos.ServerRpcProto;
import org.apache.ratis.protocol.ClientId;
import org.apache.ratis.protocol.RaftClientReply;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.protocol.SetConfigurationRequest;
import org.apache.ratis.protocol.TransferLeadershipRequest;
import org.apache.ratis.protocol.exceptions.NotLeaderException;
import org.apache.ratis.server.RaftServer;
import org.jspecify.annotations.Nullable;

/// Changes and reports the group's members. One change at a time: Ratis accepts overlapping ones
/// and may lose one of them. Thread-safe.
public final class RaftMembership {
  private final RaftServer server;
  private final RaftServer.Division division;
  private final ClientId client = ClientId.randomId();
  private final AtomicLong callIds = new AtomicLong();
  private final Supplier<StoreException> notLeader;
  private final AtomicBoolean changing = new AtomicBoolean();

  /// Hand-overs that have neither ended nor passed their deadline. Guarded by `this`.
  private int handOvers;

  public RaftMembership(RaftServer.Division division, Supplier<StoreException> notLeader) {
    this.server = division.getRaftServer();
    this.division = division;
    this.notLeader = notLeader;
  }

  public List<RaftMember> members() {
    return division.getRaftConf().getAllPeers().stream().map(RaftMembership::member).toList();
  }

  public List<PeerStatus> peers() {
    RoleInfoProto role = division.getInfo().getRoleInfoProto();
    Map<String, Long> silence = new HashMap<>();
    Map<String, Long> match = new HashMap<>();
    String self = division.getId().toString();
    silence.put(self, 0L);
    if (role.hasLeaderInfo()) {
      List<ServerRpcProto> followers = role.getLeaderInfo().getFollowerInfoList();
      long[] matches = division.getInfo().getFollowerMatchIndices();
      for (int i = 0; i < followers.size(); i++) {
        String id = followers.get(i).getId().getId().toStringUtf8();
        if (isKnown(followers.get(i).getLastRpcElapsedTimeMs(), role)) {
          silence.put(id, followers.get(i).getLastRpcElapsedTimeMs());
        }
        // These were read separately: if the members changed in between, leave the indexes out.
        if (matches != null && matches.length == followers.size()) {
          match.put(id, matches[i]);
        }
      }
      LogIndexes log = LogIndexes.of(division);
      if (log != null) {
        match.put(self, log.stored());
      }
    } else if (role.hasFollowerInfo()) {
      FollowerInfoProto follower = role.getFollowerInfo();
      if (follower.hasLeaderInfo()) {
        silence.put(
            follower.getLeaderInfo().getId().getId().toStringUtf8(),
            follower.getLeaderInfo().getLastRpcElapsedTimeMs());
      }
    }
    RaftPeerId leader = division.getInfo().getLeaderId();
    List<PeerStatus> peers = new ArrayList<>();
    for (RaftMember member : members()) {
      String id = member.id();
      peers.add(
          new PeerStatus(
              member,
              leader != null && id.equals(leader.toString()),
              silence.get(id),
              match.get(id)));
    }
    return peers;
  }

  /// For members that never answered, a leader counts the silence from slightly before its own
  /// start as leader; that is meaningless until it has led for a while.
  private static boolean isKnown(long silentMillis, RoleInfoProto leading) {
    return silentMillis <= leading.getRoleElapsedTimeMs()
        || leading.getRoleElapsedTimeMs() > RaftLimits.REACHABLE_WITHIN.toMillis();
  }

  public CompletableFuture<Void> add(RaftMember added) {
    for (RaftMember member : members()) {
      if (member.equals(added)) {
        return CompletableFuture.completedFuture(null);
      }
      if (member.id().equals(added.id()) || member.address().equals(added.address())) {
        return refuse(added + " collides with the member " + member + "; remove that one first");
      }
    }
    return change(
        SetConfigurationRequest.Arguments.newBuilder()
            .setServersInNewConf(List.of(peer(added)))
            .setMode(SetConfigurationRequest.Mode.ADD)
            .build());
  }

  public CompletableFuture<Void> remove(String id) {
    List<PeerStatus> before = peers();
    List<PeerStatus> after =
        before.stream().filter(status -> !status.member().id().equals(id)).toList();
    if (after.size() == before.size()) {
      return CompletableFuture.completedFuture(null);
    }
    if (after.isEmpty()) {
      return refuse("cannot remove " + id + ": it is the last manager");
    }
    long reachable =
        after.stream().filter(status -> Boolean.TRUE.equals(status.reachable())).count();
    int majority = after.size() / 2 + 1;
    if (division.getInfo().isLeader() && reachable < majority) {
      return refuse(
          ("cannot remove %s: only %s of the %s other managers answer and %s are needed for a"
                  + " quorum; bring one back or remove an unreachable one")
              .formatted(id, reachable, after.size(), majority));
    }
    List<RaftPeer> current = List.copyOf(division.getRaftConf().getAllPeers());
    return change(
        SetConfigurationRequest.Arguments.newBuilder()
            .setServersInCurrentConf(current)
            .setServersInNewConf(
                current.stream().filter(peer -> !peer.getId().toString().equals(id)).toList())
            .setMode(SetConfigurationRequest.Mode.COMPARE_AND_SET)
            .build());
  }

  public CompletableFuture<Void> transfer(String id, Duration within) {
    if (!division.getInfo().isLeader()) {
      return CompletableFuture.failedFuture(notLeader.get());
    }
    if (members().stream().noneMatch(member -> member.id().equals(id))) {
      return refuse("cannot hand leadership to " + id + ": it is not a manager");
    }
    if (id.equals(division.getId().toString())) {
      return CompletableFuture.completedFuture(null);
    }
    TransferLeadershipRequest request =
        new TransferLeadershipRequest(
            client,
            server.getId(),
            group(),
            callIds.incrementAndGet(),
            RaftPeerId.valueOf(id),
            within.toMillis());
    long term = division.getInfo().getCurrentTerm();
    countHandOvers(1);
    // Despite its name, Ratis' method blocks while another thread holds the member's lock.
    CompletableFuture<RaftClientReply> reply =
        CompletableFuture.completedFuture(request)
            .thenComposeAsync(
                _ -> submit(() -> server.transferLeadershipAsync(request)),
                Thread.ofVirtual().name("raft-hand-over")::start);
    // Ratis may begin the hand-over only after the deadline.
    var _ = reply.whenComplete((_, _) -> countHandOvers(0));
    CompletableFuture<RaftClientReply> bounded =
        reply
            .copy()
            .orTimeout(within.plus(RaftLimits.HAND_OVER_GRACE).toNanos(), TimeUnit.NANOSECONDS)
            .whenComplete((_, _) -> countHandOvers(-1));
    return outcome("the hand-over failed", bounded)
        .exceptionally(failure -> {
          if (root(failure) instanceof UnavailableException failed) {
            throw notTakenOver(failed, term);
          }
          throw new CompletionException(root(failure));
        });
  }

  /// Steps down if Ratis refuses writes although no hand-over is in progress. After a hand-over
  /// that fails at once, Ratis refuses them until a leader is elected (RATIS-2834).
  private synchronized void countHandOvers(int change) {
    handOvers += change;
    if (handOvers == 0 && division.getInfo().isLeader() && RatisInternals.refusesWrites(division)) {
      RatisInternals.stepDown(division, "Raft still refuses writes after a failed hand-over");
    }
  }

  /// A successor on a busy machine may miss the election's timeout, so that another member wins.
  /// Nothing of that hand-over remains, and callers may repeat it.
  private UnavailableException notTakenOver(UnavailableException failure, long formerTerm) {
    var info = division.getInfo();
    return info.getCurrentTerm() > formerTerm && info.getLeaderId() != null
        ? new UnavailableException(
            "the manager did not take over: it lost the election", failure, false)
        : new UnavailableException(
            "the manager did not take over: it may be unreachable, slow or too far behind; try"
                + " again",
            failure);
  }

  private CompletableFuture<Void> change(SetConfigurationRequest.Arguments arguments) {
    if (!division.getInfo().isLeader()) {
      return CompletableFuture.failedFuture(notLeader.get());
    }
    if (!changing.compareAndSet(false, true)) {
      return refuse("another change of the managers is in progress; try again when it is done");
    }
    SetConfigurationRequest request =
        new SetConfigurationRequest(
            client, server.getId(), group(), callIds.incrementAndGet(), arguments);
    return outcome(
            "the change of the managers failed",
            submit(() -> server.setConfigurationAsync(request)))
        .whenComplete((done, failure) -> changing.set(false));
  }

  private RaftGroupId group() {
    return division.getMemberId().getGroupId();
  }

  /// A call of Ratis' asynchronous API, which may also throw at once.
  private interface Call {
    CompletableFuture<RaftClientReply> start() throws IOException;
  }

  private static CompletableFuture<RaftClientReply> submit(Call call) {
    try {
      return call.start();
    } catch (IOException | RuntimeException e) {
      return CompletableFuture.failedFuture(e);
    }
  }

  private CompletableFuture<Void> outcome(
      String otherwise, CompletableFuture<RaftClientReply> reply) {
    return reply.handle((answer, failure) -> {
      Throwable cause = failure != null ? root(failure) : answer.getException();
      if (cause instanceof NotLeaderException) {
        throw notLeader.get();
      }
      if (cause != null || !answer.isSuccess()) {
        throw new UnavailableException(
            otherwise + ": " + (cause == null ? "no reason given" : cause.getMessage()), cause);
      }
      return null;
    });
  }

  private static Throwable root(Throwable failure) {
    return failure instanceof CompletionException && failure.getCause() != null
        ? failure.getCause()
        : failure;
  }

  private static CompletableFuture<Void> refuse(String message) {
    return CompletableFuture.failedFuture(new UnavailableException(message, null));
  }

  static RaftPeer peer(RaftMember member) {
    return RaftPeer.newBuilder().setId(member.id()).setAddress(member.address()).build();
  }

  public static RaftMember member(RaftPeer peer) {
    return RaftMember.parse(peer.getId().toString(), peer.getAddress());
  }

  public static @Nullable String name(@Nullable RaftPeerId id) {
    return id == null ? null : id.toString();
  }
}
