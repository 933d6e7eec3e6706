package dev.skein.node.backup;

import dev.skein.common.time.Times;
import dev.skein.host.file.BlobStore;
import dev.skein.manager.backup.BackupStateEditor;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.volume.backup.BackupCoverage;
import dev.skein.manager.volume.state.BackupRepositories;
import dev.skein.manager.volume.state.RepositoryCredentials;
import dev.skein.node.directory.DaemonFiles;
import dev.skein.node.process.SystemClock;
import dev.skein.proto.v1.BackupContents;
import dev.skein.proto.v1.BackupProgress;
import dev.skein.proto.v1.Image;
import dev.skein.proto.v1.RepositoryAccess;
import dev.skein.proto.v1.RestoreSource;
import dev.skein.proto.v1.VolumeSnapshot;
import dev.skein.state.ClusterBackup;
import dev.skein.state.ClusterState;
import dev.skein.state.IdSource;
import dev.skein.state.Kinds;
import dev.skein.state.StoredImages;
import dev.skein.worker.volume.restic.ClusterBackupSnapshots;
import dev.skein.worker.volume.restic.ClusterBackupSnapshots.SavedImage;
import java.io.IOException;
import java.nio.file.Files;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/// Reads a swarm's backup from a repository. The images come to this node before the state is
/// restored, so that no task fails for lack of one. For one thread, which must be a platform
/// thread.
public final class RepositoryRestore implements AutoCloseable {
  private final DaemonFiles files;
  private final Consumer<BackupProgress> progress;
  private final ClusterBackupSnapshots snapshots;

  /// The snapshots of the backup's images, by their keys.
  private final Map<String, SavedImage> images = new HashMap<>();

  public RepositoryRestore(DaemonFiles files, Consumer<BackupProgress> progress) {
    this.files = files;
    this.progress = progress;
    snapshots = new ClusterBackupSnapshots(files.resticCache(), SystemClock.WALL, this::say);
  }

  private void say(String activity) {
    progress.accept(BackupProgress.newBuilder().setActivity(activity).build());
  }

  /// Reads the state, and reports the backup's contents. Call this first.
  ///
  /// @param current this manager's state, if the call repeats a restore
  public ClusterBackup read(RestoreSource source, @Nullable ClusterState current)
      throws IOException, InterruptedException {
    var access =
        RepositoryAccess.newBuilder().setPassword(source.getPassword()).setKeys(source.getKeys());
    var spec = access.getRepositoryBuilder().getSpecBuilder();
    spec.setUrl(source.getUrl()).setTrust(source.getTrust()).setName(source.getUrl());
    spec.setKeysSecret(source.getKeys().isEmpty() ? "" : "given");
    say("opening " + source.getUrl());
    access.getRepositoryBuilder().setResticId(snapshots.open(access.build(), false));
    say("reading the state");
    var chosen = BackupSelector.of(snapshots.states(), source, current);
    spec.setName(chosen.repository());
    var file = snapshots.read(chosen, snapshots.memoryFile());
    var backup = StateSeals.read(chosen, file, source.getPassword());
    if (source.getSnapshot().isEmpty()
        && !StateSeals.isAuthentic(chosen, backup, source.getPassword())) {
      throw new IOException(
          ("snapshot %1$.8s was not made with this password: it is older than the password, or a"
                  + " worker has forged it. If you trust it, pass --snapshot %1$.8s. \"restic"
                  + " snapshots --tag skein-state\" lists the others")
              .formatted(chosen.id()));
    }
    try {
      backup = BackupStateEditor.reaching(backup, access.build(), new IdSource(new SecureRandom()));
    } catch (Rejection e) {
      throw new IOException(e.getMessage(), e);
    }
    var contents = BackupContents.newBuilder().setSnapshotId(chosen.id()).setSwarm(chosen.swarm());
    snapshots
        .images(BackupRetention.series(chosen))
        .forEach(image -> images.put(image.key(), image));
    for (var image : backup.state().objects(Kinds.IMAGE).values()) {
      if (images.containsKey(ClusterBackupSnapshots.key(image.getId()))) {
        contents.setImages(contents.getImages() + 1);
        contents.setImageBytes(contents.getImageBytes() + StoredImages.size(image));
      } else {
        contents.addMissingImages(StoredImages.name(image));
      }
    }
    var settings = current == null ? backup.state() : current;
    describeVolumes(
        backup.state(), settings, chosen.repository(), contents.setState(backup.info()));
    if (current == null && !source.getDryRun()) {
      var volumes = files.root().resolve("volumes");
      contents.addAllWarnings(
          FormerVolumes.check(volumes, backup.state(), contents.getVolumesList()));
    }
    progress.accept(BackupProgress.newBuilder().setContents(contents).build());
    return backup;
  }

