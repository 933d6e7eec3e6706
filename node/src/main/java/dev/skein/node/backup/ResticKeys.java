package dev.skein.node.backup;

import com.google.protobuf.ByteString;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.volume.backup.RepositoryKeys;
import dev.skein.manager.volume.state.RepositoryCredentials;
import dev.skein.manager.volume.state.RepositoryPasswords;
import dev.skein.node.process.SystemClock;
import dev.skein.proto.v1.Repository;
import dev.skein.proto.v1.RepositoryAccess;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import dev.skein.state.seal.SealException;
import dev.skein.worker.volume.restic.ClusterBackupSnapshots;
import dev.skein.worker.volume.restic.ClusterBackupSnapshots.State;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// [RepositoryKeys] with restic. Thread-safe.
///
/// @param cache restic's own directory
public record ResticKeys(Path cache) implements RepositoryKeys {
  private static final Logger LOG = LoggerFactory.getLogger(ResticKeys.class);

  /// How many clusters' unsealed states are searched for the password.
  private static final int SEARCHED_MAX = 8;

  @Override
  public Repository addWorkerKey(ClusterState state, Repository repository, boolean create)
      throws IOException, InterruptedException {
    var access = access(state, repository);
    var password = access.getPassword();
    try (var snapshots = snapshots()) {
      var id = snapshots.open(access, create);
      var derived = RepositoryPasswords.passphrase(password).deriveWorkerPassword(id);
      var keyring =
          RepositoryPasswords.keyring(state, repository)
              .clearError()
              .clearFailedAt()
              .setUserKeyId(snapshots.keyId())
              .setWorkerPassword(ByteString.copyFromUtf8(derived));
      var asWorker =
          access.toBuilder()
              .setPassword(keyring.getWorkerPassword())
              .setKeyId(keyring.getWorkerKeyId())
              .build();
      try {
        keyring.setWorkerKeyId(keyId(asWorker));
      } catch (IOException e) {
        if (!ClusterBackupSnapshots.isWrongPassword(e)) {
          throw e;
        }
        snapshots.addWorkerKey(keyring.getWorkerPassword().toByteArray());
        keyring.setWorkerKeyId(keyId(asWorker));
      }
      var states = snapshots.states();
      var sealId = StateSeals.id(derived);
      if (revealsPassword(snapshots, states, password, sealId)) {
        keyring.setExposedPassword(password);
      }
      // The tags of a snapshot don't show an exposure that came later.
      var isExposed = RepositoryPasswords.isSame(keyring.getExposedPassword(), password);
      var exposed =
          states.stream()
              .filter(each -> isOwn(state, each))
              .map(State::seal)
              .filter(seal -> seal.isExposed() || (isExposed && seal.id().equals(sealId)));
      keyring.setExposedSnapshots((int) exposed.count());
      return repository.toBuilder().setResticId(id).setKeyring(keyring).build();
    }
  }

  private String keyId(RepositoryAccess access) throws IOException, InterruptedException {
    try (var snapshots = snapshots()) {
      snapshots.open(access, false);
      return snapshots.keyId();
    }
  }

  /// Whether the repository shows that workers know the password or can read it, perhaps those of
  /// another cluster.
  private static boolean revealsPassword(
      ClusterBackupSnapshots snapshots, List<State> states, ByteString password, String sealId)
      throws IOException, InterruptedException {
    if (states.stream().map(State::seal).anyMatch(it -> it.isExposed() && it.id().equals(sealId))) {
      return true;
    }
    var swarms = new HashSet<String>();
    var latest = states.stream().filter(it -> !it.seal().isSealed() && swarms.add(it.swarm()));
    var file = snapshots.memoryFile();
    for (var unsealed : latest.limit(SEARCHED_MAX).toList()) {
      try {
        var backup = StateSeals.read(unsealed, snapshots.read(unsealed, file), password);
        if (backup.state().objects(Kinds.SECRET).values().stream()
            .anyMatch(secret -> RepositoryPasswords.isSame(secret.getSpec().getData(), password))) {
          return true;
        }
      } catch (IOException e) {
        // A damaged snapshot must not keep workers from their key.
        LOG.warn("snapshot {} can't be read: {}", unsealed.id(), e.getMessage());
      }
    }
    return false;
  }

  /// Also true for the clusters that this one was restored from. Another cluster may still use the
  /// previous password, so its snapshots are left alone.
  private static boolean isOwn(ClusterState state, State snapshot) {
    return snapshot.swarm().replaceFirst("-r\\d+$", "").equals(state.clusterOrEmpty().getId());
  }

  @Override
  public void reseal(ClusterState state, Repository repository)
      throws IOException, InterruptedException {
    var access = access(state, repository);
    var keyring = repository.getKeyring();
    try (var snapshots = snapshots()) {
      var id = snapshots.open(access, false);
      var resealer =
          new StateResealer(
              snapshots,
              id,
              access.getPassword(),
              RepositoryPasswords.isExposed(state, repository),
              Stream.concat(
                      keyring.getFormerPasswordsList().stream(),
                      Stream.of(keyring.getExposedPassword()))
                  .filter(each -> !each.isEmpty())
                  .distinct()
                  .toList());
      var own = snapshots.states().stream().filter(each -> isOwn(state, each)).toList();
      var replaced = new ArrayList<String>();
      var failures = new ArrayList<String>();
      for (var each : own.stream().filter(resealer::canReseal).toList()) {
        try {
          resealer.reseal(each, own);
          replaced.add(each.id());
        } catch (SealException e) {
          failures.add("%.8s".formatted(each.id()));
        }
      }
      snapshots.forget(replaced, false);
      if (!replaced.isEmpty() || keyring.getResealing() || keyring.hasFailedAt()) {
        snapshots.purge();
      }
      if (!failures.isEmpty()) {
        throw new IOException(
            "snapshot %s is damaged: remove it with \"restic forget\""
                .formatted(failures.getFirst()));
      }
    }
  }

  private ClusterBackupSnapshots snapshots() {
    return new ClusterBackupSnapshots(cache, SystemClock.WALL, _ -> {});
  }

  private static RepositoryAccess access(ClusterState state, Repository repository)
      throws IOException {
    try {
      return RepositoryCredentials.of(state, repository);
    } catch (Rejection e) {
      throw new IOException(e.getMessage(), e);
    }
  }
}
