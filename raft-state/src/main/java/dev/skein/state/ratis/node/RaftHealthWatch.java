package dev.skein.state.ratis.node;

import dev.skein.common.time.Wait;
import dev.skein.state.ratis.PeerStatus;
import dev.skein.state.ratis.RaftDialer;
import dev.skein.state.ratis.RaftLimits;
import dev.skein.state.ratis.RaftTiming;
import dev.skein.state.ratis.commit.GroupCommit;
import dev.skein.state.ratis.server.LogIndexes;
import dev.skein.state.ratis.server.RaftMembership;
import dev.skein.state.ratis.server.RatisInternals;
import dev.skein.state.ratis.server.RatisServer;
import java.io.IOException;
import java.time.Duration;
import java.util.Comparator;
import java.util.Optional;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.util.LifeCycle;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Checks for conditions that Ratis does not report: it stopped by itself, the process was paused,
/// the leader's disk hangs, an election has failed, or there is no leader. Also sends or expires
/// waiting proposals. Looks every [RaftLimits#WATCH_INTERVAL] while something is under way, and
/// otherwise rests until it is woken, for [RaftLimits#SILENCE] at most.
///
/// Runs its own thread from [#start] until it is closed or the member has stopped.
final class RaftHealthWatch implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(RaftHealthWatch.class);

  private final RatisServer server;
  private final RaftServer.Division division;
  private final RaftMembership membership;
  private final LeadershipTracker leadership;
  private final GroupCommit commit;
  private final RaftTiming timing;
  private final LongSupplier nanoTime;
  private final Consumer<Throwable> failed;
  private final HungDiskDetector storage = new HungDiskDetector(RaftLimits.STORAGE_HANG.toNanos());
  private final Semaphore wakes = new Semaphore(0);
  private final Thread thread;

  private long lastLeaderNanos;
  private long lastAliveNanos;
  private boolean dialsRpcPorts;
  private @Nullable Thread electionCheck;

  /// Whether the last look found a leader, and every entry on the disk.
  private boolean isSettled;

  /// How long the next rest may be. A pause of the process may be measured this much too short.
  private Duration rest = RaftLimits.WATCH_INTERVAL;

  /// When Ratis was last seen running, or busy with its shutdown.
  private long lastClosingNanos;

  private volatile boolean closed;

  /// @param failed called once if Raft stopped by itself
  RaftHealthWatch(
      RatisServer server,
      RaftMembership membership,
      LeadershipTracker leadership,
      GroupCommit commit,
      RaftTiming timing,
      LongSupplier nanoTime,
      Consumer<Throwable> failed) {
    this.server = server;
    this.division = server.division();
    this.membership = membership;
    this.leadership = leadership;
    this.commit = commit;
    this.timing = timing;
    this.nanoTime = nanoTime;
    this.failed = failed;
    this.thread =
        Thread.ofPlatform().daemon().name("raft-watch-" + division.getId()).unstarted(this::run);
  }

  void start() {
    thread.start();
  }

  /// Ends the rest, because a proposal or an election has begun. Cheap; for any thread.
  void wake() {
    if (wakes.availablePermits() == 0) {
      wakes.release();
    }
  }

  @Override
  public void close() {
    closed = true;
    wake();
  }

  private void run() {
    lastLeaderNanos = nanoTime.getAsLong();
    lastAliveNanos = lastLeaderNanos;
    lastClosingNanos = lastLeaderNanos;
    boolean woken = true;
    try {
      do {
        // Ratis may complete a change after it has woken this thread, so another look follows soon.
        woken = sleep(isSettled && !woken && commit.isEmpty());
        if (!commit.isEmpty()) {
          commit.expire(nanoTime.getAsLong());
          commit.drain();
        }
      } while (!closed && look(nanoTime.getAsLong()));
    } catch (InterruptedException | ReflectiveOperationException e) {
      failed.accept(e);
    }
  }

  /// Waits for the next look, and ends a leadership if the process was paused meanwhile. Even a
  /// sole manager steps down: a new leader gives all nodes time to report again.
  ///
  /// @return whether [#wake] was called
  private boolean sleep(boolean rests) throws InterruptedException, ReflectiveOperationException {
    long length = (rests ? rest : RaftLimits.WATCH_INTERVAL).toNanos();
    long end = nanoTime.getAsLong() + length;
    if (!rests) {
      Wait.sleep(Duration.ofNanos(length));
    }
    boolean woken = wakes.tryAcquire(rests ? length : 0, TimeUnit.NANOSECONDS);
    Duration late = Duration.ofNanos(nanoTime.getAsLong() - end);
    if (late.compareTo(timing.electionMin()) > 0 && division.getInfo().isLeader()) {
      RatisInternals.stepDown(division);
      LOG.warn("this manager was paused for {} ms, and gives up leadership", late.toMillis());
    }
    return woken;
  }

  /// @return whether to keep watching
  private boolean look(long now) {
    isSettled = false;
    leadership.check();
    LogIndexes log = LogIndexes.of(division);
    if (log == null || !division.getInfo().isAlive()) {
      return division.getRaftServer().getLifeCycleState() != LifeCycle.State.RUNNING
          || stopped(now);
    }
    lastAliveNanos = now;
    lastClosingNanos = now;
    if (dialsRpcPorts != RaftDialer.usesRpcPorts()) {
      dialsRpcPorts = !dialsRpcPorts;
      server.reconnect();
      server.terms().disconnectAll();
    }
    if (storage.hangs(log.stored(), log.next() - 1, now) && division.getInfo().isLeader()) {
      giveUpLeadership(log.stored());
    }
    long term = division.getInfo().getCurrentTerm();
    if (division.getInfo().isLeaderReady()) {
      leadership.checkReady(term);
    }
    String leader = RaftMembership.name(division.getInfo().getLeaderId());
    leadership.checkLeader(leader);
    rest = server.failover().look(division);
    if (leader != null) {
      lastLeaderNanos = now;
      isSettled = log.stored() >= log.next() - 1;
      return true;
    }
    if (division.getInfo().isCandidate() && (electionCheck == null || !electionCheck.isAlive())) {
      // The check may wait for the disk, which this thread must not.
      electionCheck = Thread.ofVirtual().name("raft-election-check").start(this::checkElection);
    }
    if (now - lastLeaderNanos > RaftLimits.NO_LEADER_RECONNECT.toNanos()) {
      lastLeaderNanos = now;
      server.reconnect();
    }
    return true;
  }

  /// Fails a candidate that could not store its term and vote (RATIS-2645). An election that waits
  /// for a slow disk has not failed.
  private void checkElection() {
    try {
      if (RatisInternals.isStuckCandidate(division)) {
        failed.accept(
            new IOException(
                "an election failed, probably because the term and the vote could not be stored;"
                    + " check the disk, then start again"));
      }
    } catch (ReflectiveOperationException e) {
      failed.accept(e);
    }
  }

  /// A removed member stops too, but may learn of its removal a little later.
  private boolean stopped(long now) {
    if (leadership.isRemoved()) {
      commit.close("this manager was removed from the cluster");
      return false;
    }
    if (division.getInfo().getLifeCycleState() == LifeCycle.State.CLOSING
        && now - lastAliveNanos < RaftLimits.CLOSING_MAX.toNanos()) {
      lastClosingNanos = now;
    }
    if (now - lastClosingNanos > RaftLimits.REMOVAL_NOTICE.toNanos()) {
      failed.accept(
          new IllegalStateException("Raft stopped by itself; see its log for the reason"));
      return false;
    }
    return true;
  }

  /// Hands leadership to a member that has stored more than this one.
  private void giveUpLeadership(long stored) {
    String hang = RaftLimits.STORAGE_HANG.toSeconds() + " s";
    Optional<PeerStatus> successor =
        membership.peers().stream()
            .filter(peer -> !peer.leader())
            .filter(peer -> peer.matchIndex() != null && peer.matchIndex() > stored)
            .max(Comparator.comparing(PeerStatus::matchIndex));
    if (successor.isEmpty()) {
      LOG.warn("the disk has stored nothing for {}, and no other manager has more", hang);
      return;
    }
    String id = successor.get().member().id();
    LOG.warn("the disk has stored nothing for {}: leadership goes to {}", hang, id);
    var _ =
        membership
            .transfer(id, timing.proposal())
            .exceptionally(failure -> {
              LOG.warn("handing over to {}: {}", id, failure.getMessage());
              return null;
            });
  }
}