  /// The swarm's other repositories may have been lost with it.
  ///
  /// @param settings has the repositories, which the user may have fixed since the first attempt
  private void describeVolumes(
      ClusterState state, ClusterState settings, String own, BackupContents.Builder contents)
      throws IOException, InterruptedException {
    var found = new ArrayList<>(snapshots.volumes());
    var others = new ArrayList<VolumeSnapshot>();
    for (var name :
        BackupRepositories.names(settings).stream().filter(it -> !it.equals(own)).toList()) {
      say("opening the repository " + name);
      try (var other =
          new ClusterBackupSnapshots(files.resticCache(), SystemClock.WALL, this::say)) {
        other.open(RepositoryCredentials.of(settings, name), false);
        other.volumes().forEach(each -> others.add(each.toBuilder().setRepository(name).build()));
      } catch (IOException | Rejection e) {
        contents.setOnlyRepository(own);
        contents.addProblems(
            "%s. It may have newer backups of volumes than %s, so replicas will wait for their data"
                .formatted(e.getMessage(), own));
      }
    }
    if (contents.getOnlyRepository().isEmpty()) {
      found.addAll(others);
    }
    found.sort(Comparator.comparing(VolumeSnapshot::getTime, Times::compare).reversed());
    BackupCoverage.describe(state, found, contents);
  }

  /// Downloads and verifies the blobs that an earlier attempt has not left here.
  public void fetchImages(ClusterBackup backup) throws IOException, InterruptedException {
    var directory = Files.createDirectories(files.restoredBlobs());
    var store = new BlobStore(directory);
    var sound = new HashSet<String>();
    var all = backup.state().objects(Kinds.IMAGE);
    var count = 0;
    for (var image : all.values()) {
      say("restoring image %d of %d, %s".formatted(++count, all.size(), StoredImages.name(image)));
      var saved = images.get(ClusterBackupSnapshots.key(image.getId()));
      var missing = missing(image, store, sound);
      if (saved == null || missing.isEmpty()) {
        continue;
      }
      var bytes = missing.values().stream().mapToLong(Long::longValue).sum();
      if (directory.toFile().getUsableSpace() < bytes + BlobStore.reserve(directory)) {
        throw new IOException(
            "the disk of %s has no room for the %d MiB of the image %s"
                .formatted(directory, Math.ceilDiv(bytes, 1 << 20), StoredImages.name(image)));
      }
      snapshots.restore(saved, missing.keySet(), directory);
      if (!missing(image, store, sound).isEmpty()) {
        throw new IOException(
            "snapshot %.8s of the image %s is damaged: run \"restic check\""
                .formatted(saved.id(), StoredImages.name(image)));
      }
    }
  }

  /// The sizes of the image's blobs that the store lacks, by digest.
  private static Map<String, Long> missing(Image image, BlobStore store, Set<String> sound)
      throws IOException {
    var missing = new HashMap<String, Long>();
    for (var blob : image.getBlobsList()) {
      if (sound.contains(blob.getDigest()) || store.verify(blob.getDigest())) {
        sound.add(blob.getDigest());
      } else {
        missing.put(blob.getDigest(), blob.getSize());
      }
    }
    return missing;
  }

  @Override
  public void close() {
    snapshots.close();
  }
}
