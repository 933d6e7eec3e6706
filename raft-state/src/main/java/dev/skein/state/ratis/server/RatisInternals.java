package dev.skein.state.ratis.server;

import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.util.AwaitForSignal;
import org.apache.ratis.util.AwaitToRun;
import org.apache.ratis.util.JvmPauseMonitor;
import org.apache.ratis.util.LifeCycle;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// The parts of Ratis that we call although they are not public. A version of Ratis that lacks one
/// fails at a member's start.
public final class RatisInternals {
  private static final Logger LOG = LoggerFactory.getLogger(RatisInternals.class);
  private static final String IMPL = "org.apache.ratis.server.impl.";
  private static final Method STATE = method("RaftServerImpl", "getState");
  private static final Method UPDATER = method("ServerState", "getStateMachineUpdater");
  private static final Method STAND = method("RaftServerImpl", "changeToCandidate", boolean.class);
  private static final Method STEP_DOWN = method("RaftServerImpl", "stepDownOnJvmPause");
  private static final Method SET_LEADER =
      method("ServerState", "setLeader", RaftPeerId.class, Object.class);
  private static final Method REFUSES_WRITES = method("RaftServerImpl", "isSteppingDown");
  private static final Method ROLE = method("RaftServerImpl", "getRole");
  private static final Method ELECTION_STATE = method("LeaderElection", "getCurrentState");
  private static final Field ELECTION = field(IMPL + "RoleInfo", "leaderElection");
  private static final Field CACHE_EVICTION =
      field("org.apache.ratis.server.raftlog.segmented.SegmentedRaftLog", "cacheEviction");
  private static final Method TRUNCATED =
      method("RaftServerImpl", "notifyTruncatedLogEntry", LogEntryProto.class);

  private RatisInternals() {}

  /// Drops the configuration and the transaction that Ratis keeps for an entry that is removed.
  static void forgetEntry(RaftServer.Division member, LogEntryProto entry) {
    call(TRUNCATED, member, entry);
  }

  /// The caller holds the lock of `member`.
  static void forgetLeader(RaftServer.Division member, String reason)
      throws ReflectiveOperationException {
    SET_LEADER.invoke(STATE.invoke(member), null, reason);
  }

  /// Starts an election: Ratis' only public way skips the pre-vote. The caller holds the lock of
  /// `member`.
  static void stand(RaftServer.Division member) throws ReflectiveOperationException {
    STAND.invoke(member, false);
  }

  /// Makes a leader step down soon, as Ratis' pause monitor would. Does nothing to a follower.
  public static void stepDown(RaftServer.Division member) throws ReflectiveOperationException {
    STEP_DOWN.invoke(member);
  }

  /// As [#stepDown(RaftServer.Division)], and logs the reason.
  static void stepDown(RaftServer.Division member, String reason) {
    LOG.warn("this manager gives up leadership: {}", reason);
    call(STEP_DOWN, member);
  }

  /// Whether Ratis refuses writes because it considers a hand-over to be in progress.
  static boolean refusesWrites(RaftServer.Division member) {
    return Boolean.TRUE.equals(call(REFUSES_WRITES, member));
  }

  /// Whether `member` is a candidate whose election has ended with an exception. Such a candidate
  /// has no timer, and never stands again. Blocks while another thread stores a vote.
  public static boolean isStuckCandidate(RaftServer.Division member)
      throws ReflectiveOperationException {
    synchronized (member) { // Ratis changes roles under this lock.
      Object election = ((AtomicReference<?>) ELECTION.get(ROLE.invoke(member))).get();
      boolean hasEnded =
          election == null
              || ((LifeCycle.State) ELECTION_STATE.invoke(election)).isClosingOrClosed();
      return hasEnded && member.getInfo().isCandidate() && member.getInfo().isAlive();
    }
  }

  /// Stops the thread that evicts log segments from memory. Call it before Ratis closes the log:
  /// Ratis waits for that thread while it holds a lock that the thread needs (RATIS-2719).
  static void stopCacheEviction(RaftServer.Division member) throws ReflectiveOperationException {
    ((AwaitToRun) CACHE_EVICTION.get(member.getRaftLog())).close();
  }

  /// Ends the thread that looks for pauses of the process. No setting does.
  static void stopPauseMonitor(RaftServer server) throws ReflectiveOperationException {
    ((JvmPauseMonitor) fieldOf(server, "pauseMonitor").get(server)).stop();
  }

  /// Makes the thread that applies entries wait for a signal. Ratis loses a signal that comes just
  /// before the wait, and so looks for commits ten times a second.
  ///
  /// Nothing can hang on this: Ratis signals each commit, snapshot request, reload and stop, and
  /// checks for all four again after each wait, which is still bounded.
  static void stopPollingForCommits(RaftServer.Division member)
      throws ReflectiveOperationException {
    replaceSignal(UPDATER.invoke(STATE.invoke(member)));
  }

  /// The field is final. If the JDK denies the write, Ratis keeps polling, which only costs CPU
  /// time.
  static void replaceSignal(Object updater) throws NoSuchFieldException {
    try {
      fieldOf(updater, "awaitForSignal").set(updater, new RememberedSignal());
    } catch (IllegalAccessException denied) {
      LOG.info("Raft polls for commits, which uses a little more CPU: {}", denied.getMessage());
    }
  }

  private static final class RememberedSignal extends AwaitForSignal {
    private final BlockingQueue<Boolean> pending = new ArrayBlockingQueue<>(1);

    RememberedSignal() {
      super("commits");
    }

    @Override
    public void signal() {
      var _ = pending.offer(true);
    }

    /// Still ends after a second, in case Ratis changes something without a signal.
    @Override
    public boolean await(long time, TimeUnit unit) throws InterruptedException {
      return pending.poll(1, TimeUnit.SECONDS) != null;
    }
  }

  private static @Nullable Object call(
      Method method, RaftServer.Division member, Object... arguments) {
    try {
      return method.invoke(member, arguments);
    } catch (ReflectiveOperationException e) {
      throw new IllegalStateException("cannot call " + method, e);
    }
  }

  private static Field fieldOf(Object owner, String name) throws NoSuchFieldException {
    Field field = owner.getClass().getDeclaredField(name);
    field.setAccessible(true);
    return field;
  }

  private static Field field(String type, String name) {
    try {
      Field field = Class.forName(type).getDeclaredField(name);
      field.setAccessible(true);
      return field;
    } catch (ReflectiveOperationException e) {
      throw new LinkageError("this version of Ratis lacks " + type + "." + name, e);
    }
  }

  private static Method method(String type, String name, Class<?>... parameters) {
    try {
      Method method = Class.forName(IMPL + type).getDeclaredMethod(name, parameters);
      method.setAccessible(true);
      return method;
    } catch (ReflectiveOperationException e) {
      throw new LinkageError("this version of Ratis lacks " + type + "." + name, e);
    }
  }
}
