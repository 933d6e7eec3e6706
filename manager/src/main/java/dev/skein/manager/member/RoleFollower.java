package dev.skein.manager.member;

import dev.skein.manager.duty.LeaderDuty;
import dev.skein.state.ClusterStore;
import dev.skein.state.Commit;
import dev.skein.state.Resync;
import dev.skein.state.WatchEvent;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Carries out demotions on the leader. Checks the nodes whenever one changes, and retries after a
/// failure, for example if the quorum needs the manager.
public final class RoleFollower implements LeaderDuty {

  private static final Logger LOG = LoggerFactory.getLogger(RoleFollower.class);
  private static final long AGAIN_MS = 1_000;

  private final ClusterStore store;
  private final ManagerRoster roster;
  private @Nullable Thread thread;

  public RoleFollower(ClusterStore store, ManagerRoster roster) {
    this.store = store;
    this.roster = roster;
  }

  @Override
  public void begin() {
    thread = Thread.ofVirtual().name("role-follower").start(this::run);
  }

  @Override
  public void end() {
    if (thread != null) {
      thread.interrupt();
      thread = null;
    }
  }

  private void run() {
    try (var watch = store.watch()) {
      while (!Thread.currentThread().isInterrupted()) {
        if (step()) {
          while (!concernsNodes(watch.take())) {
            // Another kind of object changed.
          }
        }
      }
    } catch (IllegalStateException watchClosed) {
      LOG.debug("the roles are no longer followed: {}", watchClosed.getMessage());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /// Makes one pending removal, and pauses after a failure.
  ///
  /// @return whether there was nothing to do
  private boolean step() {
    try {
      return roster.follow();
    } catch (RuntimeException e) {
      Throwable cause = e;
      while (cause.getCause() != null) {
        cause = cause.getCause();
      }
      LOG.warn("a manager's role cannot be changed yet: {}", cause.getMessage());
      LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(AGAIN_MS));
      return false;
    }
  }

  private static boolean concernsNodes(WatchEvent event) {
    return switch (event) {
      case Resync ignored -> true;
      case Commit commit -> commit.before().nodes() != commit.after().nodes();
    };
  }
}
