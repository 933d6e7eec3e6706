package dev.skein.state.ratis.server;

import dev.skein.state.ratis.RaftLimits;
import java.io.IOException;
import java.util.concurrent.TimeUnit;
import org.apache.ratis.grpc.server.GrpcLogAppender;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.leader.FollowerInfo;
import org.apache.ratis.server.leader.LeaderState;
import org.apache.ratis.server.raftlog.RaftLogIOException;
import org.apache.ratis.util.Timestamp;
import org.jspecify.annotations.Nullable;

/// Sends the heartbeats of all idle followers at the same ticks, and sleeps through their answers.
/// Most of a heartbeat's cost is waking a processor and filling its caches, which the followers
/// then share. The ticks are [RaftLimits#HEARTBEAT] apart, whatever the election timeout. A
/// follower that lacks anything gets Ratis' usual treatment.
final class AlignedAppender extends GrpcLogAppender {
  private static final Timestamp FIRST_TICK = Timestamp.currentTime();
  private static final long MILLISECOND = TimeUnit.MILLISECONDS.toNanos(1);

  AlignedAppender(RaftServer.Division server, LeaderState leader, FollowerInfo follower) {
    super(server, leader, follower);
  }

  /// Ends the leadership if the appender of a voter fails. Ratis would replace the appender with
  /// one that treats the voter as a joining member for the rest of the term: it gets a needless
  /// snapshot, its higher term is ignored, and a failed addition of another member removes its
  /// appender (RATIS-2821, RATIS-2834). A new term has new appenders.
  @Override
  public void run() throws IOException {
    try {
      super.run();
    } finally {
      if (isRunning() && getServer().getRaftConf().getPeer(getFollowerId()) != null) {
        RatisInternals.stepDown(getServer(), "replication to " + getFollowerId() + " has failed");
      }
    }
  }

  /// While a slow follower's window of requests is full, Ratis answers each reply to a heartbeat
  /// with another heartbeat, which keeps a core busy on both sides. So none is sent before it is
  /// due.
  @Override
  public @Nullable AppendEntriesRequestProto newAppendEntriesRequest(long callId, boolean heartbeat)
      throws RaftLogIOException {
    return heartbeat && hasPendingDataRequests() && getHeartbeatWaitTimeMs() > 0
        ? null
        : super.newAppendEntriesRequest(callId, heartbeat);
  }

  @Override
  public long getHeartbeatWaitTimeMs() {
    long usual = untilHeartbeatMs();
    if (usual <= 0 || !isIdle()) {
      return usual;
    }
    long sinceSent = getFollower().getLastRpcSendTime().elapsedTime().toLong(TimeUnit.NANOSECONDS);
    long now = FIRST_TICK.elapsedTime().toLong(TimeUnit.NANOSECONDS);
    long interval = RaftLimits.HEARTBEAT.toNanos();
    return Math.ceilDiv(tickAfter(now - sinceSent, interval) - now, MILLISECOND);
  }

  /// A heartbeat is due an interval after the last answer. A silent follower gets two an interval.
  private long untilHeartbeatMs() {
    long interval = RaftLimits.HEARTBEAT.toMillis();
    return Math.max(
        interval - getFollower().getLastRpcResponseTime().elapsedTimeMs(),
        interval / 2 - getFollower().getLastHeartbeatSendTime().elapsedTimeMs());
  }

  private static long tickAfter(long time, long interval) {
    return time - Math.floorMod(time, interval) + interval;
  }

  /// Ratis calls this after each change, so the next change wakes an appender that sleeps on.
  @Override
  public void notifyLogAppender() {
    if (!isIdle() || untilHeartbeatMs() <= 0) {
      super.notifyLogAppender();
    }
  }

  /// Whether the follower has every entry, and knows that they are committed.
  private boolean isIdle() {
    LogIndexes log = LogIndexes.of(getServer());
    return log != null
        && getFollower().getMatchIndex() == log.next() - 1
        && getFollower().getCommitIndex() == log.next() - 1
        && getFollower().getNextIndex() == log.next();
  }
}
