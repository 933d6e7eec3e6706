package dev.skein.manager.duty.backup;

import dev.skein.manager.duty.ThreadDuty;
import dev.skein.state.ClusterStore;
import java.security.SecureRandom;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/// Starts the leader's scheduled backups. The due time is in the cluster's [BackupStatus], so a new
/// leader continues the schedule, and makes up for missed times with one backup.

public final class BackupScheduler extends ThreadDuty {
  /// A backup that takes longer is reported as failed, until it ends after all.
  static final Duration PATIENCE = Duration.ofSeconds(30);

  private static final Duration LOOK_AGAIN = Duration.ofSeconds(1);

  private final ClusterStore store;
  private final ScheduledBackup scheduled;
  private final InstantSource clock;

  /// When the backups under way began, by directory. They outlive a leadership, because nothing can
  /// end a call to a mount that hangs.
  private final Map<String, Instant> writing = new ConcurrentHashMap<>();

  /// @param nodeId this manager's
  public BackupScheduler(
      ClusterStore store, String nodeId, InstantSource clock, SecureRandom random) {
    super("backup-scheduler");
    this.store = store;
    this.clock = clock;
    scheduled = new ScheduledBackup(store, nodeId, clock, random);
  }

  @Override
  protected void run() {
    while (pause(LOOK_AGAIN)) {
      look(scheduled::run);
    }
  }

  /// Starts the backup if it is due. A directory gets one backup at a time, so a mount that hangs
  /// costs one thread and does not delay a backup to another directory.
  void look(Runnable backup) {
    // Before the state: a backup that ends in between must not look due and not begun.
    var begun = Map.copyOf(writing);
    var cluster = store.state().cluster();
    var now = clock.instant();
    if (cluster == null || !cluster.getSpec().hasBackup() || !ScheduledBackup.isDue(cluster, now)) {
      return;
    }
    var directory = cluster.getSpec().getBackup().getDirectory();
    var since = begun.get(directory);
    if (since == null) {
      start(directory, backup);
    } else if (Duration.between(since, now).compareTo(PATIENCE) >= 0) {
      scheduled.recordHanging(cluster, since);
    }
  }

  private void start(String directory, Runnable backup) {
    writing.put(directory, clock.instant());
    Thread.ofPlatform()
        .daemon()
        .name("backup")
        .start(
            () -> {
              try {
                backup.run();
              } finally {
                writing.remove(directory);
              }
            });
  }
}
