package dev.skein.state.ratis;

import java.lang.reflect.Field;
import java.lang.reflect.Method;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.util.JvmPauseMonitor;

/// The parts of Ratis that we call although they are not public. Raft's safety depends on none of
/// them. A version of Ratis that lacks one fails at a member's start.
final class RatisInternals {
  private static final Method STATE;
  private static final Method STAND;
  private static final Method SET_LEADER;
  private static final Method STEP_DOWN;
  private static final Field PAUSE_MONITOR;

  static {
    try {
      STATE = method("RaftServerImpl", "getState");
      STAND = method("RaftServerImpl", "changeToCandidate", boolean.class);
      SET_LEADER = method("ServerState", "setLeader", RaftPeerId.class, Object.class);
      STEP_DOWN = method("RaftServerImpl", "stepDownOnJvmPause");
      PAUSE_MONITOR = type("RaftServerProxy").getDeclaredField("pauseMonitor");
      PAUSE_MONITOR.setAccessible(true);
    } catch (ReflectiveOperationException e) {
      throw new LinkageError("this version of Ratis lacks " + e.getMessage(), e);
    }
  }

  private RatisInternals() {}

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
  static void stepDown(RaftServer.Division member) throws ReflectiveOperationException {
    STEP_DOWN.invoke(member);
  }

  /// Ends the thread that looks for pauses of the process. No setting does.
  static void stopPauseMonitor(RaftServer server) throws ReflectiveOperationException {
    ((JvmPauseMonitor) PAUSE_MONITOR.get(server)).stop();
  }

  private static Method method(String type, String name, Class<?>... parameters)
      throws ReflectiveOperationException {
    Method method = type(type).getDeclaredMethod(name, parameters);
    method.setAccessible(true);
    return method;
  }

  private static Class<?> type(String name) throws ClassNotFoundException {
    return Class.forName("org.apache.ratis.server.impl." + name);
  }
}
