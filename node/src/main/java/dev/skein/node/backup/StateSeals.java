package dev.skein.node.backup;

import static java.nio.charset.StandardCharsets.US_ASCII;

import com.google.protobuf.ByteString;
import dev.skein.common.crypto.Sha256;
import dev.skein.common.time.Times;
import dev.skein.manager.volume.state.RepositoryPasswords;
import dev.skein.proto.v1.Repository;
import dev.skein.state.ClusterBackup;
import dev.skein.state.Kinds;
import dev.skein.state.seal.SealException;
import dev.skein.worker.volume.restic.ClusterBackupSnapshots.Seal;
import dev.skein.worker.volume.restic.ClusterBackupSnapshots.State;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;

/// Seals and opens the state snapshots of a repository, and decides whether to trust them.
final class StateSeals {
  private StateSeals() {}

  /// Names a password in tags. It is computed from the workers' password, so it tells them nothing
  /// new.
  static String id(String workerPassword) {
    return Sha256.hex(workerPassword.getBytes(US_ASCII)).substring(0, 16);
  }

  /// Writes a snapshot's file, sealed with the password of the repository.
  static Seal write(ClusterBackup backup, Repository repository, Path file) throws IOException {
    var state = backup.state();
    try (var out = Files.newOutputStream(file)) {
      if (!RepositoryPasswords.areProtected(state)) {
        backup.writeUnsealed(out);
        return Seal.NONE;
      }
      var password = RepositoryPasswords.passphrase(RepositoryPasswords.of(state, repository));
      backup.write(out, password, new SecureRandom());
      var id = id(password.deriveWorkerPassword(repository.getResticId()));
      return new Seal(id, RepositoryPasswords.isExposed(state, repository), false);
    }
  }

  /// Reads a snapshot's file, which is sealed with this password or, if its tags say so, unsealed.
  static ClusterBackup read(State snapshot, Path file, ByteString password) throws IOException {
    try (var in = Files.newInputStream(file)) {
      return ClusterBackup.readUnsealed(open(snapshot, in, password));
    }
  }

  private static InputStream open(State snapshot, InputStream in, ByteString password)
      throws IOException {
    try {
      return snapshot.seal().isSealed() ? RepositoryPasswords.passphrase(password).open(in) : in;
    } catch (SealException e) {
      throw new IOException(
          ("the password opens the repository, but not snapshot %.8s (%s): give the password that"
                  + " the cluster had in its secret, or choose another --snapshot")
              .formatted(snapshot.id(), e.getMessage()),
          e);
    }
  }

  /// Whether the state's author knew this password, and made the state at the time in its tags.
  ///
  /// A worker can write any snapshot and remove all sealed ones, so nothing in the repository can
  /// say that a seal is expected. But every real state has its repository's password among its
  /// secrets. This test also holds for a forged state that was resealed later.
  static boolean isAuthentic(State snapshot, ClusterBackup backup, ByteString password) {
    var repository = backup.state().byName(Kinds.REPOSITORY, snapshot.repository());
    return repository != null
        && RepositoryPasswords.isSame(RepositoryPasswords.of(backup.state(), repository), password)
        && Times.instant(backup.info().getCreatedAt()).equals(snapshot.created());
  }
}
