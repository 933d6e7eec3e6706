package dev.skein.manager.member;

import dev.skein.manager.leader.LeaderThread;
import dev.skein.state.ClusterStore;
import dev.skein.state.Commit;
import dev.skein.state.WatchEvent;
import java.time.Duration;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Carries out demotions on the leader. Checks the nodes whenever one changes, and retries after a
/// failure, for example if the quorum needs the manager.
public final class DemotionReconciler extends LeaderThread {

  private static final Logger LOG = LoggerFactory.getLogger(DemotionReconciler.class);
  private static final Duration RETRY = Duration.ofSeconds(1);

  private final ClusterStore store;
  private final MembershipReconciler roster;

  public DemotionReconciler(ClusterStore store, MembershipReconciler roster) {
    super("role-follower");
    this.store = store;
    this.roster = roster;
  }

  @Override
  protected void run() throws InterruptedException {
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
      pause(RETRY);
      return false;
    }
  }

  private static boolean concernsNodes(WatchEvent event) {
    return !(event instanceof Commit commit) || commit.before().nodes() != commit.after().nodes();
  }
}
