package dev.skein.state.ratis;

import java.io.IOException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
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
/// stalls, or the members change, a commit waits up to [Throttle#INTERVAL] longer. Periodic
/// heartbeats are never delayed.
final class PacedAppender extends GrpcLogAppender {
  private final FastestQuorum<PacedAppender> quorum;
  private final LongSupplier nanoTime;
  private final Pause pause = new Pause();
  private volatile @Nullable Thread thread;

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
    this.messages = new Throttle(nanoTime.getAsLong());
  }

  @Override
  public void run() throws IOException {
    thread = Thread.currentThread();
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

  /// Whether a commit waits for entries that this follower was not sent.
  private boolean isUrgent() {
    try {
      return quorum.includes(this) && hasAppendEntries();
    } catch (IllegalStateException logClosed) {
      return true;
    }
  }

  /// The appender's wait between two messages. Unlike Ratis' own, it keeps a signal that comes
  /// early.
  private final class Pause extends AwaitForSignal {
    private final AtomicBoolean signalled = new AtomicBoolean();
    private volatile boolean throttled;

    Pause() {
      super("appender");
    }

    /// Ratis signals each new entry, commit and reply.
    @Override
    public void signal() {
      quorum.stored(PacedAppender.this, getFollower().getMatchIndex());
      signalled.set(true);
      if (!throttled || isUrgent()) {
        LockSupport.unpark(thread);
      }
    }

    @Override
    public boolean await(long time, TimeUnit unit) throws InterruptedException {
      long now = nanoTime.getAsLong();
      long timeout = now + unit.toNanos(time);
      long heartbeat = TimeUnit.MILLISECONDS.toNanos(getHeartbeatWaitTimeMs());
      long release = now + Math.min(messages.delayNanos(now), heartbeat);
      throttled = true;
      while (now - release < 0 && !isUrgent()) {
        now = park(release - now);
      }
      throttled = false;
      while (now - timeout < 0 && !signalled.get()) {
        now = park(timeout - now);
      }
      return signalled.getAndSet(false);
    }

    private long park(long nanos) throws InterruptedException {
      LockSupport.parkNanos(this, nanos);
      if (Thread.interrupted()) {
        throw new InterruptedException();
      }
      return nanoTime.getAsLong();
    }
  }
}
