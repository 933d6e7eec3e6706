package dev.skein.manager.backup;

import dev.skein.common.time.Times;
import dev.skein.manager.backup.RepositoryWriter.Kind;
import dev.skein.manager.image.state.ImageRetention;
import dev.skein.manager.node.NodeNames;
import dev.skein.manager.plan.RecordedWait;
import dev.skein.manager.rpc.UnaryResponse;
import dev.skein.manager.service.cron.CronException;
import dev.skein.manager.service.cron.CronSchedule;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.service.Defaults;
import dev.skein.proto.v1.BackupConfig;
import dev.skein.proto.v1.BackupStatus;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.Feature;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterBackup;
import dev.skein.state.ClusterState;
import dev.skein.state.ClusterStore;
import dev.skein.state.Kinds;
import dev.skein.state.seal.Passphrase;
import io.grpc.Status;
import io.grpc.StatusException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.time.temporal.ChronoUnit;
import java.util.Objects;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Makes one scheduled backup on the leader, and records the result in the cluster's
/// [BackupStatus].
///
/// @param nodeId this manager's

record ScheduledBackup(
    ClusterStore store,
    String nodeId,
    RepositoryWriter writer,
    InstantSource clock,
    SecureRandom random) {
  private static final Logger LOG = LoggerFactory.getLogger(ScheduledBackup.class);
  private static final int RECORD_ATTEMPTS_MAX = 10;

  /// The longest wait after a failure.
  static final Duration RETRY = Duration.ofMinutes(5);

  /// Whether a cluster with a schedule needs a backup now. A new root makes one due, because nodes
  /// can't rejoin a swarm with the former root. So does a last attempt in the future: a wrong clock
  /// must not suspend backups.
  static boolean isDue(Cluster cluster, Instant now) {
    var status = cluster.getBackupStatus();
    var last = status.getError().isEmpty() ? status.getLastSuccessAt() : status.getLastFailureAt();
    return !now.isBefore(Times.instant(status.getNextAt()))
        || !status.getRootDigest().equals(cluster.getRootCa().getDigest())
        || RecordedWait.isImpossible(Times.instant(last), now);
  }

  /// Blocks until the result is recorded, or this manager has lost its quorum.
  void run() {
    try {
      var state = UnaryResponse.await(store.read());
      var cluster = state.cluster();
      if (cluster != null && cluster.getSpec().hasBackup()) {
        record(cluster.getSpec().getBackup(), attempt(state, cluster));
      }
    } catch (StatusException e) {
      LOG.warn("the scheduled backup stays due: {}", e.getStatus().getDescription());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /// Records as a failure that the backup which began at `since` has not ended. Records nothing if
  /// the cluster has changed, perhaps by that backup's own result.
  void recordHanging(Cluster cluster, Instant since) {
    var now = clock.instant();
    var reason =
        "%s has not taken the backup that began at %s: check its mount, or set another --backup-dir"
            .formatted(
                cluster.getSpec().getBackup().getDirectory(),
                since.truncatedTo(ChronoUnit.SECONDS));
    LOG.warn("the scheduled backup hangs: {}", reason);
    var changed = cluster.toBuilder();
    changed
        .getBackupStatusBuilder()
        .setRootDigest(cluster.getRootCa().getDigest())
        .setLastFailureAt(Times.timestamp(now))
        .setError(NodeNames.ofId(store.state(), nodeId) + ": " + reason)
        .setNextAt(Times.timestamp(now.plus(RETRY)));
    // If this is refused, the backup stays due, and the scheduler reports it again.
    var _ = store.propose(ChangeSets.of(now, ChangeSets.update(changed.build())));
  }

  private BackupStatus attempt(ClusterState state, Cluster cluster) throws InterruptedException {
    var config = cluster.getSpec().getBackup();
    var status =
        cluster.getBackupStatus().toBuilder().setRootDigest(cluster.getRootCa().getDigest());
    var name = NodeNames.ofId(state, nodeId);
    var now = clock.instant();
    var retry = now.plus(RETRY);
    var next = retry;
    try {
      next = Objects.requireNonNullElse(CronSchedule.of(config.getSchedule(), "").next(now), retry);
      if (config.getRepository().isEmpty()) {
        var secret = state.byName(Kinds.SECRET, config.getSecret());
        if (secret == null) {
          throw new IOException("secret " + config.getSecret() + " not found");
        }
        var directory = new BackupDirectory(Path.of(config.getDirectory()), cluster);
        var passphrase = Passphrase.existing(secret.getSpec().getData().toByteArray());
        var file = directory.add(ClusterBackup.of(state, now), passphrase, random);
        succeeded(status, file.toString(), name, now);
        var keep = Defaults.backupsKept(cluster);
        if (FeatureLevels.level(cluster) >= Feature.FEATURE_SAFE_DEFAULTS_VALUE) {
          status.clearImageAges().putAllImageAges(new ImageRetention(state).agesAfterBackup(keep));
        }
        directory.prune(file, keep);
      } else {
        var kind = isDue(cluster, now) ? Kind.SCHEDULED : Kind.CHANGE;
        var id = writer.write(ClusterBackup.of(state, now), config.getRepository(), kind);
        succeeded(status, "%s:%.8s".formatted(config.getRepository(), id), name, now);
        status.clearImageAges();
      }
    } catch (IOException | UncheckedIOException | InvalidPathException | CronException e) {
      var reason =
          e.getMessage() + (e instanceof AccessDeniedException ? ": permission denied" : "");
      LOG.warn("the scheduled backup failed: {}", reason);
      status.setLastFailureAt(Times.timestamp(now)).setError(name + ": " + reason);
      // A repository may take long to fail.
      retry = clock.instant().plus(RETRY);
      next = next.isBefore(retry) ? next : retry;
    }
    return status.setNextAt(Times.timestamp(next)).build();
  }

  private static void succeeded(BackupStatus.Builder status, String file, String node, Instant at) {
    status.setLastSuccessAt(Times.timestamp(at)).setFile(file).setNode(node).clearError();
    LOG.info("wrote the backup {}", file);
  }

  /// Records the result, unless the settings have changed meanwhile, which makes a new backup due.
  private void record(BackupConfig used, BackupStatus status)
      throws StatusException, InterruptedException {
    for (var attempt = 1; ; attempt++) {
      var cluster = store.state().cluster();
      if (cluster == null || !cluster.getSpec().getBackup().equals(used)) {
        return;
      }
      try {
        var change = ChangeSets.update(cluster.toBuilder().setBackupStatus(status).build());
        UnaryResponse.await(store.propose(ChangeSets.of(clock.instant(), change)));
        return;
      } catch (StatusException e) {
        if (e.getStatus().getCode() != Status.Code.ABORTED || attempt == RECORD_ATTEMPTS_MAX) {
          throw e;
        }
      }
    }
  }
}
