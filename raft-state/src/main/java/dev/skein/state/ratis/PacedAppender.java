package dev.skein.state.ratis;

import java.io.IOException;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.apache.ratis.grpc.server.GrpcLogAppender;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.leader.FollowerInfo;
import org.apache.ratis.server.leader.LeaderState;
import org.apache.ratis.server.raftlog.RaftLogIOException;
import org.apache.ratis.util.AwaitForSignal;
import org.jspecify.annotations.Nullable;

/// Sends the leader's log to one follower. Ratis' own appender does the work; this class only
/// decides when it runs.
///
/// Under load, only the [FastestQuorum] gets each entry at once. A [Throttle] batches the entries
/// for the other followers, which saves messages and fsyncs. The price: when a fast follower
/// stalls, or the members change, a commit waits up to [Throttle#INTERVAL] longer. And if only a
/// slow follower survives a lost quorum, it may lack the writes of that time. Periodic heartbeats
/// are never delayed.
final class PacedAppender extends GrpcLogAppender implements AppenderPause.Pace {
  private final FastestQuorum<PacedAppender> quorum;
  private final LongSupplier nanoTime;
  private final AppenderPause pause;

  // Owned by the appender's thread.
  private final Throttle messages;

  PacedAppender(
      RaftServer.Division server,
      LeaderState leader,
      FollowerInfo follower,
      FastestQuorum<PacedAppender> quorum,
      LongSupplier nanoTime) {
    super(server, leader, follower);
    this.quorum = quorum;
    this.nanoTime = nanoTime;
    this.pause = new AppenderPause(this, nanoTime);
    this.messages = new Throttle(nanoTime.getAsLong());
  }

  @Override
  public void run() throws IOException {
    quorum.add(this);
    try {
      super.run();
    } finally {
      quorum.remove(this);
    }
  }

  @Override
  public @Nullable AppendEntriesRequestProto newAppendEntriesRequest(long callId, boolean heartbeat)
      throws RaftLogIOException {
    AppendEntriesRequestProto request = super.newAppendEntriesRequest(callId, heartbeat);
    if (request != null) {
      messages.ran(nanoTime.getAsLong());
    }
    return request;
  }

  @Override
  public AwaitForSignal getEventAwaitForSignal() {
    return pause;
  }

  @Override
  public long delayNanos(long nowNanos) {
    return Math.min(
        messages.delayNanos(nowNanos), TimeUnit.MILLISECONDS.toNanos(getHeartbeatWaitTimeMs()));
  }

  @Override
  public boolean isUrgent() {
    try {
      return quorum.includes(this) && hasAppendEntries();
    } catch (IllegalStateException logClosed) {
      return true;
    }
  }

  @Override
  public void signalled() {
    quorum.stored(this, getFollower().getMatchIndex());
  }
}
