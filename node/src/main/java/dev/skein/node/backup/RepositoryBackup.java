package dev.skein.node.backup;

import dev.skein.common.time.Times;
import dev.skein.host.file.FileTree;
import dev.skein.manager.backup.BackupStateEditor;
import dev.skein.manager.backup.RepositoryWriter.Kind;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.volume.admission.VolumeBackupRules;
import dev.skein.manager.volume.state.BackupRepositories;
import dev.skein.manager.volume.state.RepositoryCredentials;
import dev.skein.manager.volume.state.RepositoryPasswords;
import dev.skein.model.service.Defaults;
import dev.skein.node.directory.DaemonFiles;
import dev.skein.node.process.SystemClock;
import dev.skein.proto.v1.Repository;
import dev.skein.state.ClusterBackup;
import dev.skein.worker.volume.restic.ClusterBackupSnapshots;
import dev.skein.worker.volume.restic.ClusterBackupSnapshots.State;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Backs a swarm up to a repository: first the images that it lacks, and then the state. A backup
/// that breaks off therefore leaves no state without its images. Thread-safe.
public final class RepositoryBackup {
  private static final Logger LOG = LoggerFactory.getLogger(RepositoryBackup.class);

  private final DaemonFiles files;

  /// The directories of the backups under way.
  private final Set<Path> busy = ConcurrentHashMap.newKeySet();

  public RepositoryBackup(DaemonFiles files) {
    this.files = files;
  }

  /// Returns the id of the state's snapshot. Needs a platform thread, since it hashes all blobs.
  public String write(
      ClusterBackup backup,
      String name,
      Kind kind,
      BackupBlobSources sources,
      Consumer<String> progress)
      throws IOException, InterruptedException {
    try (var snapshots =
        new ClusterBackupSnapshots(files.resticCache(), SystemClock.WALL, progress)) {
      var repository = VolumeBackupRules.repository(backup.state(), name);
      var staging =
          files.swarmBackup().resolve(repository.getId() + (kind == Kind.MANUAL ? "-manual" : ""));
      if (!busy.add(staging)) {
        throw new IOException("this manager is making another backup to repository " + name);
      }
      try {
        progress.accept("opening " + repository.getSpec().getUrl());
        if (RepositoryPasswords.wouldExposeState(backup.state(), repository)) {
          throw new IOException(RepositoryPasswords.refusal(repository));
        }
        var id = snapshots.open(RepositoryCredentials.of(backup.state(), repository), true);
        var swarm = BackupRepositories.swarm(backup.state());
        var series = BackupRetention.series(swarm, kind == Kind.MANUAL);
        var images = new ImageBackup(snapshots, series, sources, staging, progress);
        return write(
            backup,
            repository.toBuilder().setResticId(id).build(),
            kind,
            snapshots,
            images,
            progress);
      } finally {
        try {
          FileTree.delete(staging);
        } finally {
          busy.remove(staging);
        }
      }
    } catch (Rejection e) {
      throw new IOException(e.getMessage(), e);
    }
  }

  private static String write(
      ClusterBackup backup,
      Repository repository,
      Kind kind,
      ClusterBackupSnapshots snapshots,
      ImageBackup images,
      Consumer<String> progress)
      throws IOException, InterruptedException {
    var present = snapshots.images(images.series);
    var whole = BackupStateEditor.changed(backup, images.run(backup.state(), present));
    var lacking = String.join("; ", images.problems.stream().limit(3).toList());
    if (kind == Kind.MANUAL && !lacking.isEmpty()) {
      throw new IOException("no backup was made, because it would lack the " + lacking);
    }
    progress.accept("saving the state");
    var file = snapshots.memoryFile();
    var seal = StateSeals.write(whole, repository, file);
    var made =
        new State(
            "",
            BackupRepositories.swarm(backup.state()),
            repository.getSpec().getName(),
            BackupRetention.word(lacking.isEmpty() ? kind : Kind.INCOMPLETE),
            Times.instant(backup.info().getCreatedAt()),
            images.saved,
            seal);
    snapshots.add(made, file);
    var states = snapshots.states();
    var latest =
        states.stream()
            .filter(each -> each.swarm().equals(made.swarm()) && each.kind().equals(made.kind()))
            .filter(each -> each.created().equals(made.created()))
            .findFirst()
            .orElseThrow(() -> new IOException("the new snapshot is not in the repository's list"));
    // Resealing would start again if a copy vanished before it is verified.
    if (kind != Kind.MANUAL && !repository.getKeyring().getResealing()) {
      var keep = Defaults.backupsKept(Objects.requireNonNull(backup.state().cluster()));
      forget(
          snapshots,
          BackupRetention.expired(latest, states, present, keep),
          kind == Kind.SCHEDULED);
    }
    if (!lacking.isEmpty()) {
      throw new IOException("snapshot %.8s lacks the %s".formatted(latest.id(), lacking));
    }
    return latest.id();
  }

  /// A long backup of a volume may be in the way. The next backup then removes these snapshots.
  private static void forget(ClusterBackupSnapshots snapshots, List<String> ids, boolean prune)
      throws InterruptedException {
    try {
      if (!ids.isEmpty()) {
        snapshots.forget(ids, prune);
      }
    } catch (IOException e) {
      LOG.warn("the backup is complete, but old snapshots were not cleared: {}", e.getMessage());
    }
  }
}
