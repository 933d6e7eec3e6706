package dev.skein.manager.backup;

import dev.skein.manager.LeaderDuty;
import dev.skein.state.ClusterStore;
import java.security.SecureRandom;
import java.time.InstantSource;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;

/// Starts the leader's scheduled backups. The due time is in the cluster's [BackupStatus], so a new
/// leader continues the schedule, and makes up for missed times with one backup.

public final class BackupScheduler implements LeaderDuty {
  private static final long LOOK_AGAIN_SECONDS = 1;

  private final ClusterStore store;
  private final String nodeId;
  private final InstantSource clock;
  private final SecureRandom random;
  private CountDownLatch ended = new CountDownLatch(0);

  /// @param nodeId this manager's
  public BackupScheduler(
      ClusterStore store, String nodeId, InstantSource clock, SecureRandom random) {
    this.store = store;
    this.nodeId = nodeId;
    this.clock = clock;
    this.random = random;
  }

  @Override
  public void begin() {
    var end = new CountDownLatch(1);
    ended = end;
    Thread.ofVirtual().name("backup-scheduler").start(() -> runUntil(end));
  }

  @Override
  public void end() {
    ended.countDown();
  }

  private void runUntil(CountDownLatch end) {
    try {
      while (!end.await(LOOK_AGAIN_SECONDS, TimeUnit.SECONDS)) {
        var cluster = store.state().cluster();
        if (cluster != null
            && cluster.getSpec().hasBackup()
            && ScheduledBackup.isDue(cluster, clock.instant())) {
          // A platform thread: a hanging disk must not hold a carrier of virtual threads.
          var backup = new ScheduledBackup(store, nodeId, clock, random);
          Thread.ofPlatform().daemon().name("backup").start(backup::run).join();
        }
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
