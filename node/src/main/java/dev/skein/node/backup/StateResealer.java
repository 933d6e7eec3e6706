package dev.skein.node.backup;

import com.google.protobuf.ByteString;
import dev.skein.common.crypto.Sha256;
import dev.skein.manager.volume.state.RepositoryPasswords;
import dev.skein.state.seal.Passphrase;
import dev.skein.state.seal.SealException;
import dev.skein.worker.volume.restic.ClusterBackupSnapshots;
import dev.skein.worker.volume.restic.ClusterBackupSnapshots.Seal;
import dev.skein.worker.volume.restic.ClusterBackupSnapshots.State;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.DigestInputStream;
import java.security.SecureRandom;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/// Copies state snapshots byte for byte under the seal of the current password. For one thread.
final class StateResealer {
  private final ClusterBackupSnapshots snapshots;
  private final Passphrase current;
  private final String sealId;
  private final boolean isExposed;

  /// The current and former passwords, by the ids of their seals.
  private final Map<String, Passphrase> passwords = new HashMap<>();

  private final Path input;
  private final Path output;

  /// @param isExposed whether workers have seen `password` too
  StateResealer(
      ClusterBackupSnapshots snapshots,
      String repositoryId,
      ByteString password,
      boolean isExposed,
      List<ByteString> formerPasswords)
      throws IOException {
    this.snapshots = snapshots;
    this.isExposed = isExposed;
    current = RepositoryPasswords.passphrase(password);
    sealId = StateSeals.id(current.deriveWorkerPassword(repositoryId));
    passwords.put(sealId, current);
    for (var each : formerPasswords) {
      var former = RepositoryPasswords.passphrase(each);
      passwords.put(StateSeals.id(former.deriveWorkerPassword(repositoryId)), former);
    }
    input = snapshots.memoryFile();
    output = snapshots.memoryFile();
  }

  /// Whether the snapshot is unsealed, or sealed with a former password.
  boolean canReseal(State snapshot) {
    var seal = snapshot.seal();
    return !seal.isSealed() || (!seal.id().equals(sealId) && passwords.containsKey(seal.id()));
  }

  /// Returns once the repository has a verified copy of the snapshot.
  ///
  /// @param listed may have the copy that an interrupted attempt has made
  /// @throws SealException if the original is damaged
  void reseal(State original, List<State> listed) throws IOException, InterruptedException {
    var copy = original.with(new Seal(sealId, isExposed, original.seal().isKept()));
    var sealed = current.seal(Files.newOutputStream(output), new SecureRandom());
    byte[] digest;
    try (sealed) {
      digest = transfer(original, sealed);
    }
    if (!hasCopy(listed, copy, digest)) {
      snapshots.add(copy, output);
      if (!hasCopy(snapshots.states(), copy, digest)) {
        throw new IOException("the copy of snapshot %.8s can't be read".formatted(original.id()));
      }
    }
  }

  private boolean hasCopy(List<State> listed, State wanted, byte[] digest)
      throws IOException, InterruptedException {
    for (var each : listed) {
      try {
        if (each.seal().equals(wanted.seal())
            && each.swarm().equals(wanted.swarm())
            && each.kind().equals(wanted.kind())
            && each.created().equals(wanted.created())
            && Arrays.equals(digest, transfer(each, OutputStream.nullOutputStream()))) {
          return true;
        }
      } catch (SealException _) {
        // It only has the tags of a copy.
      }
    }
    return false;
  }

  /// Writes a snapshot's unsealed content to `out`, and returns the content's digest.
  private byte[] transfer(State snapshot, OutputStream out)
      throws IOException, InterruptedException {
    var password = passwords.get(snapshot.seal().id());
    var digest = Sha256.create();
    try (var in = Files.newInputStream(snapshots.read(snapshot, input))) {
      new DigestInputStream(password == null ? in : password.open(in), digest).transferTo(out);
    }
    return digest.digest();
  }
}
