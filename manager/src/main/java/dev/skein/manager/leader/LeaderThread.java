package dev.skein.manager.leader;

import dev.skein.model.access.Principals;
import dev.skein.state.ClusterState;
import dev.skein.state.ClusterStore;
import io.grpc.Context;
import java.time.Duration;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/// A routine that runs on a new virtual thread for each leadership, with the leader's rights.
public abstract class LeaderThread implements LeaderRoutine {
  private final String name;
  private @Nullable Thread thread;

  protected LeaderThread(String name) {
    this.name = name;
  }

  /// Works until its thread is interrupted, which ends the leadership.
  protected abstract void run() throws InterruptedException;

  /// Waits for `length`, or until the thread is unparked. Returns false once the leadership has
  /// ended.
  protected static boolean pause(Duration length) {
    LockSupport.parkNanos(length.toNanos());
    return !Thread.currentThread().isInterrupted();
  }

  /// Like [#pause], for a routine that has found no work in `seen`: waits until the state is
  /// another, for a minute at most.
  public static boolean awaitChange(ClusterStore store, ClusterState seen) {
    var waiting = Thread.currentThread();
    try (var watch = store.watch(() -> LockSupport.unpark(waiting))) {
      return pause(watch.initial() == seen ? Duration.ofMinutes(1) : Duration.ZERO);
    }
  }

  @Override
  public final void begin() {
    var asLeader = Context.ROOT.withValue(Principals.CURRENT, Principals.LEADER);
    thread = Thread.ofVirtual().name(name).start(asLeader.wrap(this::runToEnd));
  }

  private void runToEnd() {
    try {
      run();
    } catch (InterruptedException ended) {
      Thread.currentThread().interrupt();
    }
  }

  @Override
  public final void end() {
    if (thread != null) {
      thread.interrupt();
      thread = null;
    }
  }
}
